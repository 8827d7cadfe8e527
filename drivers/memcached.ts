// The memcached driver: get, set and delete, and any other command that a user writes, in the text protocol or the binary one.
// Semantics: a cache may drop any value, so a get that finds nothing is `missing`, and an own put may be missing too.
// CLIENT_ERROR and ERROR are definite failures. SERVER_ERROR and a lost connection leave open whether the command took
// effect: a server that refuses a set has dropped the old value, and a proxy may have passed the command on. Keys have 1 to
// 250 bytes without spaces or control characters; other keys fail as `bad_key` without being sent, and values that are too
// large for the server as `too_large`.
import type { z } from 'zod';
import { defineDriver, type TicketedContext, type TicketedSession } from '../bench/driver.js';
import { readSettings } from './key-value.js';
import { openItemCount } from './memcached/count-items.js';
import { memcachedOperations } from './memcached/operations.js';
import { openMemcachedSession } from './memcached/pool.js';
import { type Login, loginOf, loginSettings, secureOptionsOf } from './wire/login.js';

export const memcachedDriver = defineDriver({
  name: 'memcached',
  description: 'get, set and delete on a memcached server or pool',
  operations: memcachedOperations,
  defaultEndpoint: '127.0.0.1:11211',
  logsIn: true,
  takesCommands: true,
  takesConnectionCount: true,
  defaults: { connections: 'per-worker' },
  openTicketed,
  openMaintenance: (options) => openItemCount(openTicketed, options),
});

async function openTicketed(context: TicketedContext): Promise<TicketedSession> {
  const settings = readSettings('memcached', loginSettings, context.options);
  return openMemcachedSession({
    context,
    login: await credentialsOf(settings),
    secure: await secureOptionsOf(settings.tls),
  });
}

/** Only for a user who was named: a password in the environment may be meant for another server. */
async function credentialsOf(settings: z.output<typeof loginSettings>): Promise<Login | undefined> {
  if (settings.user !== undefined) return loginOf(settings, { password: 'RKV_PASSWORD' });
  if (settings.password === undefined && settings.passwordFile === undefined) return undefined;
  throw new Error('memcached needs a user together with the password; add --user');
}
