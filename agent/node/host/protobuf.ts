// Reads and writes the wire format of Protocol Buffers (https://protobuf.dev/programming-guides/encoding/).

/** A field can take two bytes, so a large message could otherwise block the main thread for seconds. */
const mostFields = 20_000

/** Returns the bytes of each field by number. Of a repeated field, only the last is included. Throws RangeError. */
export const messageOf = (bytes: Buffer | undefined): Map<number, Buffer> => new Map(fieldsOf(bytes))

/** Yields the number and the bytes of each field. Throws RangeError. */
export function* fieldsOf(bytes: Buffer | undefined): Generator<[number, Buffer]> {
  for (let at = 0, count = 1; bytes && at < bytes.length; count++) {
    if (count > mostFields) throw new RangeError(`a message has more than ${mostFields} fields`)
    const tag = integerOf(bytes, at)
    const type = tag & 7
    at = varintEnd(bytes, at)
    const start = type === 2 ? varintEnd(bytes, at) : at
    if (type === 0) at = varintEnd(bytes, at)
    else if (type === 2) at = start + integerOf(bytes, at)
    else if (type === 1 || type === 5) at += type === 1 ? 8 : 4
    else throw new RangeError(`unknown wire type ${type}`)
    if (at < start || at > bytes.length) throw new RangeError('a field exceeds its message')
    yield [tag >>> 3, bytes.subarray(start, at)]
  }
}

function varintEnd(bytes: Buffer, start: number): number {
  for (let at = start; at < start + 10; at++) if (bytes.readUInt8(at) < 0x80) return at + 1
  throw new RangeError('a varint has more than 10 bytes')
}

/** Returns the varint at `start`, or 0 for an absent field. Throws RangeError. */
export function integerOf(bytes: Buffer | undefined, start = 0): number {
  if (!bytes) return 0
  if (bytes.readUInt8(start) < 0x80) return bytes.readUInt8(start)
  let value = 0n
  for (let at = varintEnd(bytes, start) - 1; at >= start; at--)
    value = (value << 7n) | BigInt(bytes.readUInt8(at) & 0x7f)
  return Number(BigInt.asIntN(64, value))
}

/** Returns a message whose fields 1, 2, … are these strings. Each must be shorter than 128 bytes. */
export function stringsMessage(...strings: string[]): Buffer {
  const fields = strings.map((text, at) => [
    ((at + 1) << 3) | 2,
    Buffer.byteLength(text),
    ...Buffer.from(text),
  ])
  return Buffer.from(fields.flat())
}
