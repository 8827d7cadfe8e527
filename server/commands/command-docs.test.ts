// COMMAND DOCS and subcommand HELP, which redis-cli uses for hints and for `help`.
import { describe, expect, it } from 'vitest';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';
import { argumentsIn, docOf, subcommandsOf } from './command-docs.js';
import { commandSpecs } from './command-specs.js';

function ask(...words: string[]): string {
  const client = new SimulatedCluster({ nodes: 1, seed: 1 }).client(0);
  client.send(...words);
  return client.replies.join();
}

/** Returns the minimum number of words in an argument. */
const wordsOf = ({ isOptional = false, token, name }: ReturnType<typeof argumentsIn>[number]) =>
  isOptional ? 0 : token === undefined || token === name ? 1 : 2;

describe('a command usage string', () => {
  it('matches the arity of the command', () => {
    for (const { name, arity } of commandSpecs.filter(({ arity }) => arity !== -1)) {
      const described = argumentsIn(docOf(name)![0]);
      const words = described.reduce((sum, argument) => sum + wordsOf(argument), 1);
      expect(words, name).toBe(Math.abs(arity));
      expect(
        described.some(({ isOptional }) => isOptional),
        name,
      ).toBe(arity < 0);
    }
  });

  it('parses into arguments, tokens and choices', () => {
    expect(argumentsIn('key [EX seconds | KEEPTTL] (ON | OFF)')).toEqual([
      { name: 'key', type: 'string' },
      {
        name: 'EX seconds | KEEPTTL',
        type: 'oneof',
        isOptional: true,
        choices: [
          { name: 'seconds', type: 'string', token: 'EX' },
          { name: 'KEEPTTL', type: 'pure-token', token: 'KEEPTTL' },
        ],
      },
      {
        name: 'ON | OFF',
        type: 'oneof',
        choices: [
          { name: 'ON', type: 'pure-token', token: 'ON' },
          { name: 'OFF', type: 'pure-token', token: 'OFF' },
        ],
      },
    ]);
    expect(argumentsIn('')).toEqual([]);
  });
});

describe('COMMAND DOCS', () => {
  it('describes a command and its arguments', () => {
    expect(ask('COMMAND', 'DOCS', 'getdel')).toBe(
      'getdel summary Deletes a key, and returns its value group string arguments name key type string',
    );
    expect(ask('COMMAND', 'DOCS', 'flushall')).toContain(
      'arguments name ASYNC | SYNC type oneof flags optional arguments name ASYNC type pure-token token ASYNC ',
    );
  });

  it('describes subcommands under their own names', () => {
    expect(ask('COMMAND', 'DOCS', 'acl')).toContain(
      'subcommands acl|load summary Reloads the users file group server arguments  acl|users summary',
    );
  });
});

describe('HELP', () => {
  const parents = commandSpecs.filter(({ name }) => subcommandsOf(name).length > 0);

  it.each(parents)('for $name lists only supported subcommands', ({ name }) => {
    const help = ask(name, 'help');
    expect(help).toMatch(new RegExp(`^${name.toUpperCase()} subcommand .* HELP     Prints this help\\.$`));
    for (const [subname] of subcommandsOf(name)) {
      expect(help).toContain(` ${subname.toUpperCase()} `);
      expect(ask(name, subname), subname).not.toContain('unknown subcommand');
    }
    expect(ask(name, 'help', 'x')).toBe(`ERR wrong number of arguments for '${name}|help' command`);
  });
});
