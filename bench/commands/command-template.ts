// A command of the store as its user wrote it, `HSET user:{key} seen {value}`, read once into parts: what stands there for good, and
// what is drawn anew for each operation. Drivers send it in the form of their protocol. Pure.
import { nearestName } from '../../platform/nearest-name.js';
import { type GeneratorSpec, parseSpec } from '../generators/index.js';
import {
  isSqlDialect,
  isSqlQuery,
  type SqlDialect,
  type SqlPiece,
  sqlStatements,
  withPlaceholders,
} from './sql-text.js';

/** A text as it is, or the number of a slot: the key, the value, or a further field. */
export type CommandPart = string | number;
/** The words of a command, each of one or more parts. */
export type StoreCommand = readonly (readonly CommandPart[])[];

export const keySlot = 0;
export const valueSlot = 1;
export const firstFieldSlot = 2;

/** What a further slot holds; `from` is added to integers. */
export type CommandField = {
  /** `{aid=int:1:100000}`: `{aid}` behind it stands for the same. */
  readonly name?: string;
} & (
  | { readonly kind: 'worker' | 'now' }
  | { readonly kind: 'keys'; readonly spec: GeneratorSpec; readonly from: number }
  | { readonly kind: 'values'; readonly spec: GeneratorSpec }
);

export interface CommandTemplate {
  /** Sent together; the operation ends with the last reply. */
  readonly commands: readonly StoreCommand[];
  /** Slots from `firstFieldSlot` on. */
  readonly fields: readonly CommandField[];
  /** Statements that only ask for rows. */
  readonly isQuery?: true;
}

/** One word alone between two commands. */
const separator = ';';
const wordsMax = 10_000;

/** How a store reads a command: as words, as one text, or as statements in SQL, where placeholders stand for parameters. */
export type CommandSyntax = 'words' | 'text' | SqlDialect;

/**
 * A text, its words, or a list of commands that are sent together; a text that is not read as words is one word, and a list
 * has one text for each command. Throws an Error with one sentence.
 */
export function parseCommand(given: WrittenCommand, syntax: CommandSyntax = 'words'): CommandTemplate {
  const fields: CommandField[] = [];
  const commands = isSqlDialect(syntax)
    ? statementsOf(given, syntax, fields)
    : storeCommandsOf(given, syntax, fields);
  if (commands.length === 0 || commands.some((command) => command.length === 0))
    throw new Error(`the command is empty; write for example ${examples[syntax]}`);
  if (commands.flat().length > wordsMax) throw new Error(`a command has at most ${wordsMax} words`);
  const isQuery = isSqlDialect(syntax) && commands.every(([parts]) => isSqlQuery(parts!.join(''), syntax));
  return isQuery ? { commands, fields, isQuery } : { commands, fields };
}

const examples: Readonly<Record<CommandSyntax, string>> = {
  words: 'HSET user:{key} seen {value}',
  text: 'HSET user:{key} seen {value}',
  sql: 'SELECT name FROM users WHERE id = {key}',
  mysql: 'SELECT name FROM users WHERE id = {key}',
};

type WrittenCommand = string | readonly string[] | readonly (readonly string[])[];

/** For people: the words in one text, with ` ; ` between the commands of a list. */
export function commandText(written: WrittenCommand): string {
  if (typeof written === 'string') return written;
  return written.every((one) => typeof one === 'string')
    ? written.join(' ')
    : written.map(commandText).join(` ${separator} `);
}

function storeCommandsOf(
  given: WrittenCommand,
  syntax: CommandSyntax,
  fields: CommandField[],
): StoreCommand[] {
  const written = syntax === 'text' ? [given].flat(2).map((text) => [text]) : commandsOf(given);
  return written.map((words) => words.map((word) => partsOf(word, fields)));
}

/** Each statement is one word. A text is cut into its statements; in a list, each text is one, as the body of a procedure. */
function statementsOf(given: WrittenCommand, dialect: SqlDialect, fields: CommandField[]): StoreCommand[] {
  const statements =
    typeof given === 'string'
      ? sqlStatements(given, dialect)
      : given
          .flat()
          .map((text) =>
            sqlStatements(text, dialect).flatMap((pieces, at) => (at === 0 ? pieces : [end, ...pieces])),
          );
  return statements.map((pieces) =>
    pieces.length === 0 ? [] : [joined(pieces.flatMap((piece) => partsOfPiece(piece, fields)))],
  );
}

const end: SqlPiece = { isCode: true, text: ';' };

