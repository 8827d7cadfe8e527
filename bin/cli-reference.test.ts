// Generates docs/reference/cli.md from the commands' own flag declarations, and fails if the file is out of date.
// `npm run docs` updates it.
import { expect, test } from 'vitest';
import type { Argv, CommandModule, Options } from 'yargs';
import { commandGroups } from './command-groups.js';

interface Declared {
  flags: Map<string, string>;
  subcommands: CommandModule[];
  examples: string[];
  notes: string[];
}

const escaped = (text: string) =>
  text.replaceAll('$0', 'rkv').replace(/[|<*]/g, '\\$&').replaceAll('\n', ' ');

function flagText(options: Options): string {
  const { describe, description, choices } = options;
  const value = options.defaultDescription ?? options.default;
  const text = describe ?? description ?? '';
  const hasDefault = ['string', 'number'].includes(typeof value) && !/default/.test(text);
  return escaped(
    `${text}${choices ? ` (${choices.join(', ')})` : ''}${hasDefault ? ` (default ${value})` : ''}`.trim(),
  );
}

/** Runs a command's builder against a stand-in for yargs that records what is declared. */
async function declarationsOf({ builder }: CommandModule): Promise<Declared> {
  const declared: Declared = { flags: new Map(), subcommands: [], examples: [], notes: [] };
  const option = (name: string, options: Options) =>
    declared.flags.set(`${name.length === 1 ? '-' : '--'}${name}`, flagText(options));
  const methods: Record<string, (...args: never[]) => unknown> = {
    option,
    options: (all: Record<string, Options>) => Object.entries(all).map(([name, one]) => option(name, one)),
    positional: (name: string, options: Options) => declared.flags.set(name, flagText(options)),
    command: (command: CommandModule | string, describe: string, inner: CommandModule['builder']) =>
      declared.subcommands.push(
        typeof command === 'string' ? { command, describe, builder: inner, handler: () => {} } : command,
      ),
    example: (command: string, text = '') =>
      declared.examples.push(`${command.replaceAll('$0', 'rkv')}${text === '' ? '' : `  # ${text}`}`),
    epilogue: (text: string) => declared.notes.push(text.replaceAll('$0', 'rkv')),
  };
  const recorder: unknown = new Proxy(methods, {
    get: (_, name: string) =>
      name === 'then' ? undefined : (...args: never[]) => [methods[name]?.(...args), recorder][1],
  });
  if (typeof builder === 'function') await builder(recorder as Argv);
  else methods.options!((builder ?? {}) as never);
  return declared;
}

/** `shared` has the flags of `bench run`, which other commands mention instead of repeating. */
async function sectionsOf(
  module: CommandModule,
  parent: string,
  shared: Map<string, string>,
): Promise<string[]> {
  // Hidden aliases have no description.
  if (module.describe === false) return [];
  const usage = `${parent} ${[module.command].flat()[0]}`;
  const { flags, subcommands, examples, notes } = await declarationsOf(module);
  const same = [...flags].filter(([name, text]) => shared.get(name) === text).map(([name]) => name);
  const own = [...flags].filter(([name]) => same.length < 10 || !same.includes(name));
  if (usage === 'rkv bench run') for (const [name, text] of flags) shared.set(name, text);
  const sections = [
    `### \`${usage}\``,
    escaped(`${module.describe}.`.replace(/^./, (first) => first.toUpperCase())),
    ...(own.length > 0
      ? [
          [
            '| flag | description |',
            '|---|---|',
            ...own.map(([name, text]) => `| \`${name}\` | ${text} |`),
          ].join('\n'),
        ]
      : []),
    ...(same.length < 10 ? [] : ['It also takes the flags of [`rkv bench run`](#rkv-bench-run).']),
    ...notes.map((note) => (note.includes('\n') ? `\`\`\`\n${note}\n\`\`\`` : escaped(note))),
    ...(examples.length > 0 ? [`\`\`\`sh\n${examples.join('\n')}\n\`\`\``] : []),
  ];
  for (const subcommand of subcommands)
    sections.push(...(await sectionsOf(subcommand, usage.replace(/ [<[].*/, ''), shared)));
  return sections;
}

test('docs/reference/cli.md is current; run "npm run docs" to update it', async () => {
  const sections = [
    '# Command line',
    "This page is generated from the commands' help texts with `npm run docs`.",
  ];
  const shared = new Map<string, string>();
  for (const [heading, loaders] of Object.entries(commandGroups)) {
    sections.push(`## ${heading}`);
    for (const load of Object.values(loaders))
      sections.push(...(await sectionsOf(await load(), 'rkv', shared)));
  }
  expect(shared.has('--threshold')).toBe(true);
  await expect(`${sections.join('\n\n')}\n`).toMatchFileSnapshot('../docs/reference/cli.md');
});
