// Which texts a spreadsheet shows as they are written when they stand in a CSV file without quotes.

/** What spreadsheets make a date or a truth value of. */
const mistaken = /^(?:true|false|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/ ]?\d+)$/i;

/** False for a formula, a date or another number than is written there: `42` stays, `007` and `=1+1` do not. */
export function staysText(text: string): boolean {
  const isNumber = String(Number(text)) === text && Number.isSafeInteger(Number(text));
  // The pattern of all letters takes a millisecond to compile, which the first row of a run would cost its load.
  const isWord = (/^[a-z_]/.test(text) || /^\p{L}/u.test(text)) && !mistaken.test(text);
  return text === '' || isNumber || isWord;
}
