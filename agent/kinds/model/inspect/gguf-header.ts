// Reads the header of a GGUF file: https://github.com/ggml-org/ggml/blob/master/docs/gguf.md
import { setImmediate } from 'node:timers/promises'
import type { ModelFiles } from './files.ts'
import { maxLayers } from './profile.ts'

const maxEntries = 4096
/** Other work on the thread gets a turn after this many bytes, which take about a millisecond. */
const turnBytes = 128 * 1024
const stringType = 8
const arrayType = 9
/** The size of each type of number, by its code. */
const widths = [1, 1, 2, 2, 4, 4, 4, 1, undefined, undefined, 8, 8, 8]

export interface GgufHeader {
  /** An array of strings is replaced by its length, and a long array of numbers by undefined. */
  readonly values: Map<string, string | number | number[] | undefined>
  /** The size of each tensor in bytes, by name. Empty unless all could be read. */
  readonly tensors: Map<string, number>
  /** The dimensions of the same tensors, innermost first. */
  readonly shapes: Map<string, readonly number[]>
  /** Whether all values could be read. */
  isComplete: boolean
}

/** Its methods throw RangeError at the end of the data. */
class Cursor {
  readonly #data: Buffer
  #at = 0
  #turnEnd = turnBytes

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

  async value(type: number): Promise<string | number | number[] | undefined> {
    if (type === stringType) return this.text()
    if (type !== arrayType) return this.integer(widths[type] ?? Infinity)
    const itemType = this.integer(4)
    const count = this.integer(8)
    const width = widths[itemType] ?? Infinity
    if (itemType !== stringType && count > maxLayers) return void this.skip(count * width)
    const numbers: number[] = []
    for (let at = 0; at < count; at++) {
      if (itemType === stringType) this.skip(this.integer(8))
      else numbers.push(this.integer(width))
      if (this.#at > this.#turnEnd) this.#turnEnd = await setImmediate(this.#at + turnBytes)
    }
    return itemType === stringType ? count : numbers
  }
}

/** Returns the metadata and the tensors, as far as they are in the first `maxBytes` of a file. */
export async function readHeader(files: ModelFiles, file: string, maxBytes: number): Promise<GgufHeader> {
  const header: GgufHeader = { values: new Map(), tensors: new Map(), shapes: new Map(), isComplete: false }
  const cursor = new Cursor(await files.read(file, maxBytes))
  try {
    cursor.skip(8)
    const tensors = cursor.integer(8)
    const values = cursor.integer(8)
    if (values > maxEntries) return header
    for (let at = 0; at < values; at++)
      header.values.set(cursor.text(), await cursor.value(cursor.integer(4)))
    header.isComplete = true
    if (tensors > maxEntries) return header
    const starts = Array.from({ length: tensors }, () => {
      const name = cursor.text()
      const rank = cursor.integer(4)
      if (rank > 4) throw new RangeError('A tensor has too many dimensions.')
      const shape = Array.from({ length: rank }, () => cursor.integer(8))
      cursor.skip(4)
      return { name, shape, offset: cursor.integer(8) }
    })
    // A tensor ends where the next one starts, whatever its type of quantization.
    let end = (files.sizes.get(file) ?? 0) - cursor.skip(0)
    for (const { name, shape, offset } of starts.reverse()) {
      header.shapes.set(name, shape)
      header.tensors.set(name, Math.max(0, end - offset))
      end = Math.min(end, offset)
    }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
  }
  return header
}
