// The parts that a report is made of.

export interface Fact {
  readonly name: string;
  readonly text: string;
  readonly isBad?: boolean;
  /** Marks the facts that a reader looks for first. */
  readonly isMain?: boolean;
}
