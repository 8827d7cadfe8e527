// The statements of a run's operations, each prepared once per connection: what is drawn becomes parameters, never a part of
// the text. How a parameter is sent is left to the protocol.
import { isSqlQuery, sqlKeywords } from '../../bench/commands/sql-text.js';
import type { ByteSlots, TicketedContext } from '../../bench/driver.js';
import { ViewedSource } from '../wire/byte-writer.js';

export interface SqlParameter {
  readonly slots: ByteSlots;
  readonly source: ViewedSource;
  /** It holds values, which may be any bytes; others are text. */
  readonly isValue: boolean;
  /** It stands behind LIMIT or OFFSET, where some servers take numbers only. */
  readonly isCount: boolean;
}

export interface SqlStatement {
  /** With the places of its parameters as the server reads them: `$1`, or `?`. */
  readonly text: string;
  readonly parameters: readonly SqlParameter[];
  /** A query: without a row it has found nothing. */
  readonly isQuery: boolean;
  /** Rows have one column, whose value `--verify` checks. */
  readonly isObserved: boolean;
  /** It stands behind one that makes tables or changes them, and is prepared when it first runs. */
  readonly isLate: boolean;
}

/** The statements of an operation: `count` of all statements, from `first` on. */
export interface SqlOperation {
  readonly first: number;
  readonly count: number;
  /** It begins a transaction and ends it, so a failure in between undoes the whole. */
  readonly isTransaction: boolean;
}

/** A text as the driver writes it: strings, and numbers of slots. */
export type SqlTemplate = readonly (string | number)[];

export interface SqlStatements {
  readonly statements: readonly SqlStatement[];
  /** By operation; undefined for one that is never sent itself, because it has steps. */
  readonly operations: readonly (SqlOperation | undefined)[];
}

interface StatementOptions {
  /** The driver's own operations, by name. */
  readonly own: Readonly<Record<string, SqlTemplate>>;
  /** What the numbers in templates stand for. */
  readonly slots: readonly ByteSlots[];
  /** The place of parameter `index` (from 0) in a text. */
  place(index: number): string;
}

/** Throws an Error with one sentence where a command cannot be run. */
export function statementsOf(context: TicketedContext, options: StatementOptions): SqlStatements {
  const statements: SqlStatement[] = [];
  const operations = context.operations.map(({ name, commands }) => {
    const own = Object.hasOwn(options.own, name) ? [options.own[name]!] : undefined;
    // A statement is one text, so a command has one word.
    const templates = commands?.map((words) => words.flat()) ?? own;
    if (templates === undefined) return undefined;
    const first = statements.length;
    const isObserved = commands === undefined && (name === 'get' || name === 'get_own_puts');
    for (const template of templates) statements.push(statementOf(template, isObserved, options));
    const texts = statements.slice(first).map(({ text }) => text);
    return { first, count: templates.length, isTransaction: isTransaction(name, texts) };
  });
  const words = statements.map(({ text }) => wordsOf(text));
  if (
    words.some((text) => begins.test(text) && !/\bEND$/.test(text)) &&
    !words.some((text) => ends.test(text))
  )
    throw new Error('a transaction begins and never ends; write BEGIN; STATEMENT; COMMIT as one command');
  const change = statements.findIndex(({ text }) => schemaChange.test(sqlKeywords(text, 'sql')));
  const prepared = statements.map((one, index) => ({ ...one, isLate: change >= 0 && index > change }));
  return { statements: prepared, operations };
}

const schemaChange = /^\s*(?:create|alter|drop|rename|use|set)\b/i;

function statementOf(
  template: SqlTemplate,
  isObserved: boolean,
  { slots, place }: StatementOptions,
): SqlStatement {
  const parameters: SqlParameter[] = [];
  let text = '';
  for (const part of template) {
    if (typeof part === 'string') {
      text += part;
      continue;
    }
    const drawn = slots[part]!;
    const isCount = beforeCount.test(text);
    parameters.push({ slots: drawn, source: new ViewedSource(), isValue: drawn === slots[1], isCount });
    text += place(parameters.length - 1);
  }
  return { text, parameters, isQuery: isSqlQuery(text), isObserved, isLate: false };
}

const beforeCount = /\b(?:limit|offset)\s+(?:\S+\s*,\s*)?$/i;
const begins = /^(BEGIN|START\s+TRANSACTION)\b/;
const ends = /^(COMMIT|END|ROLLBACK|ABORT)\b(?!\s+(?:\w+\s+)?TO\b)/;

function wordsOf(text: string): string {
  return sqlKeywords(text, 'sql').trim().toUpperCase();
}

/** Whether the texts are one transaction; throws where one begins and never ends. */
function isTransaction(name: string, texts: readonly string[]): boolean {
  const words = texts.map(wordsOf);
  if (words.length < 2 || !begins.test(words[0]!)) return false;
  const end = words.findIndex((text) => ends.test(text));
  if (end < 0)
    throw new Error(`${name} begins a transaction and never ends it; write COMMIT as its last statement`);
  return end === words.length - 1;
}
