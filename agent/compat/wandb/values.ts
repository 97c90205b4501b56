// Translates what a script passes to `wandb.log` to metric points and media.
import { z } from 'zod'
import { line, ProblemError } from '../../../contract/index.ts'
import { longestText, Media } from '../../../contract/tracking/media.ts'
import { checkJsonSize, quoteNonFinite } from '../../../contract/api/untrusted-json.ts'
import { tableDirectory } from './artifact-store.ts'

export type Json = Record<string, unknown>

/** One row of `wandb.watch` on a model with 1,000 tensors has about 260,000 values. */
const mostValues = 300_000
const longestRow = 10 * 1024 ** 2
export const widestRow = 25_000
const nonFinite = new Set(['NaN', 'Infinity', '-Infinity'])

export const isObject = (value: unknown): value is Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Parses a JSON object that can have a bare NaN or Infinity. Throws ProblemError `invalid_request` or `too_large`. */
export function parseRow(text: string, reviver?: Parameters<typeof JSON.parse>[1]): Json {
  if (text.length > longestRow) throw new ProblemError('too_large', 'A row can have at most 10 MiB.')
  checkJsonSize(text, mostValues)
  try {
    const row: unknown = JSON.parse(quoteNonFinite(text), reviver)
    if (isObject(row)) return row
  } catch {
    // The parser's message would not help a user who only called `wandb.log`.
  }
  throw new ProblemError('invalid_request', 'Expected a JSON object.')
}

/**
 * Returns the values of nested objects by dotted keys, as wandb shows them. An object with `_type` is one value.
 * A key that has a dot itself takes precedence. It stops once it has more than `widestRow` keys.
 */
export function flatten(object: Json, prefix = '', into = new Map<string, unknown>()): Map<string, unknown> {
  for (const name of Object.keys(object)) {
    if (into.size > widestRow) break
    const value = object[name]
    // A key that is already too long would be repeated for each value below it.
    if (isObject(value) && !('_type' in value) && prefix.length + name.length <= 250)
      flatten(value, `${prefix}${name}.`, into)
    else if (!prefix || !into.has(prefix + name)) into.set(prefix + name, value)
  }
  return into
}

const Key = line(250).min(1)
export const isKey = (key: string): boolean => Key.safeParse(key).success

/** The client adds these to every row. */
export const isBookkeeping = (key: string): boolean =>
  /^_(step|timestamp|runtime|wandb|client_id)(\.|$)/.test(key)

export function numberOf(value: unknown): number | undefined {
  if (typeof value === 'number') return value
  if (typeof value === 'boolean' || (typeof value === 'string' && nonFinite.has(value))) return Number(value)
  return undefined
}

export const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value))

const Caption = z.unknown().transform((value) => (value == null ? undefined : textOf(value).slice(0, 2000)))
const File = z.object({ path: z.string(), caption: Caption.optional(), artifact_path: z.string().optional() })
const Histogram = z.object({
  values: z.array(z.number()),
  bins: z.array(z.number()).optional(),
  packedBins: z.object({ min: z.number(), size: z.number(), count: z.int().max(512) }).optional(),
})

/** The type of each `_type`, and for a list the field that has its files. */
const fileTypes = new Map<unknown, readonly [type: string, list?: string]>([
  ['image-file', ['image']],
  ['images/separated', ['image', 'filenames']],
  ['audio-file', ['audio']],
  ['audio', ['audio', 'audio']],
  ['video-file', ['video']],
  ['videos', ['video', 'videos']],
  ['html-file', ['html']],
  ['html', ['html', 'html']],
  ['table-file', ['table']],
  ['object3D', ['file', 'objects']],
])

/** Adds the file names that clients before 0.12.10 leave out of an image list. `step` is the client's. */
export function withFileNames(value: unknown, key: string, step: number): unknown {
  if (!isObject(value) || value._type !== 'images/separated' || value.filenames) return value
  const format = textOf(value.format ?? 'png').slice(0, 10)
  // One more than a step can have, so that a longer list is refused.
  const length = Math.min(numberOf(value.count) ?? 0, 129)
  return {
    ...value,
    filenames: Array.from({ length }, (_, at) => `media/images/${key}_${step}_${at}.${format}`),
  }
}

/** Returns the media for a value that is not a number. Throws ProblemError if it is malformed or too large. */
export function mediaOf(value: unknown, user: string): Media {
  if (!isObject(value)) {
    const text = textOf(value)
    if (text.length <= longestText) return { type: 'text', text }
    throw new ProblemError('too_large', `A text can have at most ${longestText} characters.`)
  }
  // Checking long lists item by item would block the main thread.
  if (Object.values(value).some((list) => Array.isArray(list) && list.length > 513))
    throw new ProblemError('too_large', 'A step can have at most 128 files or 512 bins for one key.')
  const media = Media.safeParse(value._type === 'histogram' ? histogramOf(value) : filesOf(value, user)).data
  if (media) return media
  throw new ProblemError('invalid_request', `Invalid or unsupported ${textOf(value._type).slice(0, 50)}.`)
}

function histogramOf(value: Json) {
  const { values: counts, bins, packedBins } = Histogram.safeParse(value).data ?? {}
  const unpacked =
    packedBins &&
    Array.from({ length: packedBins.count + 1 }, (_, at) => packedBins.min + at * packedBins.size)
  return { type: 'histogram', edges: bins ?? unpacked, counts }
}

function filesOf(value: Json, user: string) {
  const [type, list] = fileTypes.get(value._type) ?? ['file']
  const captions: unknown[] = Array.isArray(value.captions) ? value.captions : []
  const items: unknown[] = list ? [value[list]].flat() : [value]
  const files = items.map((item, at) => {
    const given = File.safeParse(isObject(item) ? item : { path: item, caption: captions[at] }).data
    const [, client, inside] = /^wandb-client-artifact:\/\/(\w+)\/(.+)/.exec(given?.artifact_path ?? '') ?? []
    return {
      // A client on Windows writes backslashes.
      path: given?.path.replaceAll('\\', '/'),
      ...(given?.caption && { caption: given.caption }),
      ...(type === 'table' && client && { rich_path: `${tableDirectory(user, client)}/${inside}` }),
    }
  })
  return { type, files }
}
