// Describes how to start a store. The built-in kinds and users' modules use the same interface.

/** One server process of a store. */
export interface StoreNodeOptions {
  /** The absolute path of the server program. */
  readonly program: string;
  /** The loopback address and the free port that the server must listen on. */
  readonly host: string;
  readonly port: number;
  /** A second free port, for a server that also listens for its peers. */
  readonly peerPort: number;
  /** An empty temporary folder, which is also the working directory. It is deleted after the run. */
  readonly folder: string;
  /** The arguments that the user wrote after the store's name. */
  readonly args: readonly string[];
  /** The most connections that the run opens. */
  readonly connections: number;
}

export interface StoreDefinition {
  /** The product's name in results. */
  readonly name: string;
  /**
   * The server program: a name to look up in PATH, a path, or a list of these. From a list, the first program
   * found is used.
   */
  readonly program: string | readonly string[];
  /** How to install the program. It completes the sentence "install it with ...". */
  readonly install?: string;
  /** A built-in driver's name, or the path of a driver module relative to this module. */
  readonly driver: string;
  /** Options that the driver needs for this store, such as the user name. */
  readonly driverOptions?: Readonly<Record<string, unknown>>;
  /** Flags that `args` sets and that the user must not repeat. */
  readonly reservedFlags?: readonly string[];
  /** If true and rkv runs as root, the programs run as the user `nobody`. */
  readonly refusesRoot?: boolean;
  /** The signal that stops the server. The default is SIGKILL, because the data is discarded anyway. */
  readonly stopSignal?: NodeJS.Signals;
  /** Returns a command that runs once before the first start, for example to create the data directory. */
  initialize?(node: StoreNodeOptions): readonly string[] | Promise<readonly string[]>;
  /** Returns the server's arguments, which should include `node.args`. The server must stay in the foreground. */
  args(node: StoreNodeOptions): readonly string[];
  /**
   * For a server that accepts connections before it is ready. rkv polls this function once the port is open,
   * and treats an exception as "not ready yet".
   */
  isReady?(node: StoreNodeOptions): boolean | Promise<boolean>;
}

/**
 * Type-checks a store definition and returns it unchanged. Make it a module's default export, and pass the
 * module's path to `--store`.
 *
 * @example
 * export default defineStore({
 *   name: 'Kvrocks',
 *   program: 'kvrocks',
 *   driver: 'redis',
 *   args: ({ host, port, folder, args }) => ['--bind', host, '--port', `${port}`, '--dir', folder, ...args],
 * });
 */
export function defineStore(definition: StoreDefinition): StoreDefinition {
  return definition;
}
