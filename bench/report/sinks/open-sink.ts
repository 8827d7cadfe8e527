// Opens a live sink. Sinks are imported lazily, so that a run loads only the libraries that it uses.
import { addressText, type SinkName, type SinkSpec } from '../../config/sink-spec.js';
import type { Sink, SinkRun } from './sink.js';

const openers: Readonly<Record<SinkName, (address: string, run: SinkRun) => Promise<Sink>>> = {
  prometheus: async (address, run) =>
    (await import('./prometheus-sink.js')).PrometheusSink.open(address, run),
  otlp: async (address, run) => (await import('./otlp-sink.js')).OtlpSink.open(address, run),
  jsonl: async (address, run) => new (await import('./json-lines-sink.js')).JsonLinesSink(address, run),
};

/** Rejects when the sink cannot be opened, for example because its port is taken. */
export async function openSink(spec: SinkSpec, run: SinkRun): Promise<Sink> {
  return openers[spec.kind](addressText(spec), run);
}
