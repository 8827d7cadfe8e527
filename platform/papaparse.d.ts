// Papa Parse ships without types. These cover the part that csv.ts uses.

declare module 'papaparse' {
  interface Row {
    data: string[];
    errors: readonly { code: string }[];
    /** `cursor` is the offset just after the row. */
    meta: { cursor: number };
  }

  /** Calls `step` synchronously for each row. Exceptions from `step` propagate to the caller. */
  function parse(text: string, options: { delimiter: string; newline: string; step(row: Row): void }): void;

  const papa: { parse: typeof parse };
  export default papa;
}
