// Gets one answer from any of several servers, some of which may be dead or frozen.

/** A server that is silent for this long no longer delays the question to the next one. */
export const turnMs = 300;

/**
 * Asks the servers in order, and resolves with the first answer. The next server is asked as soon as one fails,
 * or after `turnMs`. A slow server can still answer after its turn, so a high latency is not mistaken for an
 * outage. If all fail, rejects with an `AggregateError` that has their errors in the order of `servers`.
 *
 * `ask` must settle within a limited time, and soon after its signal is aborted.
 */
export async function askInTurn<Server, Answer>(
  servers: readonly Server[],
  ask: (server: Server, signal: AbortSignal) => Promise<Answer>,
  signal?: AbortSignal,
): Promise<Answer> {
  const cancels: AbortController[] = [];
  let timer: NodeJS.Timeout | undefined;
  let isOver = false;
  const end = (): void => {
    isOver = true;
    clearTimeout(timer);
    for (const cancel of cancels) cancel.abort();
  };
  signal?.throwIfAborted();
  signal?.addEventListener('abort', end);
  try {
    return await new Promise<Answer>((resolve, reject) => {
      const errors: unknown[] = [];
      let pending = 0;
      const askNext = (): void => {
        clearTimeout(timer);
        const index = cancels.length;
        if (isOver || index === servers.length) {
          if (pending === 0) reject(new AggregateError(errors, 'no server answered'));
          return;
        }
        const cancel = new AbortController();
        cancels.push(cancel);
        pending++;
        timer = setTimeout(askNext, turnMs);
        ask(servers[index]!, cancel.signal).then(resolve, (error: unknown) => {
          errors[index] = error;
          pending--;
          askNext();
        });
      };
      askNext();
    });
  } finally {
    signal?.removeEventListener('abort', end);
    end();
  }
}
