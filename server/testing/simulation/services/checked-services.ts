/**
 * The two services of a simulated run. Both keep a list of call IDs for each key, so that a lost or repeated
 * call can be named. They also check how rkv treats their vnodes (I70).
 */
import { checkedService, defineService } from '../../../extensions/service-definition.js';
import type { Service, ServiceVnode } from '../../../services/service.js';

interface State<Value> {
  readonly values: Map<string, Value>;
  hasStopped: boolean;
}

/** The IDs that each vnode has added. */
type Lists = Record<string, string[]>;

const listText = (ids: readonly string[] = []) => `[${ids.join(',')}]`;

/** `broken` is called if a vnode is misused. */
export function checkedServices(replicas: number, broken: (message: string) => void): Service[] {
  const ids = new Set<string>();
  const lifecycle = <Value>() => ({
    init({ id }: ServiceVnode): State<Value> {
      if (ids.has(id)) broken(`the vnode ID ${id} was used twice`);
      ids.add(id);
      return { values: new Map(), hasStopped: false };
    },
    stop(state: State<Value>, { id }: ServiceVnode, reason: string) {
      if (state.hasStopped) broken(`vnode ${id} was stopped twice`);
      if (reason === 'handed-off' && state.values.size > 0)
        broken(`vnode ${id} was handed off, but still has keys`);
      state.hasStopped = true;
    },
  });
  const valuesOf = <Value>({ values, hasStopped }: State<Value>) => {
    if (hasStopped) broken('a vnode was used after it had stopped');
    return values;
  };
  const services = [replicated(replicas, lifecycle(), valuesOf), single(lifecycle(), valuesOf)];
  return services.map((service) => checkedService(service, 'the simulation'));
}

interface Lifecycle<Value> {
  init(vnode: ServiceVnode): State<Value>;
  stop(state: State<Value>, vnode: ServiceVnode, reason: string): void;
}

type ValuesOf = <Value>(state: State<Value>) => Map<string, Value>;

/** Lists `key=length` for each key. */
function sizesQuery<Value>(valuesOf: ValuesOf, idsOf: (value: Value) => string[]) {
  return {
    run: (state: State<Value>, _: Buffer[], covers: (key: string) => boolean) =>
      [...valuesOf(state)].flatMap(([key, value]) => (covers(key) ? `${key}=${idsOf(value).length}` : [])),
    combine: (parts: string[][]) => listText(parts.flat()),
  };
}

/** Like the counter that `rkv new service` writes. */
function replicated(replicas: number, lifecycle: Lifecycle<Lists>, valuesOf: ValuesOf): unknown {
  const idsOf = (lists: Lists = {}) => Object.values(lists).flat();
  return defineService({
    name: 'many',
    replicas,
    ...lifecycle,
    commands: {
      add(state, key, [id], vnode) {
        const lists = valuesOf(state).get(key) ?? {};
        lists[vnode.id] = [...(lists[vnode.id] ?? []), String(id)];
        state.values.set(key, lists);
        return idsOf(lists).length;
      },
      get: { isReadOnly: true, run: (state, key) => listText(idsOf(valuesOf(state).get(key))) },
    },
    queries: { sizes: sizesQuery<Lists>(valuesOf, idsOf) },
    handoff: {
      keys: (state) => valuesOf(state).keys(),
      encode: (state, key) =>
        valuesOf(state).has(key)
          ? Buffer.from(JSON.stringify(Object.entries(state.values.get(key)!).sort()))
          : undefined,
      merge(state, key, data) {
        const lists = valuesOf(state).get(key) ?? {};
        for (const [vnode, ids] of JSON.parse(String(data)) as [string, string[]][])
          if (ids.length > (lists[vnode]?.length ?? 0)) lists[vnode] = ids;
        state.values.set(key, lists);
      },
      drop: (state, key) => valuesOf(state).delete(key),
    },
  });
}

/** Its `merge` appends, so any move that is not exact shows as a repeated or resurrected ID. */
function single(lifecycle: Lifecycle<string[]>, valuesOf: ValuesOf): unknown {
  const append = (state: State<string[]>, key: string, ids: string[]) =>
    valuesOf(state)
      .set(key, [...(state.values.get(key) ?? []), ...ids])
      .get(key)!.length;
  return defineService({
    name: 'one',
    ...lifecycle,
    commands: {
      add: (state, key, [id]) => append(state, key, [String(id)]),
      get: { isReadOnly: true, run: (state, key) => listText(valuesOf(state).get(key)) },
      take(state, key, _, vnode) {
        const ids = valuesOf(state).get(key);
        if (ids?.length === 1) state.values.delete(key);
        return ids?.shift() ?? vnode.waitForChange(60);
      },
    },
    queries: { sizes: sizesQuery<string[]>(valuesOf, (ids) => ids) },
    handoff: {
      keys: (state) => valuesOf(state).keys(),
      encode: (state, key) => valuesOf(state).get(key)?.join(','),
      merge: (state, key, data) => append(state, key, data.split(',')),
      drop: (state, key) => valuesOf(state).delete(key),
    },
  });
}
