// Inspects the first PostgreSQL or MySQL endpoint. The queries need no privileges, and take no locks during the load.

import type { DriverOptions } from '../../../bench/config/driver.js';
import { type OpenInspector, sizeText, sumOf } from '../../store/store-inspector.js';
import type { Connect } from '../client.js';
import { mysqlConnector, mysqlSettings } from '../mysql-client.js';
import { postgresConnector, postgresSettings } from '../postgres-client.js';

async function open(connect: Connect, { endpoints }: DriverOptions) {
  const client = await connect(endpoints[0]!);
  const rows = async (text: string) => (await client.query(text)).rows;
  return { rows, row: async (text: string) => (await rows(text))[0] ?? {}, close: () => client.close() };
}

export const openPostgresInspector: OpenInspector = async (options) => {
  const settings = postgresSettings.parse(options.settings);
  const { row, close } = await open(await postgresConnector(settings, options.timeoutMs), options);
  return {
    async describe() {
      const names = ['server_version', 'fsync', 'synchronous_commit', 'shared_buffers'];
      const found = await row(`SELECT ${names.map((name) => `current_setting('${name}') AS ${name}`)}`);
      const commit = found.synchronous_commit === 'off' ? 'delayed fsync' : 'fsync on commit';
      return {
        product: 'PostgreSQL',
        version: String(found.server_version).split(' ')[0],
        settings: {
          persistence: `write-ahead log (${found.fsync === 'off' ? 'no fsync' : commit})`,
          threads: 'one per connection',
          memoryLimit: `${found.shared_buffers} (shared buffers)`,
          eviction: 'none',
        },
      };
    },
    async measureSize() {
      const table = `"${settings.table}"`;
      const { bytes } = await row(`SELECT pg_total_relation_size(to_regclass('${table}')) AS bytes`);
      if (bytes == null) return { keys: 0, dataBytes: 0 };
      return {
        keys: sumOf((await row(`SELECT count(*) AS n FROM ${table}`)).n),
        dataBytes: sumOf(bytes),
        dataIn: 'disk',
      };
    },
    close,
  };
};

const flushModes: Readonly<Record<string, string>> = {
  0: 'delayed fsync',
  1: 'fsync on commit',
  2: 'delayed fsync',
};

export const openMysqlInspector: OpenInspector = async (options) => {
  const settings = mysqlSettings.parse(options.settings);
  const { rows, row, close } = await open(await mysqlConnector(settings, options.timeoutMs), options);
  const show = async (
    what: string,
    names: readonly string[],
  ): Promise<Record<string, string | undefined>> => {
    const found = await rows(
      `SHOW GLOBAL ${what} WHERE Variable_name IN (${names.map((name) => `'${name}'`)})`,
    );
    return Object.fromEntries(found.map((one) => [String(one.Variable_name), String(one.Value)]));
  };
  return {
    async describe() {
      const names = [
        'version',
        'innodb_flush_log_at_trx_commit',
        'log_bin',
        'thread_handling',
        'innodb_buffer_pool_size',
      ];
      const { version = '', ...found } = await show('VARIABLES', names);
      const flush = flushModes[found.innodb_flush_log_at_trx_commit ?? ''];
      return {
        product: version.includes('MariaDB') ? 'MariaDB' : 'MySQL',
        version: version.split('-')[0],
        settings: {
          persistence: flush && `write-ahead log (${flush})${found.log_bin === 'ON' ? ', binary log' : ''}`,
          threads: found.thread_handling?.replace('one-thread-per-connection', 'one per connection'),
          memoryLimit: sizeText(sumOf(found.innodb_buffer_pool_size))?.concat(' (buffer pool)'),
          eviction: 'none',
        },
      };
    },
    async read() {
      // With several endpoints, the first server's counters cover only part of the traffic, so they are
      // omitted.
      if (options.endpoints.length > 1) return {};
      const status = await show('STATUS', ['Bytes_received', 'Bytes_sent']);
      return { receivedBytes: sumOf(status.Bytes_received), sentBytes: sumOf(status.Bytes_sent) };
    },
    async measureSize() {
      const database = settings.database ?? 'rkv_bench';
      const quoted = (name: string, mark: string): string => mark + name.replaceAll(mark, mark + mark) + mark;
      const table = `${quoted(database, '`')}.${quoted(settings.table, '`')}`;
      // The sizes in information_schema are stale until the table is analyzed.
      await rows(`ANALYZE TABLE ${table}`).catch(() => {});
      const { bytes } = await row(
        `SELECT data_length + index_length AS bytes FROM information_schema.tables WHERE table_schema = ${quoted(database, "'")} AND table_name = ${quoted(settings.table, "'")}`,
      );
      if (bytes == null) return { keys: 0, dataBytes: 0 };
      return {
        keys: sumOf((await row(`SELECT count(*) AS n FROM ${table}`)).n),
        dataBytes: sumOf(bytes),
        dataIn: 'disk',
      };
    },
    close,
  };
};
