// Error messages for flags and arguments that a command does not have: each as the user wrote it, with the flag that has
// the most similar name.

import { flagsElsewhere } from '../bench/config/flags-elsewhere.js';
import { nearestName } from '../platform/nearest-name.js';

/** Verbs of `rkv bench` that people write without it. */
const benchVerbs = [
  'run',
  'from',
  'compare',
  'search',
  'replay',
  'check',
  'runs',
  'show',
  'history',
  'trace',
  'drivers',
];

/**
 * Rewrites `Unknown arguments: keyGenrator, extra`, which has the parser's names instead of the user's. Any other message
 * is returned as it is. `written` are the arguments of the command line, `help` is the command's help text.
 */
export function describeUnknown(message: string, written: readonly string[], help: string): string {
  const [verb = ''] = written;
  if (/^Unknown (?:command|argument)/.test(message) && benchVerbs.includes(verb))
    return `Unknown command: ${verb}; write rkv bench ${verb}`;
  const names = /^Unknown arguments?: (.*)$/.exec(message)?.[1]?.split(', ');
  if (names === undefined) return message;
  const known = [...help.matchAll(/^ +(?:-\w, )?--([\w-]+)/gm)].map(([, flag]) => flag!);
  const lines = names.map((name) => {
    const flag = written.map(flagOf).find((one) => one !== undefined && camelCase(one) === camelCase(name));
    if (flag === undefined) return `Unknown argument: ${name}${flagHint(name, known)}`;
    const given = `Unknown flag: ${flag.length === 1 ? '-' : '--'}${flag}`;
    // Other load generators call it so; only commands with a load have these flags.
    const elsewhere = known.includes('workers') ? flagsElsewhere[flag] : undefined;
    if (elsewhere !== undefined) return `${given}; write ${elsewhere}`;
    const nearest = nearestName(flag, known);
    return `${given}${nearest === undefined ? '' : `; did you mean --${nearest}?`}`;
  });
  // The parser reports a flag with a dash under two names, key-generator and keyGenerator.
  return [...new Set(lines)].join('\n');
}

/** Other tools take a URL or a configuration file without a flag. */
function flagHint(argument: string, known: readonly string[]): string {
  const isFile = /\.(?:[cm]?[jt]s|json|ya?ml|config)$/.test(argument);
  const flag = argument.includes('://') ? 'endpoint' : isFile ? 'config' : '';
  return known.includes(flag) ? `; write --${flag} before it` : '';
}

/** `key-generator` of `--key-generator=uniform_int:5`, and `c` of `-c`. */
function flagOf(argument: string): string | undefined {
  return /^--(?:no-)?([^=]+)/.exec(argument)?.[1] ?? /^-([a-zA-Z])/.exec(argument)?.[1];
}

function camelCase(name: string): string {
  return name.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
}
