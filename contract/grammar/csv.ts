export type CsvValue = string | number | null | undefined

const formula = /^(?:[\t\r]|\s*[=+@-])/
const signedNumber = /^[+-](?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|inf|infinity)$/i

/**
 * Formats a field of a CSV file (RFC 4180). A missing value is empty. Text that a spreadsheet would run as a formula
 * gets a leading apostrophe (https://owasp.org/www-community/attacks/CSV_Injection), unless it is a number.
 */
function csvField(value: CsvValue): string {
  if (typeof value !== 'string') return String(value ?? '')
  const text = formula.test(value) && !signedNumber.test(value) ? `'${value}` : value
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
}

/** Formats a row of a CSV file, with its line break. */
export const csvRow = (values: readonly CsvValue[]): string => `${values.map(csvField).join()}\r\n`
