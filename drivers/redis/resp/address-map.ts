// Translates the addresses that a Redis Cluster or a Sentinel announces into addresses that are reachable from
// this machine, such as the published ports of containers.
import * as z from 'zod';
import type { Endpoint } from '../../key-value.js';
import { placeOf } from '../../wire/connect-errors.js';
import type { ServerAccess } from './ask-server.js';

/** The keys are announced addresses, as `keyOf` formats them. */
export type AddressMap = ReadonlyMap<string, Endpoint>;

/** How to connect to servers that announce each other's addresses. */
export interface GroupAccess extends ServerAccess {
  readonly addressMap?: AddressMap | undefined;
}

/** The driver option `addressMap`, such as `{ '172.18.0.2:6379': '127.0.0.1:7001' }`. */
export const addressMapSetting = z.record(z.string(), z.string()).transform((given, context): AddressMap => {
  const map = new Map<string, Endpoint>();
  for (const pair of Object.entries(given)) {
    const [from, to] = pair.map((text) => {
      const endpoint = endpointOf(text);
      if (endpoint === undefined)
        context.addIssue(`"${text}" is not HOST:PORT, such as 172.18.0.2:6379 or [::1]:6379`);
      return endpoint;
    });
    if (from !== undefined && to !== undefined) map.set(keyOf(from), to);
  }
  return map;
});

/** Returns the address to connect to. An address that is not in the map is used as announced. */
export function mappedAddress(announced: Endpoint, map: AddressMap | undefined): Endpoint {
  return map?.get(keyOf(announced)) ?? announced;
}

function keyOf(endpoint: Endpoint): string {
  return placeOf(endpoint).toLowerCase();
}

function endpointOf(text: string): Endpoint | undefined {
  const [, ipv6, name, digits] = /^(?:\[([\da-f:.]+)\]|([^:\s/@]+)):(\d{1,5})$/i.exec(text) ?? [];
  const [host, port] = [ipv6 ?? name, Number(digits)];
  return host !== undefined && port >= 1 && port <= 65_535 ? { host, port } : undefined;
}
