import { formatBytes } from '../../contract/grammar/bytes.ts'
import { formatDuration, formatLimit } from '../../contract/grammar/duration.ts'
import { language, locale, texts } from '../messages/language.ts'
import { roundingFor } from '../../contract/grammar/figures.ts'

/** The placeholder for an unknown value. Zero would be misleading. */
export const unknown = '–'

type Maybe = number | null | undefined

export const bytes = (value: Maybe): string => (value == null ? unknown : formatBytes(value))

export const percent = (value: Maybe): string => (value == null ? unknown : `${Math.round(value)}%`)

/** Formats a CPU count without trailing zeros: 0.5, 4, 12.3. */
export const cores = (value: Maybe): string =>
  value == null ? unknown : String(Math.round(value * (value < 10 ? 100 : 10)) / (value < 10 ? 100 : 10))

export const count = (value: number, one: string, many = `${one}s`): string =>
  `${value} ${value === 1 ? one : many}`

export const share = (part: Maybe, whole: Maybe): number | null =>
  part == null || !whole ? null : Math.min(1, Math.max(0, part / whole))

type Figure = number | string | null | undefined

/** Returns a function that formats a metric with at least four digits, and enough to differ from the values `beside` it. */
export function figuresFor(beside: Iterable<Figure>): (value: Figure) => string {
  const round = roundingFor(beside, 4)
  return (value) => (typeof value === 'number' ? round(value) : (value ?? unknown))
}

/** Formats a metric that stands alone. */
export const figure = figuresFor([])

/** Formats the time from `from` to `to`, or to `now` (ms since the epoch) if `to` is null. */
export function duration(from: string | null, to: string | null, now: number): string {
  if (from === null) return unknown
  const ms = (to === null ? now : Date.parse(to)) - Date.parse(from)
  // The page's clock and the cluster's may differ by a little.
  return timeSpan(Math.max(0, ms) / 1000)
}

const units: Record<string, string> = { d: '天', h: '小时', m: '分钟', s: '秒' }

const spoken = (span: string) =>
  language === 'zh' ? span.replaceAll(/([dhms]) ?/g, (_, unit: string) => units[unit]!) : span

/** Formats seconds with the two largest units: `1h 5m`, `1小时5分钟`. */
export const timeSpan = (seconds: number): string => spoken(formatDuration(seconds))
export const timeLimit = (seconds: number): string => spoken(formatLimit(seconds))

const ages = texts({
  now: ['just now', '刚刚'],
  ago: [(span: string) => `${span} ago`, (span) => `${span}前`],
})

/** Formats an age with its largest unit: `just now`, `3m ago`. */
export function ago(time: string, now: number): string {
  const seconds = (now - Date.parse(time)) / 1000
  if (seconds < 5) return ages.now
  return ages.ago(spoken(formatDuration(seconds).split(' ')[0]!))
}

const clock = { hour: '2-digit', minute: '2-digit' } as const
/** Formatters are created on first use and cached, because creating one is slow. */
const cache = new Map<string, Intl.DateTimeFormat>()
function formatOf(name: string, options: Intl.DateTimeFormatOptions): Intl.DateTimeFormat {
  const format = cache.get(name) ?? new Intl.DateTimeFormat(locale, options)
  cache.set(name, format)
  return format
}

/** Formats a local time. The date is added if it is not today, and the year if it is not this year. */
export function localTime(time: string, now: number): string {
  const date = new Date(time)
  const today = new Date(now)
  if (date.toDateString() === today.toDateString())
    return formatOf('today', { ...clock, second: '2-digit' }).format(date)
  const day = { ...clock, month: 'short', day: 'numeric' } as const
  if (date.getFullYear() === today.getFullYear()) return formatOf('dated', day).format(date)
  return formatOf('full', { ...day, year: 'numeric' }).format(date)
}

/** Formats a time for a chart axis: `14:05`. */
export const hourOf = (ms: number): string => formatOf('hour', clock).format(ms)
export const monthOf = (ms: number): string =>
  formatOf('month', { month: 'short', year: 'numeric' }).format(ms)
export const dayOf = (ms: number): string => formatOf('day', { month: 'short', day: 'numeric' }).format(ms)

/** `14:03:07.250`, by the browser's clock. */
export function clockTime(time: string): string {
  const at = new Date(time)
  const two = (value: number, digits = 2) => String(value).padStart(digits, '0')
  return `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}.${two(at.getMilliseconds(), 3)}`
}

/** Returns the first 12 characters of a digest. */
export const short = (digest: string): string => digest.slice(0, 12)
