import type { Logger } from 'pino'
import type { LoadQuery, LoadSpan, NodeLoad, Usage } from '../../../../contract/index.ts'
import type { DiskSample } from '../disk/samples.ts'
import { LoadFiles, type LoadRow, type Resolution } from './load-files.ts'

const hour = 3600
const day = 24 * hour
const year = 365 * day
/** One file of minutes must cover a row of every other resolution, because unfinished rows are restored from it. */
const minutes: Resolution = { every: 60, perFile: day, retention: 2 * day }
const coarser: readonly Resolution[] = [
  { every: 300, perFile: day, retention: 35 * day },
  { every: hour, perFile: 10 * day, retention: 400 * day },
  { every: day, perFile: year, retention: 10 * year },
]
const spans: Readonly<Record<LoadSpan, number>> = {
  '1h': hour,
  '24h': day,
  '7d': 7 * day,
  '30d': 30 * day,
  '1y': year,
  '10y': 10 * year,
}
const maxPoints = 2100

export interface LoadHistoryOptions {
  readonly directory: string
  readonly log: Pick<Logger, 'warn'>
  /** Returns the time in ms since 1970. */
  readonly now?: () => number
}

interface Tier extends Resolution {
  readonly files: LoadFiles
  readonly means: Means
}

/** The host's load and free disk space, stored on its disk and thinned with age. A crash loses the last minute. */
export class LoadHistory {
  readonly #log: LoadHistoryOptions['log']
  readonly #now: () => number
  readonly #minutes: Tier
  readonly #coarser: readonly Tier[]
  /** The minutes that have ended, and have not been passed on to the files and the coarser tiers. */
  readonly #ended: LoadRow[] = []
  #queue: Promise<unknown>
  #saveError: string | undefined

