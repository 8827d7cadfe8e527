// The entry point of the thread that paints charts (painter.ts): answers each SVG with its PNG. An error ends the thread.
import { on } from 'node:events';
import { parentPort } from 'node:worker_threads';
import { svgToPng } from './paint.js';

// Loaded while the main thread lays out the first chart.
await import('@resvg/resvg-js');
for await (const [svg] of on(parentPort!, 'message')) parentPort!.postMessage(await svgToPng(svg));
