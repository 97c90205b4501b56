// Rounds metrics for the console and the CLI, so that no number is shown as another.

type Value = number | string | null | undefined

/** More digits would show the noise of binary fractions, as in 0.1 + 0.2. */
const maxDigits = 15

const rounded = (value: number, digits: number) => Number(value.toPrecision(digits))

function text(value: number, digits: number): string {
  if (!Number.isFinite(value) || Number.isSafeInteger(value)) return String(value)
  const short = rounded(value, digits)
  if (Number.isSafeInteger(short) && digits < maxDigits) return text(value, digits + 1)
  return Math.abs(short) < 1e-4 || Math.abs(short) >= 1e15 ? short.toExponential() : String(short)
}

/**
 * Returns a function that rounds to `digits` significant digits, or to as many more as the values in `beside` need to
 * differ. Whole numbers are exact, and no fraction is shown as one.
 */
export function roundingFor(beside: Iterable<Value>, digits: number): (value: number) => string {
  const values = Array.from(beside).filter((value) => typeof value === 'number')
  const distinct = (precision: number) => new Set(values.map((value) => text(value, precision))).size
  const all = distinct(maxDigits)
  let needed = digits
  while (distinct(needed) < all) needed++
  return (value) => text(value, needed)
}
