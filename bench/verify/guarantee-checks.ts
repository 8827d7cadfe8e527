// Turns the findings of a verified run into one check per guarantee. A guarantee fails on any known violation. It passes
// only if the run contained operations that could have violated it and none of them went unchecked.
import type { Check } from '../../results/checks.js';
import { counted } from '../../results/format.js';
import type { Verification } from '../../results/schema.js';
import { gapsIn } from '../../results/verification-gaps.js';
import { describeViolations } from './describe-violations.js';
import { type Guarantee, guarantees } from './verification.js';

/** Returns a check for each required guarantee, and for any other guarantee that was violated. */
export function guaranteeChecks(verification: Verification): Check[] {
  return guarantees.flatMap((name): Check[] => {
    const required = verification.expected.includes(name);
    const check = { kind: 'guarantee', name, required } as const;
    const found = describeViolations([name], verification);
    if (found !== '') return [{ ...check, outcome: 'failed', reason: `${found} (see violations.csv)` }];
    if (!required) return [];
    const { count, shown, missing } = evidenceFor(name, verification);
    const gaps = gapsIn(name, verification);
    if (gaps.length === 0 && count > 0) return [{ ...check, outcome: 'passed', reason: shown }];
    return [{ ...check, outcome: 'inconclusive', reason: gaps.length > 0 ? gaps.join('; ') : missing }];
  });
}

const onlyFinalValues = 'counters are checked only for their final values';

interface Evidence {
  /** Operations that could have revealed a violation. */
  count: number;
  shown: string;
  /** The reason to give when the count is zero. */
  missing: string;
}

function evidenceFor(guarantee: Guarantee, verification: Verification): Evidence {
  const { audit, evidence, staleness, counters, mismatches = 0 } = verification;
  const { checked = 0, acknowledged = 0, unknown = 0 } = counters ?? {};
  // Counters are checked only for their final values, so they are no evidence of any order.
  const reads = verification.reads - checked;
  const writes = verification.writes - acknowledged - unknown;
  const { intactReads = 0, readsAfterOwnWrite = 0, repeatedReads = 0 } = evidence ?? {};
  switch (guarantee) {
    case 'integrity':
      // Without final reads, a short run may never read a key that it wrote. Reads that found nothing still
      // show that the store did not invent values.
      if (intactReads === 0 && audit.unsupported && writes > 0 && staleness.staleReads === 0)
        return {
          count: reads,
          shown: `${counted(reads, 'read')} correctly found nothing; no value was read back`,
          missing: 'the run made no reads',
        };
      return {
        count: intactReads + checked,
        shown: [
          ...(intactReads > 0 ? [`${counted(intactReads, 'read')} returned an intact value`] : []),
          ...(checked > 0 ? [`no increment was duplicated in ${counted(checked, 'counter')}`] : []),
        ].join('; '),
        missing: 'no read returned a value that rkv wrote; add puts or --preload',
      };
    case 'no-lost-writes':
      return {
        count: audit.keys - audit.unread,
        shown: `${counted(audit.keys, 'key')} read back after the run`,
        missing: audit.skipped ?? 'no write was acknowledged; add puts or --preload',
      };
    case 'read-your-writes':
      return {
        count: readsAfterOwnWrite,
        shown: `${counted(readsAfterOwnWrite, 'read')} followed the same worker's write`,
        missing: 'no worker read a key that it had written; add get_own_puts or use fewer keys',
      };
    case 'monotonic-reads':
      return {
        count: Math.min(repeatedReads, writes),
        shown: `${counted(repeatedReads, 'read')} repeated an earlier read by the same worker`,
        missing: 'no worker read a changing key twice; use reads and writes on fewer keys',
      };
    case 'linearizable':
      return {
        count: Math.min(intactReads, writes),
        shown: [
          mismatches > 0
            ? `${counted(reads, 'read')}, ${counted(writes, 'write')} and ${counted(mismatches, 'failed comparison')} have a valid order`
            : `${counted(reads, 'read')} and ${counted(writes, 'write')} have a valid order`,
          ...(checked > 0 ? [onlyFinalValues] : []),
        ].join('; '),
        missing:
          checked > 0 && writes === 0
            ? `${onlyFinalValues}; use cas instead of incr`
            : 'no read returned a value that the run wrote; use reads and writes on the same keys',
      };
  }
}
