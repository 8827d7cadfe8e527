// Sends fixed commands through a driver's own session, so that credentials and TLS are the same as for the load.
import { type Driver, type DriverOptions, ticketFailed } from '../../bench/config/driver.js';

export interface CommandAsker<Name extends string> {
  /** Resolves with the strings of the reply. Rejects on an error or a timeout. Only one call may be pending. */
  ask(name: Name): Promise<string[]>;
  close(): Promise<void>;
}

export async function openCommandAsker<Name extends string>(
  openTicketed: NonNullable<Driver['openTicketed']>,
  options: DriverOptions,
  commands: readonly Name[],
): Promise<CommandAsker<Name>> {
  const noSlots = { buffers: [], start: new Int32Array(1), end: new Int32Array(1) };
  let strings: string[] = [];
  // A session may register a failure once and report it many times.
  const failures = new Map<string, number>();
  let settle = (_result: number): void => {};
  const session = await openTicketed({
    options,
    workers: 1,
    operations: commands.map((name) => ({
      name,
      kind: 'get',
      commands: [name.split(' ').map((word) => [word])],
    })),
    keys: noSlots,
    values: noSlots,
    keyIntegers: new Float64Array(1),
    failure: (_code, _definite, example) => {
      if (!failures.has(example)) failures.set(example, ticketFailed + failures.size);
      return failures.get(example)!;
    },
    arrived: () => {},
    settled: () => {},
    observe: (_, source, start, end) => void strings.push(source.toString('latin1', start, end)),
    complete: (_, result) => settle(result),
  });
  let timer: NodeJS.Timeout | undefined;
  return {
    ask: (name) =>
      new Promise((resolve, reject) => {
        strings = [];
        timer = setTimeout(() => session.expire(0), options.timeoutMs);
        settle = (result) => {
          clearTimeout(timer);
          if (result < ticketFailed) resolve(strings);
          else reject(new Error(`${name} failed: ${[...failures.keys()][result - ticketFailed]}`));
        };
        session.submit(0, commands.indexOf(name));
        session.flush();
      }),
    close: () => {
      clearTimeout(timer);
      return session.close();
    },
  };
}
