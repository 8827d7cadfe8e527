// Sends requests to etcd's JSON gateway, on one HTTP/1.1 connection per worker and member. Bytes travel in base64.
import { isDefiniteStatus } from '../definite-failures.js';
import type { Failed } from '../key-value.js';
import { HttpClient, type HttpResponse } from '../wire/http-client.js';
import {
  type EtcdMethod,
  type EtcdReply,
  type EtcdTransports,
  isDefiniteGrpcError,
  type TransportOptions,
  withUniformCode,
} from './transport.js';

const paths: Record<EtcdMethod, string> = {
  Range: '/v3/kv/range',
  Put: '/v3/kv/put',
  DeleteRange: '/v3/kv/deleterange',
  Txn: '/v3/kv/txn',
  Authenticate: '/v3/auth/authenticate',
};
const headers = { 'content-type': 'application/json' };

export function gatewayTransports({ options, secure }: TransportOptions): EtcdTransports {
  return {
    open() {
      const http = new HttpClient(options, secure);
      return {
        async send(member, { method, body, timeoutMs }, token) {
          const response = await http.post(member, {
            path: paths[method],
            headers: token === '' ? headers : { ...headers, authorization: token },
            body: JSON.stringify(withBase64(body)),
            timeoutMs,
          });
          return 'kind' in response ? response : readReply(response);
        },
        // etcd cancels a request when its connection closes.
        cancel: () => void http.disconnect(),
        close: () => http.disconnect(),
      };
    },
    close: () => {},
  };
}

function withBase64(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Buffer.isBuffer(value)) return value.toString('base64');
  if (Array.isArray(value)) return value.map(withBase64);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, withBase64(field)]));
}

/** Decodes the keys and values of a parsed reply in place. */
function withBuffers(reply: EtcdReply): EtcdReply {
  for (const pair of reply.kvs ?? [])
    for (const field of ['key', 'value'] as const)
      pair[field] = Buffer.from(String(pair[field] ?? ''), 'base64');
  for (const { response_range = {} } of reply.responses ?? []) withBuffers(response_range);
  return reply;
}

function readReply({ status, body }: HttpResponse): EtcdReply | Failed {
  const text = body.toString('utf8');
  const reply = parseObject(text);
  const code = `http_${status}`;
  if (status !== 200) {
    const detail = text.slice(0, 200).trim();
    const definite =
      typeof reply?.code === 'number' ? isDefiniteGrpcError(reply.code, text) : isDefiniteStatus(status);
    return withUniformCode({
      kind: 'failed',
      code,
      definite,
      message: `status ${status}${detail && `: ${detail}`}`,
    });
  }
  if (reply?.header !== undefined) return withBuffers(reply);
  const message = /^\s*</.test(text) ? 'the reply is an HTML page' : 'the reply has no etcd response header';
  return { kind: 'failed', code, definite: false, message };
}

function parseObject(text: string): (EtcdReply & { code?: unknown }) | undefined {
  try {
    return JSON.parse(text) ?? undefined;
  } catch {
    return undefined;
  }
}
