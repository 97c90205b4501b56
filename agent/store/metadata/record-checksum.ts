import { crc32 } from 'node:zlib'

/** The state database is corrupt. `hint` says how to recover. */
export class StateDamaged extends Error {
  readonly hint =
    'Move this directory away and restart the agent. It rebuilds the state from the snapshot and the Raft log.'
}

/**
 * The placeholder value of index rows. It is not empty, because classic-level 3.0.0 leaks 32 bytes for each empty value
 * (`DisposeSliceBuffer`).
 */
export const keyOnly = Buffer.alloc(1)

/** Prefixes bytes with their CRC-32 (4 bytes, big-endian). */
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

/** Encodes a value as JSON with a CRC-32. This is a hot path, so it uses a single buffer. */
export function encode(value: unknown): Buffer {
  const text = JSON.stringify(value)
  const out = Buffer.allocUnsafe(Buffer.byteLength(text) + 4)
  out.writeUInt32BE(crc32(text), 0)
  out.write(text, 4)
  return out
}

export const decode = (key: string, value: Buffer): unknown => JSON.parse(decodeBytes(key, value).toString())

/** Without a value the key is deleted. */
export type Change = readonly [key: string, value: Buffer | undefined]

export const operationOf = ([key, value]: Change) =>
  value ? ({ type: 'put', key, value } as const) : ({ type: 'del', key } as const)
