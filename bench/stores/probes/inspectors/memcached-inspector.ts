// Inspects every server of a memcached pool with `stats`.
import { memcachedDriver } from '../../../../drivers/memcached/memcached.js';
import { openCommandAsker } from './command-asker.js';
import { inspectAll, microseconds, type OpenInspector, sizeText, sumOf } from './store-inspector.js';

export const openMemcachedInspector: OpenInspector = (options) =>
  inspectAll(options.endpoints, async (endpoint) => {
    const only = { ...options, endpoints: [endpoint] };
    const { ask, close } = await openCommandAsker(memcachedDriver.openTicketed!, only, [
      'stats',
      'stats settings',
    ]);
    // The bytes that the inspector's earlier `stats` commands transferred. They are subtracted from the
    // server's counters, because they would exceed the traffic of a light load.
    const own = { receivedBytes: 0, sentBytes: 0 };
    return {
      async describe() {
        const stats = parseStats(await ask('stats'));
        if (!stats.has('version')) throw new Error('the reply to stats has no version');
        const config = parseStats(await ask('stats settings').catch(() => []));
        const evictions = config.get('evictions');
        const settings = {
          persistence: 'none',
          threads: stats.get('threads'),
          memoryLimit: sizeText(sumOf(stats.get('limit_maxbytes'))),
          eviction: evictions && (evictions === 'on' ? 'lru' : 'none'),
        };
        return { product: 'memcached', version: stats.get('version'), settings };
      },
      async read() {
        const lines = await ask('stats');
        const stats = parseStats(lines);
        own.receivedBytes += 'stats\r\n'.length;
        const sentBytes = sumOf(stats.get('bytes_written'), -own.sentBytes);
        own.sentBytes += [...lines, 'END'].reduce((sum, line) => sum + line.trimEnd().length + 2, 0);
        return {
          instance: stats.get('pid'),
          cpuUs: microseconds(sumOf(stats.get('rusage_user'), stats.get('rusage_system'))),
          receivedBytes: sumOf(stats.get('bytes_read'), -own.receivedBytes),
          sentBytes,
          evictions: sumOf(stats.get('evictions')),
          keys: sumOf(stats.get('curr_items')),
          dataBytes: sumOf(stats.get('bytes')),
        };
      },
      close,
    };
  });

function parseStats(lines: readonly string[]): ReadonlyMap<string, string> {
  const stats = lines.join('\n').matchAll(/^STAT (\S+) (.*)$/gm);
  return new Map([...stats].map(([, name, value]) => [name!, value!]));
}
