// Writes git's binary files, as gitformat-pack(5) and gitformat-index(5) describe them.
import { createHash } from 'node:crypto'
import { crc32, deflateSync } from 'node:zlib'

/** A tracked file. `path` has one character per byte (Latin-1), so that it sorts as in git. */
export interface TrackedFile {
  readonly path: string
  /** Octal, such as 100644. */
  readonly mode: string
  readonly id: string
  /** Lets git see that the file is unchanged without reading it. */
  readonly stat?: { readonly bytes: number; readonly mtimeSeconds: number }
}

const typeCodes = { commit: 1, tree: 2, blob: 3, tag: 4 } as const
const hex = (id: string) => Buffer.from(id, 'hex')
const latin1 = (text: string) => Buffer.from(text, 'latin1')
const byPath = (a: TrackedFile, b: TrackedFile) => (a.path < b.path ? -1 : 1)

function uint32s(values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length)
  values.forEach((value, at) => bytes.writeUInt32BE(value >>> 0, 4 * at))
  return bytes
}

/** Collects the objects of a repository in memory. Object IDs are hexadecimal. */
export class GitObjects {
  readonly #algorithm: string
  readonly #packed = new Map<string, Buffer>()

  constructor(algorithm: 'sha1' | 'sha256') {
    this.#algorithm = algorithm
  }

  /** Adds an object, and returns its ID, which is its hash unless `knownId` is given. */
  add(type: keyof typeof typeCodes, content: Buffer | string, knownId?: string): string {
    const body = typeof content === 'string' ? Buffer.from(content) : content
    const id = knownId ?? this.#digest([latin1(`${type} ${body.length}\0`), body]).toString('hex')
    const size = [(typeCodes[type] << 4) | (body.length & 15)]
    for (let rest = body.length >>> 4; rest; rest >>>= 7) size.push(rest & 127)
    const header = size.map((byte, at) => (at < size.length - 1 ? byte | 128 : byte))
    // Compression would delay the start of every task.
    this.#packed.set(id, Buffer.concat([Buffer.from(header), deflateSync(body, { level: 0 })]))
    return id
  }

  /** Adds the trees that hold these files, and returns the ID of the top one. */
  addTree(files: readonly TrackedFile[]): string {
    const groups = Map.groupBy(
      files.toSorted(byPath),
      ({ path }) => path.slice(0, path.indexOf('/') + 1) || path,
    )
    const entries = [...groups].flatMap(([name, members]) => {
      if (!name.endsWith('/'))
        return members.flatMap(({ mode, id }) => [latin1(`${mode} ${name}\0`), hex(id)])
      const id = this.addTree(members.map((one) => ({ ...one, path: one.path.slice(name.length) })))
      return [latin1(`40000 ${name.slice(0, -1)}\0`), hex(id)]
    })
    return this.add('tree', Buffer.concat(entries))
  }

  /** Returns the contents of a `.pack` file with all objects, and of its `.idx` file. */
  pack(): { pack: Buffer; idx: Buffer } {
    const objects = [...this.#packed].sort(([a], [b]) => (a < b ? -1 : 1))
    const ids = objects.map(([id]) => hex(id))
    const bodies = objects.map(([, body]) => body)
    const parts = [latin1('PACK'), uint32s([2, ids.length]), ...bodies]
    const checksum = this.#digest(parts)
    const byFirstByte = Map.groupBy(ids, (id) => id[0])
    let count = 0
    let end = 12
    const fanOut = Array.from({ length: 256 }, (_, byte) => (count += byFirstByte.get(byte)?.length ?? 0))
    const offsets = bodies.map(({ length }) => (end += length) - length)
    const crcs = bodies.map((body) => crc32(body))
    const idx = [
      latin1('\xfftOc'),
      uint32s([2, ...fanOut]),
      ...ids,
      uint32s(crcs),
      uint32s(offsets),
      checksum,
    ]
    return { pack: Buffer.concat([...parts, checksum]), idx: Buffer.concat([...idx, this.#digest(idx)]) }
  }

  /** Returns the content of `.git/index` for these files. */
  index(files: readonly TrackedFile[]): Buffer {
    const entries = files.toSorted(byPath).map(({ path, mode, id, stat }) => {
      const entry = Buffer.concat([
        uint32s([0, 0, stat?.mtimeSeconds ?? 0, 0, 0, 0, parseInt(mode, 8), 0, 0, stat?.bytes ?? 0]),
        hex(id),
        uint32s([Math.min(path.length, 0xfff)]).subarray(2),
        latin1(path),
      ])
      return Buffer.concat([entry, Buffer.alloc(8 - (entry.length % 8))])
    })
    const parts = [latin1('DIRC'), uint32s([2, files.length]), ...entries]
    return Buffer.concat([...parts, this.#digest(parts)])
  }

  #digest(parts: readonly Buffer[]): Buffer {
    return parts.reduce((hash, part) => hash.update(part), createHash(this.#algorithm)).digest()
  }
}