function partsOfPiece({ isCode, text }: SqlPiece, fields: CommandField[]): CommandPart[] {
  if (isCode) return partsOf(withPlaceholders(text), fields);
  for (const [written, name] of text.matchAll(placeholder)) {
    // Other braces are the text's own, as in '{"a": 1}' and '{admin}'.
    if (name === undefined || /^(--|#|\/\*)/.test(text) || !isField(name, fields)) continue;
    const hint = `write WHERE name = ${written}, or 'user:' || ${written} (in MySQL CONCAT('user:', ${written}))`;
    throw new Error(`${written} stands inside of quotes, where it would be a part of the text; ${hint}`);
  }
  return [text];
}

function isField(name: string, fields: readonly CommandField[]): boolean {
  try {
    slotOf(name, [...fields]);
    return true;
  } catch {
    return false;
  }
}

/** Without two texts in a row. */
function joined(parts: readonly CommandPart[]): CommandPart[] {
  const result: CommandPart[] = [];
  for (const part of parts) {
    const last = result.at(-1);
    if (typeof part === 'string' && typeof last === 'string') result[result.length - 1] = last + part;
    else result.push(part);
  }
  return result;
}

function commandsOf(given: WrittenCommand): (readonly string[])[] {
  if (typeof given === 'string') return splitCommands(wordsOf(given));
  const words = given.filter((one) => typeof one === 'string');
  return words.length > 0 ? [words] : (given as (readonly string[])[]);
}

/** Cuts the words at each `;`. */
export function splitCommands(words: readonly string[]): string[][] {
  const commands: string[][] = [[]];
  for (const word of words) {
    if (word === separator) commands.push([]);
    else commands.at(-1)!.push(word);
  }
  return commands;
}

const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

/** Words with spaces between them; quotes as in redis-cli: "with \n and \"", or 'as it is'. */
function wordsOf(text: string): string[] {
  const words: string[] = [];
  const pattern = /\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s"']\S*))(?=\s|$)/sy;
  while (pattern.lastIndex < text.trimEnd().length) {
    const at = pattern.lastIndex;
    const [, double, single, bare] = pattern.exec(text) ?? [];
    if (double !== undefined) words.push(double.replace(/\\(.)/gs, (_, one) => escapes[one] ?? one));
    else if (single !== undefined) words.push(single.replaceAll("\\'", "'"));
    else if (bare !== undefined) words.push(bare);
    else throw new Error(`a quote is not closed, or not followed by a space, in ${text.slice(at).trim()}`);
  }
  return words;
}

/** What other tools write: redis-benchmark and memtier_benchmark. */
const otherNames: Readonly<Record<string, string>> = {
  __key__: '{key}',
  __data__: '{value}',
  __rand_int__: '{key}',
};
const placeholder = /\{\{|\{([a-zA-Z_][^{}]*)\}/g;

/** A brace is only a brace unless a name follows it, so JSON can be written as it is; `{{` is one before a name. */
function partsOf(word: string, fields: CommandField[]): CommandPart[] {
  const text = word.replace(/__(?:key|data|rand_int)__/g, (name) => otherNames[name]!);
  const parts: CommandPart[] = [];
  let literal = '';
  let end = 0;
  for (const match of text.matchAll(placeholder)) {
    literal += text.slice(end, match.index);
    end = match.index + match[0].length;
    if (match[1] === undefined) {
      literal += '{';
      continue;
    }
    if (literal !== '') parts.push(literal);
    literal = '';
    parts.push(slotOf(match[1], fields));
  }
  literal += text.slice(end);
  if (literal !== '' || parts.length === 0) parts.push(literal);
  return parts;
}

const names = ['key', 'value', 'worker', 'now', 'int'];

function slotOf(text: string, fields: CommandField[]): number {
  if (text === 'key') return keySlot;
  if (text === 'value') return valueSlot;
  // One slot for all uses of these two, so that a cluster's driver sees that keys share them as a hash tag.
  const isSame = text === 'worker' || text === 'now';
  const known = fields.findIndex(({ name, kind }) => name === text || (isSame && kind === text));
  if (known >= 0) return firstFieldSlot + known;
  const [, name, drawn = text] = /^([a-zA-Z_]\w*)=(.+)$/s.exec(text) ?? [];
  if (name !== undefined && (names.includes(name) || fields.some((field) => field.name === name)))
    throw new Error(`{${text}} gives a name that has a meaning already: ${name}; choose another one`);
  fields.push({ ...fieldOf(drawn), ...(name === undefined ? {} : { name }) });
  return firstFieldSlot + fields.length - 1;
}

function fieldOf(text: string): CommandField {
  if (text === 'worker' || text === 'now') return { kind: text };
  const [, from, to] = /^int:(\d{1,15}):(\d{1,15})$/.exec(text) ?? [];
  if (Number(to) < Number(from))
    throw new Error(`{${text}} has its greater number first; write {int:${to}:${from}}`);
  // The generator draws from 1 on.
  if (from !== undefined)
    return { kind: 'keys', spec: ['uniform_int', Number(to) - Number(from) + 1], from: Number(from) - 1 };
  const keys = parseSpec('key', text);
  if (keys.problems.length === 0) return { kind: 'keys', spec: keys.spec, from: 0 };
  const values = parseSpec('value', text);
  if (values.problems.length === 0) return { kind: 'values', spec: values.spec };
  const nearest = nearestName(text, names);
  const hint = nearest === undefined ? '.' : `; did you mean {${nearest}}?`;
  throw new Error(
    `{${text}} is no placeholder${hint} There are {key}, {value}, {int:1:100}, {worker}, {now}, and generators such as {uniform_int:100}; for a brace before a name write {{`,
  );
}
