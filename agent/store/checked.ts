import { crc32 } from 'node:zlib'

/** The state database cannot be trusted: what is wrong and what to do. */
export class StateDamaged extends Error {
  readonly hint =
    'Move this directory away and restart the agent. It rebuilds the state from the snapshot and the Raft log.'
}

/**
 * The value of a row of an index, which nobody reads. Not empty: classic-level 3.0.0 never frees its copy of an empty
 * value (`DisposeSliceBuffer`), which is 32 bytes for each row until the process ends.
 */
export const keyOnly = Buffer.alloc(1)

/** Value = CRC-32 (4 bytes, big-endian) of the bytes after it. */
export function encodeBytes(bytes: Uint8Array): Buffer {
  const out = Buffer.allocUnsafe(bytes.length + 4)
  out.writeUInt32BE(crc32(bytes), 0)
  out.set(bytes, 4)
  return out
}

export function decodeBytes(key: string, value: Buffer): Buffer {
  const bytes = value.subarray(4)
  if (value.length < 4 || value.readUInt32BE(0) !== crc32(bytes))
    throw new StateDamaged(`record ${key} of the state database is corrupt`)
  return bytes
}

/** Every change of every row comes by here, on every agent: one buffer, and no copy of it. */
export function encode(value: unknown): Buffer {
  const text = JSON.stringify(value)
  const out = Buffer.allocUnsafe(Buffer.byteLength(text) + 4)
  out.writeUInt32BE(crc32(text), 0)
  out.write(text, 4)
  return out
}

export const decode = (key: string, value: Buffer): unknown => JSON.parse(decodeBytes(key, value).toString())
