// A driver for a table of keys and values in a database that speaks SQL, and for any statements of the user. What one database
// has of its own is a `SqlStore`: how it is reached, its texts, and its protocol.
import type { Socket } from 'node:net';
import { type Driver, type DriverOptions, defineDriver } from '../bench/driver.js';
import { scanLength } from './key-value.js';
import { scanLengths } from './sql/scan-lengths.js';
import { openSqlSession, type SqlProtocol, type SqlReplies } from './sql/session.js';
import { type SqlStatement, type SqlTemplate, statementsOf } from './sql/statement.js';
import { type TableClient, type TableQueries, tableMaintenance, withDeadline } from './table-maintenance.js';
import type { WireConnection } from './wire/connection.js';

export type SqlEndpoint = DriverOptions['endpoints'][number];

/** One database, with the settings of a run. What fails here rejects with an error of one sentence. */
export interface SqlStore {
  /** A connection that is logged in, and from which nobody else reads. */
  dial(endpoint: SqlEndpoint): Promise<Socket>;
  openTable(endpoint: SqlEndpoint): Promise<TableClient>;
  /** Creates the table, unless it is there. */
  createTable(endpoint: SqlEndpoint): Promise<void>;
  /** The driver's own operations; a `scan` reads as many rows as the slot `lengthSlot` says. */
  statements(lengthSlot: number): Readonly<Record<string, SqlTemplate>>;
  readonly queries: TableQueries;
  protocol(connection: WireConnection, statements: readonly SqlStatement[], replies: SqlReplies): SqlProtocol;
}

interface TableDriver extends Pick<Driver, 'name' | 'description' | 'defaultEndpoint'> {
  store(options: DriverOptions): Promise<SqlStore>;
}

export function tableDriver({ store: open, ...driver }: TableDriver): Driver {
  return defineDriver({
    ...driver,
    operations: ['get', 'put', 'delete', 'get_own_puts', 'scan'],
    logsIn: true,
    takesCommands: 'sql',
    async openMaintenance(options) {
      const store = await open(options);
      const endpoints = [...new Set(options.endpoints)];
      return tableMaintenance(
        () => Promise.all(endpoints.map(store.openTable)),
        store.queries,
        options.timeoutMs,
      );
    },
    async openTicketed(context) {
      const { endpoints, timeoutMs } = context.options;
      const store = await open(context.options);
      const lengths = scanLengths(context, scanLength);
      const slots = [...(context.slots ?? [context.keys, context.values]), lengths.slots];
      const planned = statementsOf(context, {
        own: store.statements(slots.length - 1),
        slots,
        place: store.queries.parameter,
      });
      // Statements of the user need no table of ours, and neither does an operation that only has steps.
      const isNeeded = planned.operations.some(
        (operation, index) => operation !== undefined && context.operations[index]!.commands === undefined,
      );
      if (isNeeded)
        for (const endpoint of new Set(endpoints)) await withDeadline(store.createTable(endpoint), timeoutMs);
      // Worker i has endpoint i modulo their number, as in basho_bench.
      const endpointOf = (ticket: number): SqlEndpoint => endpoints[ticket % endpoints.length]!;
      return openSqlSession({
        driver: driver.name,
        context,
        endpointOf,
        statements: planned,
        dial: (ticket) => store.dial(endpointOf(ticket)),
        protocol: (connection, replies) => store.protocol(connection, planned.statements, replies),
        prepare: lengths.prepare,
      });
    },
  });
}
