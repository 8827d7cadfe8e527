// The driver interface has no TTLs, so a put that expires is sent as a command of the store's protocol.
import { ShapeWord, type Trace } from './trace.js';
import { TraceCommandsBuilder } from './trace-commands.js';

/** memcached reads a larger expiry as a Unix time, which would expire the item at once. */
const memcachedTtlSecondsMax = 30 * 24 * 3600;

const { key, value, argument } = ShapeWord;

const protocols = {
  redis: { words: ['SET', key, value, 'PX', argument], ttl: (ttlMs: number) => Math.ceil(ttlMs) },
  memcached: {
    words: ['set', key, '0', argument, value],
    ttl: (ttlMs: number) => Math.min(memcachedTtlSecondsMax, Math.ceil(ttlMs / 1000)),
  },
} as const;

/** Returns the trace with a command for each put that has a TTL. */
export function withExpiryCommands(trace: Trace, protocol: keyof typeof protocols): Trace {
  const { words, ttl } = protocols[protocol];
  const commands = new TraceCommandsBuilder(trace.count);
  trace.ttlMs?.forEach((ttlMs, entry) => {
    if (ttlMs > 0)
      commands.add(entry, { operation: trace.operation[entry]!, words }, [Buffer.from(String(ttl(ttlMs)))]);
  });
  return { ...trace, commands: commands.build() };
}
