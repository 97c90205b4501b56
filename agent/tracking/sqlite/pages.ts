// SQL cannot read past a damaged page, and node:sqlite lacks the recovery extension. See https://sqlite.org/fileformat2.html.
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { hasCode } from '../../store/disk.ts'

export type Value = string | number | Buffer | null

/** A row of a table with its `rowid`, or without one an entry of an index or of a WITHOUT ROWID table. */
export interface FoundRecord {
  readonly rowid: number | undefined
  readonly values: Value[]
}

const pageBytes = 4096
const indexInterior = 2
const indexLeaf = 10
const tableLeaf = 13
/** Page 2, and then one page in this many, is a pointer map. */
const mapEvery = Math.floor(pageBytes / 5) + 1

/** Yields the records that can be parsed on any page of a database file. Their values may be damaged. */
export function* recordsIn(file: string): Generator<FoundRecord> {
  const descriptor = openSync(file, 'r')
  const read = (number: number) => {
    const page = Buffer.alloc(pageBytes)
    try {
      readSync(descriptor, page, 0, pageBytes, (number - 1) * pageBytes)
    } catch (error) {
      // An unreadable sector counts as an empty page.
      if (!hasCode(error, 'EIO')) throw error
    }
    return page
  }
  try {
    for (let number = 3, { size } = fstatSync(descriptor); number <= size / pageBytes; number++) {
      const page = read(number)
      if (number % mapEvery === 2 || ![indexInterior, indexLeaf, tableLeaf].includes(page.readUInt8(0)))
        continue
      for (let cell = 0; cell < page.readUInt16BE(3); cell++)
        try {
          yield recordAt(page, cell, read)
        } catch (error) {
          if (!(error instanceof RangeError)) throw error
        }
    }
  } finally {
    closeSync(descriptor)
  }
}

/** Throws RangeError if the cell is malformed. */
function recordAt(page: Buffer, cell: number, read: (page: number) => Buffer): FoundRecord {
  const pointer = page[0] === indexInterior ? 4 : 0
  const cursor = { bytes: page, at: page.readUInt16BE(8 + pointer + 2 * cell) + pointer }
  const size = varint(cursor)
  if (size > 2 ** 26) throw new RangeError('the record is too large')
  const rowid = page[0] === tableLeaf ? varint(cursor) : undefined
  // These limits for the bytes on the page itself follow from the page size (section 1.6).
  const least = 489
  const most = rowid === undefined ? 1002 : 4061
  const local = [size, least + ((size - least) % (pageBytes - 4))].find((bytes) => bytes <= most) ?? least
  const pieces = [page.subarray(cursor.at, cursor.at + local)]
  for (let left = size - local, link = page.subarray(cursor.at + local); left > 0; left -= pageBytes - 4) {
    link = read(link.readUInt32BE(0))
    pieces.push(link.subarray(4))
  }
  return { rowid, values: valuesOf(Buffer.concat(pieces, size)) }
}

function valuesOf(bytes: Buffer): Value[] {
  const header = { bytes, at: 0 }
  const values: Value[] = []
  for (let end = varint(header), at = end; header.at < end;) {
    const type = varint(header)
    const field = bytes.subarray(at, (at += [0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0][type] ?? (type - 12) >> 1))
    if (type >= 12) values.push(type % 2 ? field.toString() : field)
    else if (type >= 8) values.push(type - 8)
    else if (type >= 6) values.push(type === 7 ? field.readDoubleBE() : Number(field.readBigInt64BE()))
    else values.push(type ? field.readIntBE(0, field.length) : null)
  }
  return values
}

function varint(cursor: { bytes: Buffer; at: number }): number {
  for (let value = 0; value < 2 ** 45;) {
    const byte = cursor.bytes.readUInt8(cursor.at++)
    value = value * 128 + (byte & 127)
    if (byte < 128) return value
  }
  throw new RangeError('the number is too large')
}
