// What a user says a reply counts as, in place of the protocol's own rule: `{ http_409: 'ok', missing: 'failed' }`. Pure.

export const outcomeKinds = ['ok', 'missing', 'failed'] as const;
export type OutcomeKind = (typeof outcomeKinds)[number];

/** By reply: the code of an error as reports show it, `missing` for a read that found nothing, or `zero` for Redis' 0. */
export type Outcomes = Readonly<Record<string, OutcomeKind>>;

export const missingReply = 'missing';

/** The failure of a read that found nothing, where that counts as one. */
export const missingFailure = {
  code: missingReply,
  definite: true,
  message: 'nothing was found, which this run counts as failed',
} as const;

/** Failures without a reply of the store: to count one as a success would give it a latency that nobody had. */
const noReply = [
  /^(timeout|TimeoutError|connection_(closed|lost)|(not_|dis)connected|\w*Connection\w*Error)$/,
  /^(crash|driver_bug|other|own_put_missing|bad_key|bad_header|too_large)$/,
  /^(UND_ERR_\w+|ECONN\w+|EPIPE|ETIMEDOUT|EHOSTUNREACH|ENOTFOUND|EAI_AGAIN|E[MN]FILE|EADDRNOTAVAIL)$/,
];

/** With the codes that reports show: the status 409 is `http_409`. */
export function withReportedCodes(outcomes: Outcomes): Outcomes {
  return Object.fromEntries(
    Object.entries(outcomes).map(([reply, kind]) => [
      /^[1-5]\d\d$/.test(reply) ? `http_${reply}` : reply,
      kind,
    ]),
  );
}

/** Why this reply cannot count as something else; undefined when it can. */
export function outcomeProblem(reply: string): string | undefined {
  if (noReply.some((codes) => codes.test(reply)))
    return `${reply} is no reply of the store, so it always counts as failed`;
  if (reply === 'ok' || /^http_(2\d\d|304)$/.test(reply))
    return `${reply} is a success, which always counts as ok; name an error's code, missing or zero`;
  return undefined;
}
