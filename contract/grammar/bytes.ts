import { type Invalid, invalid } from '../messages/validation.ts'

/** Suffixes are binary however they are spelled: 20gb = 20G = 20Gi = 20 GiB (requirements E2). */
const suffixes: Record<string, number> = { '': 1, k: 1, m: 2, g: 3, t: 4, p: 5 }
const memoryPattern = /^(\d+(?:\.\d+)?)\s*(?:([kmgtp])(?:i?b?)|b)?$/i

/** Parses a size such as `2048M`, `20gb`, `8Gi` or `512` into bytes. */
export function parseBytes(input: string | number): number | Invalid {
  if (typeof input === 'number') return wholeBytes(input)
  const match = memoryPattern.exec(input.trim())
  if (!match) return invalid('size', { input: quote(input) })
  const suffix = match[2]?.toLowerCase() ?? ''
  return wholeBytes(Number(match[1]) * (suffix ? 1024 ** (suffixes[suffix] ?? 0) : 1))
}

/** Like `parseBytes`, but rejects sizes below 1 MiB, because a plain `8` is almost certainly a missing unit. */
export function parseSize(input: string | number): number | Invalid {
  const bytes = parseBytes(input)
  if (typeof bytes !== 'number' || bytes >= 1024 ** 2) return bytes
  const bare = /^[1-9]\d*$/.test(String(input).trim())
  return bare ? invalid('sizeUnit', { value: String(input) }) : invalid('sizeTooSmall')
}

function wholeBytes(value: number): number | Invalid {
  const bytes = Math.round(value)
  if (!Number.isSafeInteger(bytes) || bytes < 0 || bytes > 1024 ** 5)
    return { error: 'expected a size from 0 to 1 Pi' }
  return bytes
}

/** Formats bytes for display, such as `1.5 GiB`. The result is rounded. */
export function formatBytes(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']
  const power = bytes < 1 ? 0 : Math.min(Math.floor(Math.log2(bytes) / 10), units.length - 1)
  const value = bytes / 1024 ** power
  return `${power === 0 || value >= 100 ? Math.round(value) : Math.round(value * 10) / 10} ${units[power]}`
}

/** Quotes and truncates user input for an error message. */
export const quote = (value: string | number): string => JSON.stringify(String(value).slice(0, 60))
