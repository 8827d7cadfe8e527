// The progress of a run on stderr. On a terminal it is a block that is redrawn four times a second, and news of the run stay above
// it; elsewhere it is a line every ten seconds. It shows complete windows, and never waits for the load threads.
import type { PageCluster } from '../../charts/page/page-run.js';
import { type LiveState, renderBlock, renderLine } from './live-block.js';

const redrawMs = 250;
const plainLineMs = 10_000;
/** The plain view waits this long for a window from a delayed thread. */
const lateWindowMs = 1000;

/** The part of a terminal, or of a pipe, that is used. */
export interface ProgressStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
  write(text: string): unknown;
}

export class LiveView {
  readonly #stream: ProgressStream;
  readonly #canRedraw: boolean;
  #read: (() => LiveState) | undefined;
  #ring: PageCluster | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Lines of the block that stand on the screen now. */
  #lines = 0;
  #lineDueMs = plainLineMs;

  constructor(stream: ProgressStream) {
    this.#stream = stream;
    this.#canRedraw = stream.isTTY === true && process.env.TERM !== 'dumb';
  }

  /** It shows the ring, so somebody should follow that. */
  get showsRing(): boolean {
    return this.#canRedraw;
  }

  /** Prints a line, which stays. */
  readonly note = (line: string): void => {
    this.#stream.write(`${this.#clearBlock()}${line}\n`);
    if (this.#read !== undefined && this.#canRedraw) this.#draw();
  };

  /** Shows what `read` gives until `end` is called. */
  begin(read: () => LiveState): void {
    this.#read = read;
    this.#lineDueMs = plainLineMs;
    this.#timer = setInterval(() => (this.#canRedraw ? this.#draw() : this.#printLine()), redrawMs);
    if (this.#canRedraw) this.#draw();
  }

  ring(ring: PageCluster): void {
    this.#ring = ring;
  }

  /** Leaves the last state on the screen. */
  end(): void {
    if (this.#read === undefined) return;
    clearInterval(this.#timer);
    if (this.#canRedraw) this.#draw();
    this.#read = undefined;
    this.#ring = undefined;
    this.#lines = 0;
  }

  #draw(): void {
    // Some terminals say that they have no columns.
    const room = { columns: this.#stream.columns || 80, rows: this.#stream.rows || 24 };
    const block = renderBlock(this.#read!(), this.#ring, room);
    this.#stream.write(`${this.#clearBlock()}${block.join('\n')}\n`);
    this.#lines = block.length;
  }

  /** Up to the first line of the block, and clear to the end of the screen. */
  #clearBlock(): string {
    const lines = this.#lines;
    this.#lines = 0;
    return lines > 0 ? `\x1b[${lines}A\x1b[0J` : '';
  }

  #printLine(): void {
    const state = this.#read!();
    if (!isLineDue(state, this.#lineDueMs)) return;
    this.#stream.write(`${renderLine(state)}\n`);
    this.#lineDueMs = (Math.floor(state.elapsedMs / plainLineMs) + 1) * plainLineMs;
  }
}

/** The window that ends with the ten seconds comes a moment after them, and it is the one that the line is about. */
export function isLineDue({ elapsedMs, nextWindowMs }: LiveState, dueMs: number): boolean {
  return elapsedMs >= dueMs && (nextWindowMs > dueMs || elapsedMs >= dueMs + lateWindowMs);
}
