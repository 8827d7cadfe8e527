// What begins a connection to a RESP server: the login, the choice of a database, and a PING.
import type { Login } from '../wire/login.js';

/** The commands that begin a connection, encoded. It may be used once the server has replied to all of them. */
export function handshakeOf(login: Login | undefined, database = 0): readonly Buffer[] {
  const commands = database === 0 ? [] : [commandOf('SELECT', String(database))];
  if (login !== undefined) {
    const { user, password } = login;
    commands.unshift(user === undefined ? commandOf('AUTH', password) : commandOf('AUTH', user, password));
  }
  return [...commands, commandOf('PING')];
}

/** A command of these words, encoded. */
export function commandOf(...words: readonly string[]): Buffer {
  const parts = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
  return Buffer.from(`*${words.length}\r\n${parts.join('')}`);
}

/** Whether an error reply to the handshake means that the server takes no commands. A user may have no right to PING. */
export function isRefusal(error: string): boolean {
  return !/^NOPERM .*'ping'/i.test(error);
}

/** What to do about an error reply to the handshake; empty where that is not known. */
export function loginHint(error: string): string {
  if (/DB index is out of range/.test(error))
    return ': this server has fewer databases, so write a lower number, or none for database 0';
  if (/SELECT is not allowed in cluster mode/.test(error))
    return ': this cluster has database 0 only, so leave the number out';
  if (/max number of clients/.test(error))
    return '; raise its maxclients, or use fewer --workers or --connections';
  if (error.startsWith('NOPERM')) return '; allow the user that command with ACL SETUSER';
  if (!/^(NOAUTH|WRONGPASS)/.test(error)) return '';
  return ' Set RKV_PASSWORD (driver redis: REDISCLI_AUTH) or --password-file, and --user unless it is the default user.';
}
