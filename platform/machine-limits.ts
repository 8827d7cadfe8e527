/**
 * Connections that fail because of the machine that opens them: it has no file descriptor or no port left. Without these
 * explanations, the message would send people to a server that runs well.
 */

interface MachineLimit {
  readonly code: RegExp;
  readonly reason: string;
  readonly remedy: string;
}

const limits: readonly MachineLimit[] = [
  {
    code: /\b(?:EMFILE|ENFILE)\b/,
    reason: 'this machine allows the process no more open files, and each connection is one',
    remedy: 'raise the limit with ulimit -n 65536 before the start, or open fewer connections',
  },
  {
    code: /\bEADDRNOTAVAIL\b/,
    reason:
      'this machine has no free port for another connection, and those of closed ones are free after a minute',
    remedy: 'wait that long, open fewer connections, or connect from several machines',
  },
];

/** The error message with an explanation behind it, if it tells of a limit of this machine. */
export function withMachineLimit(message: string): string {
  const limit = limits.find(({ code }) => code.test(message));
  return limit === undefined ? message : `${message}: ${limit.reason}; ${limit.remedy}`;
}

/** Why a connection to `place` cannot be opened, if that is a limit of this machine; otherwise undefined. */
export function machineLimitMessage(place: string, message: string): string | undefined {
  const limit = limits.find(({ code }) => code.test(message));
  return limit && `cannot open another connection to ${place} (${message}): ${limit.reason}; ${limit.remedy}`;
}
