/** Longer lines are split into pieces of at most this many bytes. */
export const maxLineBytes = 64 * 1024

/** Splits a line into pieces of at most `max` bytes of UTF-8, never inside a character. */
export function splitLine(text: string, max = maxLineBytes): string[] {
  if (text.length * 3 <= max) return [text]
  const pieces: string[] = []
  let rest = Buffer.from(text)
  while (rest.length > max) {
    let cut = max
    while (((rest[cut] ?? 0) & 0xc0) === 0x80) cut--
    pieces.push(rest.toString('utf8', 0, cut))
    rest = rest.subarray(cut)
  }
  return [...pieces, rest.toString('utf8')]
}
