// Reads the files of Lightning's and Keras' CSVLogger. Both write one line for each step or epoch.
import type { FileHandle } from 'node:fs/promises'
import { parse } from 'csv-parse/sync'
import { parse as parseYaml } from 'yaml'
import { nameOf } from '../../../../contract/trees/path.ts'
import type { Scalar } from '../../attempt/context.ts'

export const lightningLog = 'metrics.csv'
/** Keras' own examples name the file `training.log`. */
export const mayBeCsvLog = (name: string): boolean => /\.(csv|tsv|log)$/.test(name)

const windowBytes = 64 * 1024
const special: Readonly<Record<string, number>> = { nan: NaN, inf: Infinity, '-inf': -Infinity }

/** Cells can also be empty, `NA`, text or a list. */
const numberOf = (cell: string) =>
  /^-?\d[\d.e+-]*$/.test(cell) && !Number.isNaN(+cell)
    ? +cell
    : Object.hasOwn(special, cell)
      ? special[cell]
      : undefined

export async function readWindow(file: FileHandle, offset: number, bytes = windowBytes): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(bytes), 0, bytes, offset)
  return buffer.subarray(0, bytesRead)
}

interface Header {
  readonly delimiter: string
  readonly columns: readonly string[]
  readonly stepAt: number
}

const rowsOf = (lines: Buffer, delimiter: string): string[][] =>
  parse(lines, { delimiter, relax_column_count: true, relax_quotes: true, skip_records_with_error: true })

function headerOf(name: string, line: Buffer): Header | undefined {
  const delimiter = /^epoch([,;\t])/.exec(line.toString('latin1', 0, 6))?.[1]
  const [columns = []] = rowsOf(line, delimiter ?? ',')
  const step = name === lightningLog ? columns.indexOf('step') : -1
  // In a table of data, "epoch" is often a time.
  const isKeras = delimiter && columns.some((key) => key.includes('loss'))
  return step >= 0 || isKeras
    ? { delimiter: delimiter ?? ',', columns, stepAt: Math.max(0, step) }
    : undefined
}

/** Follows one file. */
export class CsvLog {
  /** Set when the first line has shown that this is another kind of file. */
  isOther = false
  /** Set when the script has succeeded. Until then, a last line without an end may be cut. */
  isComplete = false
  readonly #name: string
  #header: Header | undefined
  #offset = 0
  /** The bytes before the offset. They differ if the file was rewritten, as Lightning does for each new column. */
  #tail: Buffer = Buffer.alloc(0)

  constructor(path: string) {
    this.#name = nameOf(path)
  }

  /** Passes the values of the next whole lines to `store`, and returns whether there were any lines. */
  async readMore(
    file: FileHandle,
    store: (values: Omit<Scalar, 'time'>[]) => Promise<void>,
  ): Promise<boolean> {
    const before = await readWindow(file, this.#offset - this.#tail.length, this.#tail.length)
    const offset = before.equals(this.#tail) ? this.#offset : 0
    const window = await readWindow(file, offset)
    const isLast = this.isComplete && window.length < windowBytes
    const lines = isLast ? window : window.subarray(0, window.lastIndexOf('\n') + 1)
    this.isOther = !lines.length && window.length === windowBytes
    if (!lines.length) return false
    const start = offset ? 0 : lines.indexOf('\n') + 1 || lines.length
    if (!offset) this.#header = headerOf(this.#name, lines.subarray(0, start))
    this.isOther = !this.#header
    if (!this.#header) return false
    let header = this.#header
    const stepName = header.columns[header.stepAt] ?? ''
    const values = rowsOf(lines.subarray(start), header.delimiter).flatMap((cells) => {
      // A script that appends can write its header again, with other columns.
      if (cells.includes(stepName)) header = { ...header, columns: cells, stepAt: cells.indexOf(stepName) }
      const { columns, stepAt } = header
      const step = numberOf(cells[stepAt] ?? '') ?? NaN
      if (!Number.isSafeInteger(step) || cells.length !== columns.length) return []
      return columns.flatMap((key, at) => {
        const value = numberOf(cells[at] ?? '')
        return at === stepAt || !key || value === undefined ? [] : { key, value, step }
      })
    })
    await store(values)
    this.#header = header
    this.#offset = offset + lines.length
    this.#tail = Buffer.from(lines.subarray(-1024))
    return true
  }
}

/** Returns up to 100 plain values of the hparams.yaml that Lightning writes beside its log. */
export function hyperparametersOf(text: Buffer): [key: string, value: string][] {
  let values: unknown
  try {
    values = parseYaml(text.toString(), { schema: 'failsafe', logLevel: 'error' })
  } catch {
    return []
  }
  return Object.entries(typeof values === 'object' ? (values ?? {}) : {})
    .flatMap(([key, value]): [string, string][] =>
      typeof value === 'string' ? [[key, value.slice(0, 6000)]] : [],
    )
    .slice(0, 100)
}
