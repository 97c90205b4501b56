import { z } from 'zod'

/** Returns the known word within one or two typos of `word`, if any. Swapping two letters counts as one typo. */
export function nearest(word: string, known: Iterable<string>): string | undefined {
  let best: string | undefined
  let least = Infinity
  for (const one of known) {
    const most = Math.min(2, Math.floor(Math.min(word.length, one.length) / 3))
    if (Math.abs(word.length - one.length) > most) continue
    const slips = distance(word.toLowerCase(), one.toLowerCase(), most)
    if (slips > most || slips >= least) continue
    best = one
    least = slips
  }
  return best
}

/** Counts insertions, deletions, other letters and swapped neighbours. It gives up above `most`, so it takes linear time. */
function distance(a: string, b: string, most: number): number {
  if (a === b) return 0
  if (!most) return Infinity
  let at = 0
  while (a[at] === b[at]) at++
  const skip = (inA: number, inB: number) => distance(a.slice(at + inA), b.slice(at + inB), most - 1)
  const swapped = a[at] === b[at + 1] && a[at + 1] === b[at]
  return 1 + Math.min(skip(1, 0), skip(0, 1), skip(1, 1), swapped ? skip(2, 2) : Infinity)
}

/** Returns the field names that the schema allows at a path, including those of every union member. */
export function fieldsAt(schema: unknown, path: readonly PropertyKey[]): string[] {
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault || schema instanceof z.ZodNullable)
    return fieldsAt(schema.unwrap(), path)
  if (schema instanceof z.ZodPipe) return fieldsAt(schema.in, path)
  if (schema instanceof z.ZodUnion) return schema.options.flatMap((option) => fieldsAt(option, path))
  const [first, ...rest] = path
  if (schema instanceof z.ZodObject)
    return first === undefined ? Object.keys(schema.shape) : fieldsAt(schema.shape[String(first)], rest)
  if (first === undefined) return []
  if (schema instanceof z.ZodRecord) return fieldsAt(schema.valueType, rest)
  if (schema instanceof z.ZodArray) return fieldsAt(schema.element, rest)
  return []
}
