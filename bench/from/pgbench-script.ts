// The scripts of pgbench: SQL with variables, `:aid`, which `\set aid random(1, 100000)` draws once for each transaction. They become
// placeholders with names.

/** The scripts that come with pgbench, on the tables that `pgbench -i` creates. */
export const builtInScripts: Readonly<Record<string, string>> = {
  'tpcb-like': scriptOf(
    'UPDATE pgbench_tellers SET tbalance = tbalance + :delta WHERE tid = :tid;',
    'UPDATE pgbench_branches SET bbalance = bbalance + :delta WHERE bid = :bid;',
  ),
  'simple-update': scriptOf(),
  'select-only':
    '\\set aid random(1, 100000 * :scale)\nSELECT abalance FROM pgbench_accounts WHERE aid = :aid;',
};

function scriptOf(...more: string[]): string {
  return [
    '\\set aid random(1, 100000 * :scale)',
    '\\set bid random(1, 1 * :scale)',
    '\\set tid random(1, 10 * :scale)',
    '\\set delta random(-5000, 5000)',
    'BEGIN;',
    'UPDATE pgbench_accounts SET abalance = abalance + :delta WHERE aid = :aid;',
    'SELECT abalance FROM pgbench_accounts WHERE aid = :aid;',
    ...more,
    'INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (:tid, :bid, :aid, :delta, CURRENT_TIMESTAMP);',
    'END;',
  ].join('\n');
}

interface Drawn {
  readonly from: number;
  readonly to: number;
}

/** Variables that have their value from the start, such as `scale`. */
export type Constants = Readonly<Record<string, number | string>>;

/** The statements as one command. Throws an Error with one sentence for what rkv cannot do. */
export function commandOfScript(script: string, constants: Constants): string {
  const variables = new Map<string, number | string | Drawn>(Object.entries(constants));
  const statements: string[] = [];
  for (const line of script.replace(/\\\r?\n/g, ' ').split(/\r?\n/)) {
    const [, command, rest = ''] = /^\s*\\(\w+)\s*(.*)$/.exec(line) ?? [];
    if (command === undefined) statements.push(line);
    else if (command === 'set') setVariable(rest, variables);
    else throw new Error(`rkv has no \\${command}; leave the line out, or write the load as a configuration`);
  }
  return withVariables(statements.join('\n').trim(), variables);
}

function setVariable(text: string, variables: Map<string, number | string | Drawn>): void {
  const [, name = '', written = ''] = /^(\w+)\s+(.+)$/.exec(text.trim()) ?? [];
  const [, low, high] = /^random\s*\(([^,]+),([^,]+)\)$/.exec(written) ?? [];
  const [from, to] = [low, high].map((one) => (one === undefined ? undefined : numberOf(one, variables)));
  const value = from !== undefined && to !== undefined ? { from, to } : numberOf(written, variables);
  if (value === undefined)
    throw new Error(
      `rkv cannot compute "\\set ${text.trim()}"; it knows random(1, 100000 * :scale), and sums and products of numbers`,
    );
  variables.set(name, value);
}

/** Sums and products of whole numbers and constants. */
function numberOf(text: string, variables: ReadonlyMap<string, unknown>): number | undefined {
  const terms = text
    .trim()
    .replace(/\s*([*+-])\s*/g, '$1')
    .match(/[+-]?[^+-]+/g);
  const values = (terms ?? []).map((term) =>
    term
      .replace(/^[+-]/, '')
      .split('*')
      .map((factor) => {
        const known = factor.startsWith(':') ? variables.get(factor.slice(1)) : factor;
        return typeof known === 'object' || known === undefined || known === '' ? Number.NaN : Number(known);
      })
      .reduce((product, factor) => product * factor, term.startsWith('-') ? -1 : 1),
  );
  const sum = values.reduce((total, one) => total + one, 0);
  return values.length > 0 && Number.isSafeInteger(sum) ? sum : undefined;
}

/** Where a drawn variable stands first, its placeholder says how; behind that, its name is enough. */
function withVariables(sql: string, variables: ReadonlyMap<string, number | string | Drawn>): string {
  const seen = new Set<string>();
  const pattern = /--.*|'(?:[^']|'')*'|(?<![:\w])::?([a-zA-Z_]\w*)/g;
  const uses = [...sql.matchAll(pattern)].map(([, name]) => name);
  return sql.replace(pattern, (written, name: string | undefined) => {
    if (name === undefined || written.startsWith('::')) return written;
    const value = variables.get(name);
    if (value === undefined)
      throw new Error(`the script uses :${name}, which nothing sets; add \\set ${name}`);
    if (typeof value !== 'object') return String(value);
    const { from, to } = value;
    const range = from < 0 ? `int:0:${to - from}` : `int:${from}:${to}`;
    const isNamed = uses.filter((one) => one === name).length > 1;
    const placeholder = seen.has(name) ? `{${name}}` : `{${isNamed ? `${name}=` : ''}${range}}`;
    seen.add(name);
    return from < 0 ? `(${placeholder} - ${-from})` : placeholder;
  });
}
