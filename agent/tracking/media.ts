import type { Media, MediaEntry } from '../../contract/tracking/media.ts'
import type { EncodedMedia } from '../state/tracking/rows.ts'
import { batchBytes } from './spool/batches.ts'

/** Like `Media`, but with the content of its files. */
export type InlineMedia =
  | Exclude<Media, { files: unknown }>
  | { type: 'image' | 'audio' | 'file'; files: { bytes: Buffer; extension: string; caption?: string }[] }
export type InlineEntry = Omit<MediaEntry, 'media'> & { readonly media: InlineMedia }

/**
 * Returns the stored form of media: JSON, or for a histogram its edges and counts as little-endian floats. They take four
 * bytes each if that loses nothing, and otherwise eight.
 */
export function packMedia(media: Media): Buffer {
  if (media.type !== 'histogram') return Buffer.from(JSON.stringify(media))
  const numbers = [...media.edges, ...media.counts]
  const Floats = numbers.every((one) => Math.fround(one) === one) ? Float32Array : Float64Array
  return Buffer.from(Floats.from(numbers).buffer)
}

export function unpackMedia(type: Media['type'], bytes: Uint8Array): Media {
  if (type !== 'histogram') return JSON.parse(Buffer.from(bytes).toString()) as Media
  // A histogram has an odd count of numbers, so the length tells their size.
  const Floats = bytes.length % 8 ? Float32Array : Float64Array
  const numbers = [...new Floats(new Uint8Array(bytes).buffer)]
  const bins = (numbers.length - 1) / 2
  return { type, edges: numbers.slice(0, bins + 1), counts: numbers.slice(bins + 1) }
}

/** Like `groupMedia`, for entries that are not encoded yet. */
export const encodeMedia = (entries: readonly MediaEntry[]) =>
  groupMedia(
    entries
      .values()
      .map(
        ({ key, step, time, media }) =>
          [key, step, time, media.type, packMedia(media).toString('base64')] as const,
      ),
  )

/** Yields the entries in groups that each fit into one write. */
export function* groupMedia(entries: Iterable<EncodedMedia>): Generator<EncodedMedia[]> {
  let group: EncodedMedia[] = []
  let bytes: number = 0
  for (const entry of entries) {
    const [key, , , , content] = entry
    const size = content.length + Buffer.byteLength(key) + 60
    if (group.length && (bytes + size > batchBytes || group.length === 1000)) {
      yield group
      ;[group, bytes] = [[], 0]
    }
    group.push(entry)
    bytes += size
  }
  if (group.length) yield group
}
