// User-defined rules for how a reply is counted, such as `{ http_409: 'ok', missing: 'failed' }`.

export const outcomeKinds = ['ok', 'missing', 'failed'] as const;
type OutcomeKind = (typeof outcomeKinds)[number];

/**
 * Maps a reply to its outcome. A reply is an error code as shown in reports, `missing`, or `zero` for Redis'
 * integer 0.
 */
export type Outcomes = Readonly<Record<string, OutcomeKind>>;

export const missingReply = 'missing';

/** The failure to report when `missing` is configured to count as failed. */
export const missingFailure = {
  code: missingReply,
  definite: true,
  message: 'nothing was found, and this run counts that as a failure',
} as const;

/**
 * These failures have no reply from the store. Counting one as a success would record a latency that never
 * occurred.
 */
const noReply = [
  /^(timeout|TimeoutError|connection_(closed|lost)|(not_|dis)connected|\w*Connection\w*Error)$/,
  /^(crash|driver_bug|other|own_put_missing|bad_key|bad_header|too_large)$/,
  /^(UND_ERR_\w+|ECONN\w+|EPIPE|ETIMEDOUT|EHOSTUNREACH|ENOTFOUND|EAI_AGAIN|E[MN]FILE|EADDRNOTAVAIL)$/,
];

/** Converts bare HTTP statuses to the codes that reports show, so `409` becomes `http_409`. */
export function withReportedCodes(outcomes: Outcomes): Outcomes {
  return Object.fromEntries(
    Object.entries(outcomes).map(([reply, kind]) => [
      /^[1-5]\d\d$/.test(reply) ? `http_${reply}` : reply,
      kind,
    ]),
  );
}

/** Returns why the outcome of this reply cannot be changed, or undefined if it can. */
export function outcomeProblem(reply: string): string | undefined {
  if (noReply.some((codes) => codes.test(reply)))
    return `${reply} is not a reply from the store, so it always counts as failed`;
  if (reply === 'ok' || /^http_(2\d\d|304)$/.test(reply))
    return `${reply} is a success, so it always counts as ok; use an error code, missing or zero`;
  return undefined;
}
