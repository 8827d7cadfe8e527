// Unmeasured requests with which the guards try a custom driver's session. They only read.
import type { Driver, Session } from '../../config/driver.js';
import { isOutcome } from '../promise-outcome.js';

export function canProbe({ operations }: Driver): boolean {
  return operations?.includes('get') ?? true;
}

/** Whether the store answers a `get` on this session. Never rejects. */
export async function probeSession(session: Session, key: number | Buffer): Promise<boolean> {
  try {
    return isAnswer(
      await session.run(
        'get',
        () => key,
        () => Buffer.alloc(0),
      ),
    );
  } catch {
    return false;
  }
}

export function isAnswer(returned: unknown): boolean {
  return (
    isOutcome(returned) &&
    (returned.kind === 'ok' || returned.kind === 'missing' || returned.kind === 'mismatch')
  );
}

/** Resolves with undefined if the work takes longer than `ms`. */
export async function within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), ms);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}
