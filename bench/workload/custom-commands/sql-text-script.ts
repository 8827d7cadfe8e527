// Prepares `setup` and `teardown` commands for a SQL store. Each command runs as a separate operation, on a
// connection that the load never uses.
import { changesSession, type SqlDialect, sqlKeywords, transactionBoundary } from './sql-text.js';

/**
 * Returns the keywords of each statement. Returns an empty list if the text cannot be lexed, because the
 * command parser reports that error.
 */
function statementsIn(command: unknown, dialect: SqlDialect): string[] {
  try {
    if (typeof command === 'string') return sqlKeywords(command, dialect).split(/ ?; ?/);
    // Each item of a list is one statement, such as a procedure with its body.
    return [command].flat(2).map((text) => sqlKeywords(String(text), dialect));
  } catch {
    return [];
  }
}

/** Merges the commands from a BEGIN to its COMMIT into one, because an operation must not leave a transaction open. */
export function joinTransactions<Command>(
  commands: readonly (string | Command)[],
  dialect: SqlDialect,
): (string | Command)[] {
  const joined: (string | Command)[] = [];
  let isOpen = false;
  for (const command of commands) {
    const last = joined.at(-1);
    // The line break keeps a trailing `--` comment from swallowing the next command.
    if (isOpen && typeof last === 'string' && typeof command === 'string')
      joined[joined.length - 1] = `${last}\n; ${command}`;
    else joined.push(command);
    const boundary = statementsIn(command, dialect).map(transactionBoundary).findLast(Boolean);
    if (boundary !== undefined) isOpen = boundary === 'begin';
  }
  return joined;
}

const sessionParameters: Readonly<Record<SqlDialect, string>> = {
  sql: '?options=-cNAME=VALUE',
  mysql: '?sessionVariables=NAME=VALUE',
};

/**
 * Returns a warning if `setup` changes session state, because the load uses other sessions. Otherwise returns
 * undefined. `isUseless` is true if the setup does nothing else, in which case the user must have meant the
 * change for the load.
 */
export function setupSessionWarning(
  commands: readonly unknown[],
  dialect: SqlDialect,
): { message: string; isUseless: boolean } | undefined {
  const statements = commands.flatMap((command) => statementsIn(command, dialect));
  const first = statements.find(changesSession);
  if (first === undefined) return undefined;
  const [verb] = first.split(' ');
  return {
    message: `${verb} in the setup changes only the setup's own session, not those of the load; to change a setting for the load, add ${sessionParameters[dialect]} to the URL`,
    isUseless: statements.every(changesSession),
  };
}
