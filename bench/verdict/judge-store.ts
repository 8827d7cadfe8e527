// What a verdict says about the store: that it did not serve, was lost or frozen for a time, broke a guarantee, or had none
// of the keys that were read.
import { formatCount } from '../formats.js';
import { errorText, type Reason, type VerdictInput } from './verdict-input.js';

/** Nothing may succeed for this share of the time, or for this long at the end, where the store never came back. */
const silentShareMax = 0.1;
const silentEndMsMax = 5000;
/** With a higher share of misses, an operation measures how fast a store finds nothing. */
const missingShareMax = 0.99;

const checkStore = 'Check the store';
const listOperations =
  'If the driver lacks get_own_puts, give it a list of its operations, or use --operations get=1,put=2';

/** Reasons for which the figures are no measure of anything. */
export function invalidReasons(input: VerdictInput): Reason[] {
  const { ok, failed, errors } = input;
  const reasons = endReasons(input);
  if (ok + failed === 0) reasons.push(...emptyReasons(input));
  else if (ok === 0) {
    const why = errors.length === 0 ? '' : ` (${errorText(errors)})`;
    reasons.push({ mend: checkStore, found: `no operation succeeded${why}` });
  } else if (failed > ok)
    reasons.push({
      mend: checkStore,
      found: `more operations failed (${failed}) than succeeded (${ok}): ${errorText(errors)}`,
    });
  return [...reasons, ...brokenReasons(input)];
}

/** The measured phase counted no operation. The store is not the cause: an operation without a reply counts as failed. */
function emptyReasons({ end, unmeasured }: VerdictInput): Reason[] {
  // An early end has a reason of its own.
  if (end !== 'completed' && end !== 'all-workers-stopped') return [];
  if (unmeasured === 0)
    return [
      {
        mend: 'Plan a longer run or a higher rate, or look into the driver',
        found: 'no operation succeeded or failed',
      },
    ];
  const more = end === 'completed' ? 'a higher --max-operations or rate' : 'more keys';
  const found = `all ${formatCount(unmeasured)} operations of the run were outside of its measured phase`;
  return [{ mend: `Use a shorter --warm-up, or ${more}`, found }];
}

const whatToDoAfter: Readonly<Record<string, string>> = {
  interrupted: 'Let the run come to its end',
  'shutdown-on-error': 'Look into the errors',
  aborted: "Look into the driver's reason",
  crashed: 'Look into the driver, and into what the store sends',
};

function endReasons({ end, plannedSeconds, measuredSeconds }: VerdictInput): Reason[] {
  if (end === 'completed' || end === 'all-workers-stopped') return [];
  const planned = plannedSeconds === null ? '' : ` of ${plannedSeconds.toFixed(1)} s`;
  const found = `it ended early (${end}) after ${measuredSeconds.toFixed(1)} s${planned}`;
  return [{ mend: whatToDoAfter[end] ?? 'Measure again', found }];
}

/** The latencies of a store that loses or corrupts data say nothing about its real work. */
function brokenReasons({ verification }: VerdictInput): Reason[] {
  if (verification === undefined) return [];
  const { broken, violations, reads, unseenReads, expected } = verification;
  if (broken.length > 0) {
    const counts = Object.entries(violations).filter(([, count]) => count > 0);
    const found = counts.map(([kind, count]) => `${kind} ${count}`).join(', ');
    return [
      {
        mend: 'Look into violations.csv',
        found: `the store broke a guarantee (${broken.join(', ')}): ${found}`,
      },
    ];
  }
  const isBlind = unseenReads > reads && expected.some((one) => one !== 'nothing');
  const found = `${unseenReads} reads were not verified, since the driver does not report the values that it reads`;
  return isBlind ? [{ mend: 'Let the driver report what it reads', found }] : [];
}

/** Reasons for which the figures hold for no store that serves all of the time. */
export function lostReasons(input: VerdictInput): Reason[] {
  const { serversLost } = input;
  const lost = { mend: checkStore, found: `servers lost during the run: ${serversLost.join(', ')}` };
  return [...(serversLost.length === 0 ? [] : [lost]), ...silenceReasons(input)];
}

/** If the store was down or frozen for a part of the run, the averages are too low for the rest. */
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
  return [{ mend: checkStore, found }];
}

/** An operation that finds nothing is faster than one that reads, or slower, but never the same. */
export function missReasons({ operations, load }: VerdictInput): Reason[] {
  const missed = Object.entries(operations).filter(
    ([, { ok, missing }]) => ok > 0 && missing > missingShareMax * ok,
  );
  return missed.map(([name, { ok, missing }]) => ({
    mend: missAdvice(name, load),
    found: `${missing === ok ? 'all' : 'nearly all'} ${formatCount(ok)} reads of ${name} found nothing`,
  }));
}

/** What to do when the reads of an operation find nothing, for the verdict and the report; without a full stop. */
export function missAdvice(name: string, load: VerdictInput['load']): string {
  // A plain preload puts strings at {key}, and a command may read other names, a hash or a table.
  if (load?.operations.some((one) => one.name === name && one.command !== undefined))
    return "Write the keys first, with --preload 'COMMAND', where the command writes what is read at {key}";
  return load?.preload === undefined
    ? 'Write the keys first, with --preload or a workload such as --workload ycsb-b'
    : 'Check that --preload writes the keys that are read, and that the store keeps them';
}

/** The figures are those of the other operations, which is another load than the planned one. */
export function failingReasons({ operations, errors }: VerdictInput): Reason[] {
  return Object.entries(operations).flatMap(([name, { ok }]) => {
    const own = errors.filter(({ operation }) => operation === name);
    if (ok > 0 || own.length === 0) return [];
    // A driver without a list is asked for every operation of the default load.
    const mayBeUnknown =
      name === 'get_own_puts' &&
      (operations.get?.ok ?? 0) > 0 &&
      own.every(({ code }) => code !== 'own_put_missing');
    return [
      {
        mend: mayBeUnknown ? listOperations : 'Look into the errors',
        found: `no ${name} succeeded (${errorText(own)})`,
      },
    ];
  });
}
