// Recognizes a store that runs inside the load thread. A driver without an endpoint may still know the address of a
// server, so the load must also have had no socket open.
import { isMainThread } from 'node:worker_threads';
import type { Driver } from '../config/driver.js';
import type { RunSettings } from '../config/plan-types.js';

export function mayBeInProcess(
  { endpoints, cluster }: Pick<RunSettings, 'endpoints'> & Partial<Pick<RunSettings, 'cluster'>>,
  driver: Driver,
): boolean {
  return (
    endpoints.length === 0 &&
    cluster === undefined &&
    driver.logsIn !== true &&
    driver.openTicketed === undefined
  );
}

/** The main thread also has pipes for its standard streams. */
const socketKinds = isMainThread ? /^(TCPSocket|UDP)/ : /^(TCPSocket|UDP|Pipe)/;
/** Some clients hide their idle sockets, so one look is not enough. */
const lookEveryMs = 100;

export class SocketWatch {
  #hasSeenSocket = false;
  #timer: NodeJS.Timeout | undefined;

  start(): void {
    this.#timer = setInterval(() => this.#look(), lookEveryMs).unref();
  }

  /** Returns whether this thread had a socket open. */
  stop(): boolean {
    clearInterval(this.#timer);
    this.#look();
    return this.#hasSeenSocket;
  }

  #look(): void {
    this.#hasSeenSocket ||= process.getActiveResourcesInfo().some((kind) => socketKinds.test(kind));
  }
}
