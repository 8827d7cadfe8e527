/** The snapshots of each node's services. The simulation has no vnode folders. */
import assert from 'node:assert/strict';
import { deserialize, serialize } from 'node:v8';
import type { SavedKeys, ServiceDisk } from '../../../services/service.js';

export class SimulatedServiceDisks {
  readonly #snapshots = new Map<number, Map<string, SavedKeys[]>>();

  of(node: number, service: string): ServiceDisk {
    const snapshots = this.#snapshots.get(node) ?? new Map<string, SavedKeys[]>();
    this.#snapshots.set(node, snapshots);
    return {
      load: () => snapshots.get(service) ?? [],
      saveSnapshot: (batches) => snapshots.set(service, [...batches]),
      removeSnapshot: () => snapshots.delete(service),
      serialize,
      deserialize,
      acceptsLoss: false,
      keepFolder: () => assert.fail('simulated vnodes have no folders'),
      removeFolder: () => assert.fail('simulated vnodes have no folders'),
    };
  }

  wipe(node: number): void {
    this.#snapshots.delete(node);
  }
}
