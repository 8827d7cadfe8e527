// Lets rkv start Apache Kvrocks, a RocksDB store that speaks the Redis protocol:
//   rkv bench run --store ./store-kvrocks.mjs
//   rkv bench run --store 'four=./store-kvrocks.mjs --workers 4'
import { defineStore } from 'rkv';

export default defineStore({
  name: 'Kvrocks',
  program: 'kvrocks',
  install: '"conda install -c conda-forge kvrocks"',
  driver: 'redis',
  // A module must keep the server in its folder. A configuration file could name any of the other settings.
  reservedFlags: [
    ...['--bind', '--port', '--tls-port', '--unixsocket', '--replicaof', '--slaveof', '--daemonize'],
    ...['--dir', '--log-dir', '--backup-dir', '--pidfile', '-c', '--config'],
  ],
  args: ({ host, port, folder, args }) => ['--bind', host, '--port', `${port}`, '--dir', folder, ...args],
});
