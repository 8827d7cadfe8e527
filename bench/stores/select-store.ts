// Decides which configuration layer names the store. A store and an endpoint answer the same question, so the
// highest layer with either one wins.
import type { PlannedStore } from '../config/plan-store.js';
import { ConfigurationError } from '../configuration-error.js';
import type { BenchConfigInput } from '../schema.js';
import { findStore } from './find-store.js';

type Layer = BenchConfigInput | undefined;

interface Selection {
  store: PlannedStore | undefined;
  /** The layers, with `store` replaced by the settings that it implies. */
  layers: Layer[];
}

/** `given` is ordered by rising priority. Rejects with a ConfigurationError. */
export async function selectStore(given: readonly Layer[]): Promise<Selection> {
  const at = given.findLastIndex((layer) => specsOf(layer).length > 0 || hasEndpoint(layer));
  const [spec, ...others] = specsOf(given[at]);
  // The schema reports a value of the wrong type.
  if (typeof spec !== 'string') return { store: undefined, layers: [...given] };
  const refuse = (message: string) => new ConfigurationError([{ path: 'store', message }]);
  if (others.length > 0)
    throw refuse(
      `names ${others.length + 1} stores, but this command takes one; compare them with rkv bench sweep`,
    );
  if (hasEndpoint(given[at])) throw refuse('cannot be combined with an endpoint; use only one of them');
  const pin = given.findLast((layer) => layer?.pin !== undefined)?.pin !== false;
  const { store, layer, driverOptions } = await findStore(spec, pin);
  const layers = given.map((one, index) => {
    const kept = without(one, ['store']);
    // The driver options and credentials of a lower layer belong to the store that this one replaces.
    return index < at && namesOtherStore(one, layer) ? without(kept, addressKeys) : kept;
  });
  layers.splice(at, 0, layer);
  if (driverOptions !== undefined) {
    const configured = layers.findLast((one) => one?.driverOptions !== undefined)?.driverOptions;
    layers.push({ driverOptions: { ...driverOptions, ...configured } });
  }
  return { store, layers };
}

const addressKeys = [
  ...['endpoint', 'endpoints', 'driverOptions', 'login', 'user', 'passwordFile'],
  ...['tls', 'tlsCa', 'tlsCert', 'tlsKey', 'tlsServerName'],
];

function namesOtherStore(lower: Layer, { driver }: BenchConfigInput): boolean {
  // A URL replaces only what it states, as it does with --endpoint.
  if (driver === undefined) return false;
  return hasEndpoint(lower) || (lower?.driver ?? driver) !== driver;
}

function specsOf(layer: Layer): unknown[] {
  return [layer?.store ?? []].flat();
}

function hasEndpoint(layer: Layer): boolean {
  return [layer?.endpoints ?? layer?.endpoint ?? []].flat().length > 0;
}

function without(layer: Layer, keys: readonly string[]): Layer {
  return layer && Object.fromEntries(Object.entries(layer).filter(([key]) => !keys.includes(key)));
}
