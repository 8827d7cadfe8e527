// Paints the charts of a run on a thread of its own, while the main thread lays out the next ones. A chart has 7 MB of pixels
// or more. Copying them, and the garbage collections that they cause, would take a sixth of the main thread's time.
import { on } from 'node:events';
import { existsSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { svgToPng } from './paint.js';

export interface Painter {
  /** The bytes of a PNG file. Pictures are painted in the order of the calls; after a failure, all later ones fail too. */
  paint(svg: string): Promise<Uint8Array>;
  /** Pictures that are not painted yet never will be. */
  close(): Promise<void>;
}

const entry = new URL('./paint-thread.js', import.meta.url);

export function startPainter(): Painter {
  // A thread needs compiled code, which the sources and other programs' bundles do not have beside them.
  if (!existsSync(entry)) return { paint: svgToPng, close: async () => {} };
  // Flags of the process, such as --input-type, may not suit a thread.
  const thread = new Worker(entry, { execArgv: [] });
  const replies = on(thread, 'message');
  return {
    paint: async (svg) => {
      thread.postMessage(svg);
      const { done, value } = await replies.next();
      if (done) throw new Error('the thread that paints charts has ended');
      return value[0];
    },
    close: async () => void (await thread.terminate()),
  };
}
