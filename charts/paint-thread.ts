// The worker thread of painter.ts. It replies to each SVG with its PNG, and exits on the first error.
import { on } from 'node:events';
import { parentPort } from 'node:worker_threads';
import { svgToPng } from './paint.js';

// Import resvg early, so that it loads while the main thread lays out the first chart.
await import('@resvg/resvg-js');
for await (const [svg] of on(parentPort!, 'message')) parentPort!.postMessage(await svgToPng(svg));
