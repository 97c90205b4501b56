// Reads the header of a GGUF file: https://github.com/ggml-org/ggml/blob/master/docs/gguf.md
import { ggufShard } from '../../../../contract/hub/selection.ts'
import type { ModelFiles } from './files.ts'
import { firstCount, type ModelProfile } from './profile.ts'

/** The vocabulary is in the header. One with 200,000 tokens takes about 13 MB. */
const mostHeaderBytes = 16 * 1024 ** 2
const mostEntries = 4096
const [stringType, arrayType] = [8, 9]
/** The size of each type of number, by its code. */
const widths = [1, 1, 2, 2, 4, 4, 4, 1, undefined, undefined, 8, 8, 8]
const rankPooling = 4

/** Its methods throw RangeError at the end of the data. */
class Cursor {
  readonly #data: Buffer
  #at = 0

  constructor(data: Buffer) {
    this.#data = data
  }

  /** Returns the position before the step. */
  skip(bytes: number): number {
    if ((this.#at += bytes) > this.#data.length) throw new RangeError('The header is incomplete.')
    return this.#at - bytes
  }

  /** Reads an unsigned integer. No value of interest needs more than 48 bits. */
  integer(bytes: number): number {
    return this.#data.readUIntLE(this.skip(bytes), Math.min(bytes, 6))
  }

  /** Returns the start of a string. */
  text(): string {
    const start = this.skip(this.integer(8))
    return this.#data.toString('latin1', start, Math.min(this.#at, start + 100))
  }

  /** A short array of numbers has one for each layer, so its mean is returned. Other arrays are skipped. */
  value(type: number): string | number | undefined {
    if (type === stringType) return this.text()
    if (type !== arrayType) return this.integer(widths[type] ?? Infinity)
    const [itemType, count] = [this.integer(4), this.integer(8)]
    const width = widths[itemType] ?? Infinity
    let sum = 0
    if (itemType === stringType) for (let at = 0; at < count; at++) this.skip(this.integer(8))
    else if (count > 512) this.skip(count * width)
    else for (let at = 0; at < count; at++) sum += this.integer(width)
    return Math.ceil(sum / count) || undefined
  }
}

/** Returns the metadata and the names of the tensors, as far as they can be read. */
function parseHeader(data: Buffer) {
  const header = { values: new Map<string, unknown>(), tensors: new Set<string>(), isComplete: false }
  const cursor = new Cursor(data)
  try {
    cursor.skip(8)
    const [tensors, values] = [cursor.integer(8), cursor.integer(8)]
    if (values > mostEntries) return header
    for (let at = 0; at < values; at++) header.values.set(cursor.text(), cursor.value(cursor.integer(4)))
    header.isComplete = true
    for (let at = 0; at < Math.min(tensors, mostEntries); at++) {
      header.tensors.add(cursor.text())
      cursor.skip(8 * cursor.integer(4) + 12)
    }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
  }
  return header
}

/** Returns undefined if the header names no architecture. llama.cpp then reports what is wrong with the file. */
export async function inspectGguf(files: ModelFiles, file: string): Promise<ModelProfile | undefined> {
  const { values, tensors, isComplete } = parseHeader(await files.read(file, mostHeaderBytes))
  const architecture = values.get('general.architecture')
  if (typeof architecture !== 'string') return undefined
  const count = (key: string) => firstCount(values.get(`${architecture}.${key}`))
  const heads = count('attention.head_count') ?? 1
  const key = count('attention.key_length') ?? (count('embedding_length') ?? 0) / heads
  const perHead = key + (count('attention.value_length') ?? key)
  const [pooling, isEncoder] = [count('pooling_type'), values.get(`${architecture}.attention.causal`) === 0]
  // A reranker that was converted from BERT has only its classifier to show for it.
  const isReranker = pooling === rankPooling || tensors.has('cls.weight') || tensors.has('cls.output.weight')
  const generation = !isComplete || values.has('tokenizer.chat_template') ? 'chat' : 'completion'
  const stem = (path: string) => path.replace(ggufShard, '-')
  return {
    file,
    task: isReranker ? 'reranking' : pooling || isEncoder ? 'embedding' : generation,
    architecture,
    bytes: files.sizes
      .entries()
      .reduce((sum, [path, size]) => sum + (stem(path) === stem(file) || /mmproj/i.test(path) ? size : 0), 0),
    context: count('context_length'),
    tokenBytes: 2 * (count('block_count') ?? 0) * (count('attention.head_count_kv') ?? heads) * perHead,
    pooling: pooling ? undefined : isEncoder ? 'mean' : 'last',
  }
}
