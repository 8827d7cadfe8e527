// What the reader of each file format hands to the history parser.

/** The maximum length of one event's text. */
export const eventLengthMax = 1_000_000;

export const eventFields = ['process', 'type', 'f', 'value', 'key', 'time', 'mismatch'] as const;

/** The fields of an event, as JSON values. */
export type Fields = Partial<Record<(typeof eventFields)[number], unknown>>;

export interface EventSink {
  /** `length` is that of the event's text. */
  add(event: Fields, line: number, length: number): void;
  reject(problem: string, line: number): never;
}
