// Lets rkv start Apache Kvrocks, a RocksDB store that speaks the Redis protocol:
//   rkv bench run --store ./store-kvrocks.mjs
//   rkv bench run --store 'four=./store-kvrocks.mjs --workers 4'
import { defineStore } from 'rkv';

export default defineStore({
  name: 'Kvrocks',
  program: 'kvrocks',
  install: '"conda install -c conda-forge kvrocks"',
  driver: 'redis',
  reservedFlags: ['--bind', '--port', '--dir', '--daemonize'],
  args: ({ host, port, folder, args }) => ['--bind', host, '--port', `${port}`, '--dir', folder, ...args],
});
