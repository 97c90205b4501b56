// The visible period of the timeline. All times are Unix seconds.
import { eventsKeptDays } from '../../../contract/api/events.ts'
import { maxTimelineDays } from '../../../contract/cluster/timeline.ts'

export interface View {
  readonly from: number
  readonly to: number
}

const hour = 3600
const day = 24 * hour
/** The part of a view that lies before now, while it follows the clock. */
const pastPart = 0.8
export const presets = {
  hours: (6 * hour) / pastPart,
  day: day / pastPart,
  week: (7 * day) / pastPart,
  month: (31 * day) / pastPart,
}

export const spanOf = ({ from, to }: View): number => to - from
const clamp = (value: number, min: number, max: number) => Math.round(Math.min(max, Math.max(min, value)))
const validSpan = (span: number) => clamp(span, 120, maxTimelineDays * day)

/** Returns the span of a day, or of the life of a younger cluster, whose first jobs would be too thin to read. */
export const defaultSpan = (createdAt: string | undefined, now: number): number =>
  validSpan(Math.min(day, createdAt ? now - Date.parse(createdAt) / 1000 : day) / pastPart)

/** Returns the nearest view that the API accepts. Without `from`, the view follows the clock. */
export function viewOf(span: number, from: number | undefined, now: number): View {
  const reach = (eventsKeptDays - 1) * day
  const start = clamp(from ?? now - validSpan(span) * pastPart, now - reach, now + reach)
  return { from: start, to: start + validSpan(span) }
}

/** Moves a view by a part of its width. */
export const panned = (view: View, part: number): View => ({
  from: view.from + part * spanOf(view),
  to: view.to + part * spanOf(view),
})

/** Multiplies the span of a view. The time `around` stays in its place. */
export function zoomed(view: View, factor: number, around: number): View {
  const span = validSpan(spanOf(view) * factor)
  const from = around - ((around - view.from) / spanOf(view)) * span
  return { from, to: from + span }
}

/** Returns the CSS position of a time. */
export const offset = (view: View, time: number): string => `${((time - view.from) / spanOf(view)) * 100}%`

/** Returns the CSS that places a period, cut off at the edges of the view. */
export function placed(view: View, start: number, end: number): string {
  const from = Math.max(start, view.from)
  return `left:${offset(view, from)};width:${(Math.max(0, Math.min(end, view.to) - from) / spanOf(view)) * 100}%`
}

const tickMinutes = [1, 2, 5, 15, 30, 60, 120, 180, 360, 720, 1440, 2880, 5760, 10_080]

/** Returns about `count` round local times. Each one is checked, because a day can have 23 or 25 hours. */
export function ticksOf(view: View, count: number): { at: number; isDay: boolean }[] {
  const step = tickMinutes.find((minutes) => minutes * 60 * count >= spanOf(view)) ?? 20_160
  // Every time zone differs from UTC by a multiple of 15 minutes.
  const stride = Math.min(step, 15) * 60
  const ticks = []
  for (let at = Math.ceil(view.from / stride) * stride; at < view.to; at += stride) {
    const local = at / 60 - new Date(at * 1000).getTimezoneOffset()
    if (local % step === 0) ticks.push({ at, isDay: local % 1440 === 0 })
  }
  return ticks
}
