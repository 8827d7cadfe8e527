// Lets rkv start work-server.ts: --store 'new=dist/bench/testing/work-store.js --work 21200'
import { fileURLToPath } from 'node:url';
import type { StoreDefinition } from '../../drivers/store/store-definition.js';

const server = fileURLToPath(new URL('./work-server.js', import.meta.url));

export default {
  name: 'work server',
  program: process.execPath,
  driver: 'redis',
  args: ({ port, args }) => [server, '--port', `${port}`, ...args],
} satisfies StoreDefinition;
