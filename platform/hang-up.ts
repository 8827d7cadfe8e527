// Decides what happens when the terminal closes, or the reader of rkv's output exits.
//
// Node.js resets an ignored SIGHUP when it starts, so rkv cannot see that `nohup` ignored it. It goes by the other
// thing that `nohup` does: if neither standard output nor standard error is a terminal, the terminal is not needed.
import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { ExitCode } from './exit-codes.js';

const hangUp = new AbortController();
let hasWorkToFinish = false;

/** Returns a signal that a hang-up aborts. From now on a hang-up does not exit, so that the caller can save its work. */
export function finishOnHangUp(): AbortSignal {
  hasWorkToFinish = true;
  return hangUp.signal;
}

/** Installs the handlers. Only the command line calls this, because a library must leave its host's signals alone. */
export function handleHangUps({ ownsSignal }: { ownsSignal: boolean }): void {
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  const stop = (exitCode: number | string): void => {
    if (!hasWorkToFinish) process.exit(exitCode);
    hangUp.abort();
  };
  if (ownsSignal)
    process.on('SIGHUP', () => {
      if (terminals.some((fd) => fd !== 0)) stop(ExitCode.interrupted);
    });
  for (const stream of [process.stdout, process.stderr])
    stream.on('error', (error: NodeJS.ErrnoException) => {
      // The reader of a pipe may exit early (`| head`), which is not an error.
      if (error.code === 'EPIPE' && stream === process.stdout) stop(process.exitCode ?? ExitCode.success);
      else if (error.code === 'EPIPE' || error.code === 'EIO') stop(ExitCode.interrupted);
      // Progress that cannot be logged, for example on a full disk, must not end a run.
      else if (stream === process.stdout || !hasWorkToFinish) throw error;
    });
  // At exit Node.js restores the settings of its terminals, and some versions abort if a terminal is gone.
  process.on('exit', () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd);
  });
}
