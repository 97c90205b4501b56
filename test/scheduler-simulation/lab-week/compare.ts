import { minute } from './demand.ts'
import { Week, type WeekOptions } from './week.ts'

const weeks = 5
const cases: Omit<WeekOptions, 'seed' | 'days'>[] = [
  ...[60, 15].flatMap((idleMinutes) => [false, true].map((suspends) => ({ suspends, idleMinutes }))),
  { suspends: true, idleMinutes: 60, memoryGib: 32 },
]

function waitText(all: readonly number[]): string {
  const sorted = all.toSorted((a, b) => a - b)
  const mean = all.reduce((sum, ms) => sum + ms, 0) / all.length
  return [mean, sorted[Math.floor(0.95 * sorted.length)] ?? 0]
    .map((ms) => (ms / minute).toFixed(1))
    .join(' / ')
}

/** Returns a table that compares stopping with suspending. One week has too few preemptions, so it has the mean of five. */
export function compareSuspension(seed: number, days: number): string[][] {
  const columns = cases.map((options) => {
    const { suspends, idleMinutes, memoryGib } = options
    const runs = Array.from({ length: weeks }, (_, at) =>
      new Week({ seed: seed + at, days, ...options }).run(),
    )
    const waits = (kind: keyof Week['waits']) => waitText(runs.flatMap((run) => run.waits[kind]))
    const mean = (count: keyof Week['counts'], unit = 1) =>
      (runs.reduce((sum, run) => sum + run.counts[count], 0) / weeks / unit).toFixed(1)
    return {
      '': `${suspends ? 'suspend' : 'stop'}, ${idleMinutes} min${memoryGib ? `, ${memoryGib} GiB` : ''}`,
      'wait of a job, min: mean / p95': waits('job'),
      'wait of a returning user': waits('session'),
      'wait for the model, without loading': waits('replica'),
      'lost progress, GPU-hours': mean('lostGpuMs', 60 * minute),
      'lost sessions': mean('lostSessions'),
      'loads of the model': mean('coldModels'),
      suspensions: mean('suspensions'),
      resumes: mean('resumes'),
    }
  })
  return Object.keys(columns[0] ?? {}).map((title, at) => [
    title,
    ...columns.map((column) => Object.values(column)[at] ?? ''),
  ])
}
