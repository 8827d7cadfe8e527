// Verdict rules about the store: it failed, was unavailable for a while, violated a guarantee, or lacked the
// keys that were read.
import { formatCount } from '../../results/text/formats.js';
import { describeViolations } from '../verify/index.js';
import { errorText, type Reason, type VerdictInput } from './verdict-input.js';

/**
 * The maximum share of the run that may pass without a success, and the maximum duration of such a period at
 * the end of the run.
 */
const silentShareMax = 0.1;
const silentEndMsMax = 5000;
/** Above this share of misses, an operation only measures the cost of a miss. */
const missingShareMax = 0.99;

const checkStore = 'Check the store';
const listOperations =
  'If the driver lacks get_own_puts, give it a list of its operations, or use --operations get=1,put=2';

/** Returns reasons why the results are meaningless. */
export function invalidReasons(input: VerdictInput): Reason[] {
  const { ok, failed, errors } = input;
  const reasons = endReasons(input);
  if (ok + failed === 0) reasons.push(...emptyReasons(input));
  else if (ok === 0) {
    const why = errors.length === 0 ? '' : ` (${errorText(errors)})`;
    reasons.push({ advice: checkStore, found: `no operation succeeded${why}` });
  } else if (failed > ok)
    reasons.push({
      advice: checkStore,
      found: `more operations failed (${failed}) than succeeded (${ok}): ${errorText(errors)}`,
    });
  return [...reasons, ...brokenReasons(input)];
}

/**
 * Explains a measured phase with no operations. The store cannot be the cause, because a timeout counts as a
 * failure.
 */
function emptyReasons({ end, unmeasured }: VerdictInput): Reason[] {
  // `endReasons` already reports an early end.
  if (end !== 'completed' && end !== 'all-workers-stopped') return [];
  if (unmeasured === 0)
    return [
      {
        advice: 'Use a longer run or a higher rate, or check the driver',
        found: 'no operation succeeded or failed',
      },
    ];
  const more = end === 'completed' ? 'a higher --max-operations or rate' : 'more keys';
  const found = `all ${formatCount(unmeasured)} operations of the run were outside of its measured phase`;
  return [{ advice: `Use a shorter --warm-up, or ${more}`, found }];
}

const whatToDoAfter: Readonly<Record<string, string>> = {
  interrupted: 'Let the run finish',
  'shutdown-on-error': 'Check the errors',
  aborted: 'Check why the driver aborted',
  crashed: 'Check the driver and the store’s replies',
};

function endReasons({ end, plannedSeconds, measuredSeconds }: VerdictInput): Reason[] {
  if (end === 'completed' || end === 'all-workers-stopped') return [];
  const planned = plannedSeconds === null ? '' : ` of ${plannedSeconds.toFixed(1)} s`;
  const found = `the run ended early (${end}) after ${measuredSeconds.toFixed(1)} s${planned}`;
  return [{ advice: whatToDoAfter[end] ?? 'Measure again', found }];
}

/**
 * Reports violated guarantees. The latencies of a store that loses or corrupts data do not show how fast it
 * would be if it worked correctly.
 */
function brokenReasons({ verification }: VerdictInput): Reason[] {
  if (verification === undefined) return [];
  const { broken, reads, unseenReads, expected } = verification;
  if (broken.length > 0) {
    const found = describeViolations(broken, verification);
    return [
      {
        advice: 'See violations.csv',
        found: `the store broke a guarantee (${broken.join(', ')}): ${found}`,
      },
    ];
  }
  const isBlind = unseenReads > reads && expected.some((one) => one !== 'nothing');
  const found = `${unseenReads} reads were not verified, since the driver does not report the values that it reads`;
  return isBlind ? [{ advice: 'Return the values from the driver’s reads', found }] : [];
}

/** Returns reasons why the results do not describe a store that was available throughout. */
export function lostReasons(input: VerdictInput): Reason[] {
  const { serversLost } = input;
  const lost = { advice: checkStore, found: `servers lost during the run: ${serversLost.join(', ')}` };
  return [...(serversLost.length === 0 ? [] : [lost]), ...silenceReasons(input)];
}

/**
 * If the store was down or stalled for part of the run, the averages understate its performance during the
 * rest of the run.
 */
function silenceReasons({ silences, plannedSeconds, measuredSeconds }: VerdictInput): Reason[] {
  const last = silences.at(-1);
  if (last === undefined) return [];
  const seconds = Math.min(measuredSeconds, plannedSeconds ?? Number.POSITIVE_INFINITY);
  const silentMs = silences.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  const endMs = last.isLast ? last.toMs - last.fromMs : 0;
  if (silentMs / 1000 <= silentShareMax * seconds && endMs < silentEndMsMax) return [];
  const span = `${(silentMs / 1000).toFixed(1)} of ${seconds.toFixed(1)} s`;
  const from = (silences[0]!.fromMs / 1000).toFixed(1);
  const found =
    last.isLast && silences.length === 1
      ? `no operation succeeded after ${from} s (${span})`
      : `no operation succeeded for ${span}, first at ${from} s`;
  return [{ advice: checkStore, found }];
}

/**
 * Misses and hits have different latencies, so an operation that nearly always misses is not representative.
 */
export function missReasons({ operations, load }: VerdictInput): Reason[] {
  const missed = Object.entries(operations).filter(
    ([, { ok, missing }]) => ok > 0 && missing > missingShareMax * ok,
  );
  return missed.map(([name, { ok, missing }]) => ({
    advice: missAdvice(name, load),
    found: `${missing === ok ? 'all' : 'nearly all'} ${formatCount(ok)} reads of ${name} found nothing`,
  }));
}

/** Returns advice for an operation whose reads miss, without a final period. */
export function missAdvice(name: string, load: VerdictInput['load']): string {
  // A plain preload writes strings at {key}, but a custom command may read other keys, a hash or a table.
  if (load?.operations.some((one) => one.name === name && one.command !== undefined))
    return "Write the keys first, with --preload 'COMMAND', where the command writes what is read at {key}";
  return load?.preload === undefined
    ? 'Write the keys first, with --preload or a workload such as --workload ycsb-b'
    : 'Check that --preload writes the keys that are read, and that the store keeps them';
}

/** If an operation never succeeds, the results describe a different load than the planned one. */
export function failingReasons({ operations, errors }: VerdictInput): Reason[] {
  return Object.entries(operations).flatMap(([name, { ok }]) => {
    const own = errors.filter(({ operation }) => operation === name);
    if (ok > 0 || own.length === 0) return [];
    // A driver that does not list its operations is sent the whole default mix, including get_own_puts.
    const mayBeUnknown =
      name === 'get_own_puts' &&
      (operations.get?.ok ?? 0) > 0 &&
      own.every(({ code }) => code !== 'own_put_missing');
    return [
      {
        advice: mayBeUnknown ? listOperations : 'Check the errors',
        found: `no ${name} succeeded (${errorText(own)})`,
      },
    ];
  });
}
