import { expect, test } from 'vitest'
import { valueOf } from './value.ts'

test('encodes a secret file as base64 without changing its bytes', async () => {
  const bytes = Uint8Array.from({ length: 1000 }, (_, at) => at % 256)
  const { value, encoding } = await valueOf(new Blob([bytes]))
  expect(encoding).toBe('base64')
  expect([...Buffer.from(value, 'base64')]).toEqual([...bytes])
})
