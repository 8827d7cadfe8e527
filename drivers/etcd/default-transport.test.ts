import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { etcdDriver } from './etcd.js';

test.each([
  ['HTTP/1.1', createServer(), {}, 'gateway'],
  ['HTTP/2', createHttp2Server(), {}, 'grpc'],
  ['HTTP/1.1', createServer(), { transport: 'grpc' }, 'grpc'],
])('a server that speaks %s gets the right transport', async (_, server, settings, transport) => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const endpoints = [{ host: '127.0.0.1', port: (server.address() as AddressInfo).port }];
  expect(await etcdDriver.resolveSettings!(settings, endpoints)).toEqual({ transport });
});
