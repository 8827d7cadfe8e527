// The http driver: any server that keeps values under paths, and requests as users write them.
// Semantics: GET, PUT and DELETE of `path`, with the key percent-encoded in place of {key}. 2xx is ok. 404 is `missing`
// for a get and ok for a delete. Other 4xx are definite failures; 5xx and a lost connection leave open whether a write
// took effect. A user logs in with Basic authentication. Values have the type application/octet-stream unless `headers` say
// otherwise.
import * as z from 'zod';
import { defineDriver } from '../bench/driver.js';
import { checkHeader, type Headers } from './http/request.js';
import { httpOperations, openHttpSession } from './http/session.js';
import { readSettings } from './key-value.js';
import { loginOf, loginSettings, secureOptionsOf } from './wire/login.js';

const settingsSchema = loginSettings.extend({
  path: z.string().startsWith('/').includes('{key}').default('/{key}'),
  headers: z.record(z.string(), z.string()).default({}),
});

/** The place of the key among what is drawn. */
const keySlot = 0;

export const httpDriver = defineDriver({
  name: 'http',
  description: 'GET, PUT and DELETE of paths on an HTTP server',
  operations: httpOperations,
  defaultEndpoint: '127.0.0.1:8098',
  logsIn: true,
  takesCommands: true,
  async openTicketed(context) {
    const settings = readSettings('http', settingsSchema, context.options);
    const texts = settings.path.split('{key}');
    return openHttpSession({
      context,
      secure: await secureOptionsOf(settings.tls),
      path: texts.flatMap((text, at) => (at === 0 ? [text] : [keySlot, text])),
      headers: await headersOf(settings),
    });
  },
});

async function headersOf(settings: z.output<typeof settingsSchema>): Promise<Headers> {
  const headers = new Map<string, readonly string[]>();
  // Only for a user who was named: a password in the environment may be meant for another server.
  if (settings.user !== undefined) {
    const login = await loginOf(settings, { password: 'RKV_PASSWORD' });
    const words = Buffer.from(`${settings.user}:${login?.password ?? ''}`).toString('base64');
    headers.set('authorization', [`Basic ${words}`]);
  }
  for (const [name, value] of Object.entries(settings.headers)) {
    checkHeader(name, value);
    headers.set(name.toLowerCase(), [value]);
  }
  return headers;
}
