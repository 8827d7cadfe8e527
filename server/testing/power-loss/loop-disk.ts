/**
 * A disk that can lose power: an ext4 image mounted through a loop device. Flushed data is in the image and
 * cached data is not, so a copy of the image is what a machine would find after a power loss. Killing the
 * process alone would not reveal a missing flush, because its writes stay in the page cache.
 *
 * The file system is mounted so that it commits its journal automatically only every five minutes. As a
 * result, only the server's flushes reach the image, and once the server is killed, the image does not change
 * while it is copied.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const imageBytes = 256 * 2 ** 20;

/** The reason why a loop disk is unavailable, or undefined if it is available. */
export function loopDiskMissing(): string | undefined {
  if (process.getuid?.() !== 0) return 'only root may mount a loop device';
  try {
    const disk = new LoopDisk(8 * 2 ** 20);
    try {
      disk.mount();
    } finally {
      disk.remove();
    }
    return undefined;
  } catch (error) {
    return `no loop device can be mounted (${String((error as Error).message)
      .split('\n')
      .slice(0, 2)
      .join(' ')})`;
  }
}

export class LoopDisk {
  /** The mount point. */
  readonly path: string;
  readonly #folder: string;
  readonly #image: string;
  #isMounted = false;

  constructor(bytes = imageBytes) {
    this.#folder = mkdtempSync(join(tmpdir(), 'rkv-loop-disk-'));
    this.#image = join(this.#folder, 'image');
    this.path = join(this.#folder, 'mounted');
    mkdirSync(this.path);
    writeFileSync(this.#image, '');
    truncateSync(this.#image, bytes);
    // Disable lazy initialization, which would write to the image in the background.
    run('mkfs.ext4', ['-q', '-F', '-E', 'lazy_itable_init=0,lazy_journal_init=0', this.#image]);
  }

  mount(): void {
    run('mount', ['-o', 'loop,commit=300', this.#image, this.path]);
    this.#isMounted = true;
  }

  /** Discards all data that is not in the image, and leaves the disk unmounted. No process may be writing. */
  losePower(): void {
    const copy = join(this.#folder, 'copy');
    run('cp', ['--sparse=always', this.#image, copy]);
    this.unmount();
    renameSync(copy, this.#image);
  }

  unmount(): void {
    if (!this.#isMounted) return;
    run('umount', [this.path]);
    this.#isMounted = false;
  }

  remove(): void {
    // Unmount lazily in case a process still uses the disk. An unmount error would hide the error that ended
    // the run.
    if (this.#isMounted) spawnSync('umount', ['-l', this.path]);
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

function run(program: string, args: readonly string[]): void {
  execFileSync(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
}
