/**
 * Why a request failed: a code for programs, and a sentence for people that says what happened, whether the write may
 * have taken effect, and what to do. Sentences that several kinds of requests share stand here.
 */

/** All but `uncertain` are definite: the request certainly had no effect. */
export type FailureCode = 'busy' | 'unavailable' | 'storage-full' | 'uncertain';

export interface RequestFailure {
  readonly kind: 'failed';
  readonly code: FailureCode;
  /** Without the first word of the reply, which follows from the code. */
  readonly message: string;
}

/** A failure that certainly had no effect; `cause` is the beginning of its sentence. */
export function notDone(
  code: Exclude<FailureCode, 'uncertain'>,
  cause: string,
  advice = 'Retry later.',
): RequestFailure {
  return { kind: 'failed', code, message: `${cause}; nothing was done. ${advice}` };
}

/** A get, which changes nothing. */
export function notRead(cause: string): RequestFailure {
  return { kind: 'failed', code: 'unavailable', message: `${cause}. Retry later.` };
}

/** A write that reached some replicas, or may have. */
export function maybeDone(cause: string): RequestFailure {
  const message = `${cause}; the write may still take effect. Read the key before you retry.`;
  return { kind: 'failed', code: 'uncertain', message };
}

export function tooManyRequests(requestsMax: number): RequestFailure {
  return notDone('busy', `${requestsMax} requests are pending, which is this node's limit`);
}

export function tooManyHeldBytes(bytesMax: number): RequestFailure {
  return notDone('busy', `pending requests hold ${bytesMax} bytes of values, which is this node's limit`);
}

export const storageFull = notDone(
  'storage-full',
  "this node's storage is full",
  'Free space, or add a node to the cluster.',
);

/** For any other cause than a lack of room. */
export const storageRefused = notDone(
  'unavailable',
  "this node's storage refused the write",
  "Check the node's log.",
);

/** `voters` names what is counted: members, primaries, vnodes. */
export function tooFewReachable(reachable: number, needed: number, voters: string): RequestFailure {
  const cause = `only ${reachable} of the ${needed} required ${voters} can be reached`;
  return notDone('unavailable', cause, 'Retry when more members are up.');
}

/** A write whose version would have to be above one that this node's clock must not follow. */
export function clockBehind(): RequestFailure {
  const cause = "the key's version is ahead of this node's clock by more than the maximum clock skew";
  return notDone('unavailable', cause, "Check the members' clocks.");
}

/** The cause of a failure for want of replies; without `withinMs`, too many members failed before the deadline. */
export function tooFewReplies(replied: number, needed: number, voters: string, withinMs?: number): string {
  const end = withinMs === undefined ? ', and too many others failed' : ` within ${withinMs} ms`;
  return `only ${replied} of the ${needed} required ${voters} replied${end}`;
}

/** The cause of a failure where only fallbacks could be read, which have no value. */
export const primaryUnread = 'the only members that may have the value could not read it';
