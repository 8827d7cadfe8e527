// Parses the output of `perf script -F time,event,ip,sym,dso`, with or without call stacks.
import { addTime, frameOf, noSymbol, type Stacks } from '../../../results/stacks.js';

/** Compilers add these to the copies and parts of a function, and linkers add versions. */
const suffixes =
  /(?:\.(?:part|isra|constprop|cold|lto_priv|llvm|localalias|__uniq|specialized)(?:\.\d+)?| \[clone [^\]]*\]|::h[0-9a-f]{16}|@.*)+$/;

export class PerfScript {
  /** The number of samples of each stack. */
  readonly counts: Stacks = new Map();
  /** The samples in the phase, including those for which perf printed no frame. */
  samples = 0;
  /** False if perf had permission only for user space. */
  seesKernel = true;
  readonly #phase: { fromSeconds: number; toSeconds: number };
  /** The current sample's frames, innermost first, or undefined if it is outside the phase. */
  #frames: string[] | undefined;
  readonly #known = new Map<string, string | undefined>();

  constructor(phase: { fromSeconds: number; toSeconds: number }) {
    this.#phase = phase;
  }

  addLine(line: string): void {
    const [, time, event, rest = line] = /^ *(\d+\.\d+): +(\S+):(?: |$)(.*)/s.exec(line) ?? [];
    if (event !== undefined) {
      this.endSample();
      if (Number(time) < this.#phase.fromSeconds || Number(time) > this.#phase.toSeconds) return;
      this.#frames = [];
      this.samples++;
      if (/:[a-zA-Z]*u/.test(event)) this.seesKernel = false;
    }
    if (this.#frames === undefined) return;
    if (!this.#known.has(rest)) this.#known.set(rest, nativeFrame(rest));
    const frame = this.#known.get(rest);
    if (frame === undefined) return;
    // An unwinder that has lost its way prints unmapped addresses, and a part of a function is called by the rest.
    const inner = this.#frames.at(-1);
    if (inner === undefined || (frame !== inner && !rest.endsWith('([unknown])'))) this.#frames.push(frame);
  }

  endSample(): void {
    if (this.#frames?.length) addTime(this.counts, this.#frames.reverse().join(';'), 1);
    this.#frames = undefined;
  }
}

function nativeFrame(line: string): string | undefined {
  const [, address, symbol, path] = /^\s*([0-9a-f]+) (.*?) \(([/[].*)\)$/s.exec(line) ?? [];
  if (address === undefined || symbol === undefined || path === undefined) return undefined;
  const name = symbol === '[unknown]' ? noSymbol : symbol.replace(suffixes, '');
  if (/^ff[0-9a-f]{14}$/.test(address) && !/^f+$/.test(address)) return frameOf(name, { library: 'kernel' });
  // The sides may load different versions of a library.
  const library =
    path === '[vdso]' ? 'vdso' : /([^/]+?)(?:-[\d.]+)?\.so[.\d]*(?: \(deleted\))?$/.exec(path)?.[1];
  return frameOf(name, library === undefined ? {} : { library });
}
