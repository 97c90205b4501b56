let collator: Intl.Collator | undefined

/**
 * Compares strings in natural order (host-2 before host-10). The collator is shared and created lazily,
 * because creating one is slow.
 */
export const inOrder = (a: string, b: string): number =>
  (collator ??= new Intl.Collator('en', { numeric: true })).compare(a, b)

/** Compares host names in natural order, without the cost of creating a collator. */
export function hostsInOrder(a: string, b: string): number {
  const first = keyOf(a)
  const second = keyOf(b)
  return first < second ? -1 : first > second ? 1 : a < b ? -1 : Number(a > b)
}

const keyOf = (name: string) => name.toLowerCase().replaceAll(/\d+/g, (digits) => digits.padStart(20, '0'))
