// Decodes the images, audio, texts and histograms of a tensorflow.Event. PyTorch and tensorboardX write the fields of
// summary.proto for the most part. TensorFlow 2 writes tensors, whose layouts are in tensorboard/plugins/*/summary_v2.py.
import { longestText } from '../../../../contract/tracking/media.ts'
import type { InlineEntry, InlineMedia } from '../../../tracking/media.ts'
import { fieldsOf, integerOf, messageOf } from '../../host/protobuf.ts'
import { histogramOf, histogramOfTensor } from './histograms.ts'
import { longestTag, momentOf, mostTags, pluginOf } from './scalars.ts'

const mostFiles = 128
const signatures = {
  png: /^.PNG/s,
  jpg: /^\xff\xd8/,
  gif: /^GIF8/,
  webp: /^RIFF.{4}WEBP/s,
  bmp: /^BM/,
  svg: /^<(\?xml|svg)/,
}

/**
 * Yields the media in one record, and undefined for each other value.
 * A tensor may name its plugin only once, so `plugins` remembers that of each tag. Throws RangeError if the record is malformed.
 */
export function* mediaOf(record: Buffer, plugins: Map<string, string>): Generator<InlineEntry | undefined> {
  const event = messageOf(record)
  const moment = momentOf(event)
  for (const [number, bytes] of fieldsOf(event.get(5))) {
    const fields = number === 1 ? messageOf(bytes) : undefined
    const tag = fields?.get(1)?.toString('utf8', 0, longestTag)
    if (!moment || !fields || !tag) {
      yield undefined
      continue
    }
    const plugin = pluginOf(fields)
    if (plugin && plugin !== 'scalars' && plugins.size < mostTags) plugins.set(tag, plugin)
    const media = fields.has(8) ? fromTensor(plugin ?? plugins.get(tag), fields.get(8)) : fromFields(fields)
    // PyTorch and tensorboardX add this suffix to the user's tag.
    yield media && { key: tag.replace(/(?<=.)\/text_summary$/, ''), ...moment, media }
  }
}

function fromFields(fields: ReadonlyMap<number, Buffer>): InlineMedia | undefined {
  const content = (number: number) => messageOf(fields.get(number)).get(4) ?? Buffer.alloc(0)
  if (fields.has(4)) return images([content(4)])
  if (fields.has(6)) return audio([content(6)])
  return fields.has(5) ? histogramOf(fields.get(5)) : undefined
}

function fromTensor(plugin: string | undefined, tensor: Buffer | undefined): InlineMedia | undefined {
  const repeated = (bytes: Buffer | undefined, field: number) =>
    fieldsOf(bytes).flatMap(([number, one]) => (number === field ? [one] : []))
  const strings = () => [...repeated(tensor, 8).take(10_000)]
  if (plugin === 'histograms') return histogramOfTensor(tensor)
  // The images follow their width and height.
  if (plugin === 'images') return images(strings().slice(2))
  if (plugin === 'audio') return audio(strings())
  if (plugin !== 'text') return undefined
  const [, columns] = repeated(messageOf(tensor).get(2), 2).take(2)
  const width = integerOf(messageOf(columns).get(1)) || 1
  const text = strings()
    .map((cell, at) => `${at ? (at % width ? ' | ' : '\n') : ''}${cell.toString()}`)
    .join('')
  return text.length <= longestText
    ? { type: 'text', text }
    : { type: 'file', files: [{ bytes: Buffer.from(text), extension: 'txt' }] }
}

function images(all: readonly Buffer[]): InlineMedia | undefined {
  const files = all.slice(0, mostFiles).map((bytes) => {
    const start = bytes.toString('latin1', 0, 12)
    const extension = Object.entries(signatures).find(([, pattern]) => pattern.test(start))?.[0]
    if (!extension) throw new RangeError('an image has an unknown format')
    return { bytes, extension }
  })
  return files.length ? { type: 'image', files } : undefined
}

/** Each clip is followed by its label. */
function audio(all: readonly Buffer[]): InlineMedia | undefined {
  const files = all.slice(0, 2 * mostFiles).flatMap((bytes, at) => {
    if (at % 2) return []
    if (bytes.toString('latin1', 0, 4) !== 'RIFF') throw new RangeError('a clip is not a WAV file')
    const caption = all[at + 1]?.toString('utf8', 0, 2000)
    return [{ bytes, extension: 'wav', ...(caption && { caption }) }]
  })
  return files.length ? { type: 'audio', files } : undefined
}