  constructor({ directory, log, now = Date.now }: LoadHistoryOptions) {
    const tier = (of: Resolution) => ({
      ...of,
      files: new LoadFiles(directory, of),
      means: new Means(of.every),
    })
    this.#log = log
    this.#now = () => Math.floor(now() / 1000)
    this.#minutes = tier(minutes)
    this.#coarser = coarser.map(tier)
    this.#queue = this.#restore().catch((error: unknown) =>
      log.warn({ err: error }, 'failed to read the load history'),
    )
  }

  /** Adds a measurement. Never waits for the disk. */
  note(usage: Usage, disks: readonly Omit<DiskSample, 'used'>[] = []): void {
    const ended = this.#minutes.means.add(rowOf(usage, disks))
    if (ended && this.#ended.push(ended) === 1) void this.#inTurn(() => this.#save())
  }

  /** Returns a period at the finest resolution that is still stored and gives at most 2,100 points, or else by day. */
  read(query: LoadQuery): Promise<NodeLoad> {
    const now = this.#now()
    const { to = now, from = to - spans[query.span] } = query
    const minEvery = Math.max(query.every ?? 0, (to - from) / maxPoints)
    const fits = ({ every, retention }: Tier) => every >= minEvery && from >= now - retention
    const tier = [this.#minutes, ...this.#coarser].find(fits) ?? this.#coarser.at(-1)!
    const { every } = tier
    return this.#inTurn(async () => {
      const stored = await tier.files.read(from - every + 1, to)
      const open = [...new Set([tier, this.#minutes])].flatMap(({ means }) => means.row() ?? [])
      const rows = merged([...stored, ...this.#ended, ...open], every).filter(
        ({ at }) => at > from - every && at <= to,
      )
      return {
        every_seconds: every,
        from,
        to,
        ...seriesOf(rows),
        ...(this.#saveError && { save_error: this.#saveError }),
      }
    })
  }

  /** Saves the unfinished minute. Never throws. */
  close(): Promise<void> {
    const last = this.#minutes.means.take()
    if (last) this.#ended.push(last)
    return this.#inTurn(() => this.#save())
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work)
    this.#queue = Promise.allSettled([result])
    return result
  }

  async #restore(): Promise<void> {
    const rows = await this.#minutes.files.newest(this.#now())
    const last = rows.at(-1)?.at ?? 0
    for (const { every, files, means } of this.#coarser) {
      const start = startOf(last, every)
      // The first part of the interval is already stored if the clock left it and came back.
      let stored = (await files.read(start, start)).reduce((sum, { samples }) => sum + samples, 0)
      for (const row of rows)
        if (startOf(row.at, every) === start && (stored -= row.samples) < 0) means.add(row)
    }
  }

  async #save(): Promise<void> {
    const ended = this.#ended.splice(0)
    let failure: string | undefined
    // The minutes come last, because a start restores only the intervals of the last stored minute.
    for (const tier of [...this.#coarser, this.#minutes]) {
      const rows = tier === this.#minutes ? ended : ended.flatMap((row) => tier.means.add(row) ?? [])
      await tier.files.append(rows).catch((error: Error) => (failure = error.message))
    }
    if (failure && !this.#saveError) this.#log.warn({ cause: failure }, 'failed to save the load history')
    this.#saveError = failure
  }
}

const startOf = (at: number, every: number) => at - (at % every)

/** Averages consecutive rows of the same interval. */
class Means {
  readonly #every: number
  readonly #sums = new Map<string, { total: number; samples: number }>()
  #at = 0
  #samples = 0

  constructor(every: number) {
    this.#every = every
  }

  /** Returns the previous interval's row if this row belongs to another interval. */
  add({ at, samples, values }: LoadRow): LoadRow | undefined {
    const start = startOf(at, this.#every)
    const ended = start === this.#at ? undefined : this.take()
    this.#at = start
    this.#samples += samples
    for (const [key, value] of Object.entries(values)) {
      if (!Number.isFinite(value)) continue
      const sum = this.#sums.get(key) ?? { total: 0, samples: 0 }
      this.#sums.set(key, { total: sum.total + value * samples, samples: sum.samples + samples })
    }
    return ended
  }

  row(): LoadRow | undefined {
    if (!this.#samples) return undefined
    const values: Record<string, number> = {}
    for (const [key, { total, samples }] of this.#sums) values[key] = Math.round((10 * total) / samples) / 10
    return { at: this.#at, samples: this.#samples, values }
  }

  take(): LoadRow | undefined {
    const row = this.row()
    this.#sums.clear()
    this.#samples = 0
    return row
  }
}

/** Returns one row per interval, in order. An interval repeats after a restart, or if the clock was set back. */
function merged(rows: readonly LoadRow[], every: number): LoadRow[] {
  const means = new Means(every)
  const intervals = [...Map.groupBy(rows, ({ at }) => startOf(at, every))].sort(([a], [b]) => a - b)
  return intervals.flatMap(([at, parts]) => {
    if (parts.length === 1 && parts[0]?.at === at) return parts
    for (const part of parts) means.add(part)
    return means.take() ?? []
  })
}

/** An unknown value is NaN, which `Means` skips. */
function rowOf(usage: Usage, disks: readonly Omit<DiskSample, 'used'>[]): LoadRow {
  const busy = usage.gpus.flatMap(({ utilization_percent }) => utilization_percent ?? [])
  const values: Record<string, number> = {
    cpu: usage.cpu_percent,
    memory: (100 * usage.memory_used) / usage.memory_total,
    gpus: busy.reduce((sum, one) => sum + one, 0) / busy.length,
  }
  for (const { uuid, utilization_percent } of usage.gpus) values[`gpu:${uuid}`] = utilization_percent ?? NaN
  for (const disk of disks)
    for (const kind of ['free', 'total', 'evictable'] as const)
      values[`${kind}:${disk.path}`] = disk[kind] ?? NaN
  return { at: Math.floor(Date.parse(usage.at) / 1000), samples: 1, values }
}

function seriesOf(rows: readonly LoadRow[]): Pick<NodeLoad, 'points' | 'gpus' | 'disks'> {
  const keys = new Set<string>()
  for (const { values } of rows) for (const key in values) keys.add(key)
  const names = (prefix: string) =>
    [...keys].filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length))
  const series = (key: string) => rows.map(({ values }) => values[key] ?? null)
  const bytes = (key: string) => series(key).map((value) => value && Math.round(value))
  return {
    points: rows.map(({ at, values: { cpu = 0, memory = 0, gpus = null } }) => [at, cpu, memory, gpus]),
    gpus: Object.fromEntries(names('gpu:').map((uuid) => [uuid, series(`gpu:${uuid}`)])),
    disks: names('free:').map((path) => ({
      path,
      total: bytes(`total:${path}`).findLast((total) => total !== null) ?? 0,
      free: bytes(`free:${path}`),
      ...(keys.has(`evictable:${path}`) && { evictable: bytes(`evictable:${path}`) }),
    })),
  }
}
