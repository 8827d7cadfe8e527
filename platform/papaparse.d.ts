// Types of the part of Papa Parse that csv.ts uses: the package comes without any.

declare module 'papaparse' {
  interface Row {
    data: string[];
    errors: readonly { code: string }[];
    /** `cursor` is the place in the text behind the row. */
    meta: { cursor: number };
  }

  /** Calls `step` for each row before it returns; what that throws is thrown here. */
  function parse(text: string, options: { delimiter: string; newline: string; step(row: Row): void }): void;

  const papa: { parse: typeof parse };
  export default papa;
}
