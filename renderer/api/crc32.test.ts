import { expect, test } from 'vitest'
import { crc32 } from './crc32.ts'

test('computes the standard check value of CRC-32 in pieces', () => {
  const bytes = new TextEncoder().encode('123456789')
  expect(crc32(bytes.subarray(4), crc32(bytes.subarray(0, 4), 0))).toBe(0xcbf43926)
})
