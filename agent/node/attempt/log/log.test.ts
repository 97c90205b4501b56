import { describe, expect, test } from 'vitest'
import { splitLine } from './lines.ts'
import { milliseconds, nanoseconds, rfc3339 } from './time.ts'

describe('log timestamps', () => {
  test('parses and formats log timestamps with nanosecond precision', () => {
    expect(nanoseconds('1970-01-01T00:00:01.000000001Z')).toBe(1_000_000_001n)
    expect(nanoseconds('1970-01-01T00:00:01.5Z')).toBe(1_500_000_000n)
    expect(nanoseconds('1970-01-01T01:00:01+01:00')).toBe(1_000_000_000n)
    expect(rfc3339(1_795_443_446_853_684_380n)).toBe('2026-11-23T14:17:26.853684380Z')
    expect(milliseconds('2026-11-23T14:17:26.853684380Z')).toBe('2026-11-23T14:17:26.853Z')
  })
  test.each(['', 'yesterday', '2026-13-01T00:00:00Z'])('rejects the invalid log timestamp %j', (text) => {
    expect(() => nanoseconds(text)).toThrow('not a time')
  })
})

test('splits a long log line only at character boundaries', () => {
  expect(splitLine('aéaéaé', 3)).toEqual(['aé', 'aé', 'aé'])
  expect(splitLine('aaéa', 3)).toEqual(['aa', 'éa'])
})
