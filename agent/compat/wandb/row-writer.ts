import type { MediaEntry } from '../../../contract/tracking/media.ts'
import type { LoggedPoint } from '../../api/tracking/runs.ts'
import { awaitTurn } from '../../daemon/event-loop.ts'
import type { Field } from '../../state/state.ts'
import type { StoredRun } from '../../tracking/sqlite/runs.ts'
import { type Context, fieldOf, now } from './context.ts'
import {
  flatten,
  isBookkeeping,
  isKey,
  isObject,
  type Json,
  mediaOf,
  numberOf,
  parseRow,
  textOf,
} from './values.ts'
import { isPermanent, Warnings } from './warnings.ts'

/** New lines of a file, and the number of those before them. */
interface Lines {
  readonly offset: number
  readonly content: readonly string[]
}

/**
 * How far a run has come. `lines` and `events` count the lines of its history and of its system metrics. `runtime` is in
 * seconds. A run that `wandb sync` imports has the time of its last row as `importedUntil`.
 */
export const progressOf = (run: StoredRun) =>
  JSON.parse(
    fieldOf(run, 'attribute', 'wandb.progress') ?? '{"lines":0,"events":0,"step":0,"runtime":0}',
  ) as Record<'lines' | 'events' | 'step' | 'runtime', number> & { importedUntil?: number }

/** A write of this many bytes fits into one entry of the Raft log. */
const writeBytes = 400_000
/** The points of a key in one write become one chunk, which readers unpack as a whole. */
const rowsPerWrite = 1000
const clockSkewMs = 5000
const mostQueued = 100_000
const mostKeys = 10_000
const widestRow = 25_000
const longestSummary = 256 * 1024

/** Turns the rows of one request into few, large writes. */
export class RowWriter {
  readonly warnings = new Warnings()
  readonly #context: Context
  readonly #run: StoredRun
  readonly #progress: ReturnType<typeof progressOf>
  /** The last value of each key in the history, as text. It is empty for media. */
  readonly #logged: Map<string, string>
  /** The metrics that the run has accepted. */
  readonly #stored: Set<string>
  #points = new Map<string, LoggedPoint[]>()
  #media: MediaEntry[] = []
  #queued = 0
  #savedProgress: string
  #replaces = false
  #turnEnds = 0

  constructor(context: Context, run: StoredRun) {
    this.#context = context
    this.#run = run
    this.#progress = progressOf(run)
    this.#savedProgress = JSON.stringify(this.#progress)
    this.#logged = new Map(
      JSON.parse(fieldOf(run, 'attribute', 'wandb.logged') ?? '[]') as [string, string][],
    )
    this.#stored = new Set(run.metrics.map(([key]) => key))
  }

  async addHistory(lines: Lines): Promise<void> {
    if (!lines.content.length) return
    // A run that starts again with the same ID, but is not resumed, overwrites its history.
    const overwrites = lines.offset === 0 && this.#progress.lines > 0
    const last = new Map<string, number | undefined>()
    await this.#eachRow(lines, async (row, line) => {
      // Several processes that share a run leave the step to the server.
      const hasStep = Number.isSafeInteger(row._step)
      const step = hasStep ? (row._step as number) : line
      const time = this.#timeOf(row)
      this.#replaces = overwrites && hasStep
      if (line === 0 && !overwrites) await this.#backdate(time, row)
      if (this.#progress.importedUntil) this.#progress.importedUntil = time
      for (const [key, value] of this.#valuesOf(row)) {
        if (isBookkeeping(key) || value === null || !this.#add(key, value, step, time)) continue
        if (last.size < mostKeys || last.has(key)) last.set(key, numberOf(value))
        if (this.#isFull()) await this.#flush()
      }
      Object.assign(this.#progress, { lines: line + 1, step, runtime: numberOf(row._runtime) || 0 })
    })
    this.#replaces = false
    for (const [key, value] of last)
      if (this.#logged.size < mostKeys) this.#logged.set(key, String(value ?? ''))
    await this.#set('a summary', [['attribute', 'wandb.logged', JSON.stringify([...this.#logged])]])
  }

  /** The client does not say when an offline run began, but its first row does. */
  async #backdate(time: number, { _runtime: seconds }: Json): Promise<void> {
    const start_time = Math.round(time - Math.max(0, numberOf(seconds) ?? 0) * 1000)
    if (!(start_time > 0 && time < this.#run.start_time - clockSkewMs)) return
    this.#progress.importedUntil = time
    await this.#context.runs.change(this.#context.caller, this.#run.id, { start_time })
  }

  /** When the run ended, in milliseconds since 1970, if it ends with this request. */
  get endTime(): number {
    return this.#progress.importedUntil ?? now(this.#context)
  }

  async addSystemMetrics(lines: Lines): Promise<void> {
    await this.#eachRow(lines, async (row, line) => {
      for (const [key, value] of this.#valuesOf(row)) {
        if (key.startsWith('system.') && numberOf(value) !== undefined)
          this.#add(key.replace('.', '/'), value, line, this.#timeOf(row))
        if (this.#isFull()) await this.#flush()
      }
      this.#progress.events = line + 1
    })
  }

  /**
   * Stores the summary for a resumed run, and shows what it adds to the history. The client updates it key by key, before
   * or after the row. Until the end, only the previous summary is shown, whose rows have arrived by now.
   */
  async addSummary(given: string | undefined, isLast: boolean): Promise<void> {
    const previous = fieldOf(this.#run, 'attribute', 'wandb.summary')
    const shown = await this.#parseSummary(isLast ? (given ?? previous) : previous)
    const hasRows =
      shown?._step === undefined ||
      ((numberOf(shown._step) ?? 0) <= this.#progress.step && this.#progress.lines > 0)
    if (shown && (isLast || hasRows)) await this.#showSummary(shown, isLast)
    const summary = await this.#parseSummary(given)
    if (!given || !summary) return
    const withoutMedia = (_: string, value: unknown) =>
      isObject(value) && '_type' in value ? undefined : value
    const text = given.length > longestSummary ? JSON.stringify(summary, withoutMedia) : given
    if (text.length > longestSummary)
      this.warnings.add('saving the summary for resuming', 'It is larger than 256 KiB.')
    else await this.#set('a summary', [['attribute', 'wandb.summary', text]])
  }

  async #parseSummary(text: string | undefined): Promise<Json | undefined> {
    await awaitTurn()
    return text === undefined ? undefined : this.#parse(text, 'a summary')
  }

  /** Each number has one point. At the end, one that the script has set over a logged one becomes `KEY.summary`. */
  async #showSummary(summary: Json, isLast: boolean): Promise<void> {
    const added = [...flatten(summary)].slice(0, mostKeys).filter(([name, value]) => {
      const logged = this.#logged.get(name)
      if (isBookkeeping(name) || value === null) return false
      return logged === undefined || (isLast && logged !== String(numberOf(value) ?? ''))
    })
    if (!added.length) return
    const metrics = new Map((await this.#context.runs.load(this.#context.caller, this.#run.id)).metrics)
    const tags: Field[] = []
    this.#replaces = true
    for (const [name, given] of added) {
      const key = this.#logged.has(name) ? `${name}.summary` : name
      // The client forgets the extremes of `define_metric` when it resumes.
      const [, logged = '', extreme] = /^(.*)\.(min|max)$/.exec(key) ?? []
      const value =
        (this.#logged.has(logged) ? metrics.get(logged)?.[extreme as 'min' | 'max'] : undefined) ?? given
      const [number, stored] = [numberOf(value), metrics.get(key)]
      if (number === undefined && !isObject(value))
        tags.push(['tag', `summary.${name}`, textOf(value).slice(0, 1000)])
      else if (number === undefined ? isLast : String(stored?.last) !== String(number))
        this.#add(
          key,
          value,
          stored?.step ?? this.#progress.step,
          Math.max(now(this.#context), stored?.time ?? 0),
        )
      if (this.#isFull()) await this.#flush()
    }
    await this.#flush()
    this.#replaces = false
    await this.#set('a summary', tags.filter(([, key]) => isKey(key)).slice(0, 500))
  }

  async #eachRow({ offset, content }: Lines, add: (row: Json, line: number) => Promise<void>): Promise<void> {
    for (const [at, text] of content.entries()) {
      if (performance.now() > this.#turnEnds) {
        await awaitTurn()
        this.#turnEnds = performance.now() + 10
      }
      const row = this.#parse(text, 'a row')
      if (row) await add(row, offset + at)
      if (at % rowsPerWrite === rowsPerWrite - 1) await this.#flush()
    }
    await this.#flush()
  }

  #parse(text: string, what: string): Json | undefined {
    try {
      return parseRow(text)
    } catch (error) {
      return void this.warnings.addRefusal(what, error)
    }
  }

  #valuesOf(row: Json): Map<string, unknown> {
    const values = flatten(row)
    if (values.size <= widestRow) return values
    this.warnings.add('a row', `A row can have at most ${widestRow} keys.`)
    return new Map()
  }

  #timeOf({ _timestamp: seconds }: Json): number {
    // The time must not depend on the request, or a retry would store the points twice.
    return typeof seconds === 'number' && seconds > 0 && seconds < 8e12
      ? Math.round(seconds * 1000)
      : this.#run.start_time
  }

  /** Queues a value. Returns whether it is valid. */
  #add(key: string, given: unknown, step: number, time: number): boolean {
    const value = numberOf(given)
    const queued = this.#points.get(key)
    if (!queued && !isKey(key)) {
      this.warnings.add(key, 'A key must be one line of at most 250 characters.')
      return false
    }
    try {
      if (value === undefined)
        this.#media.push({ key, step, time, media: mediaOf(given, this.#context.caller.user.name) })
      else if (queued) queued.push({ key, value, step, time })
      else this.#points.set(key, [{ key, value, step, time }])
      this.#queued++
      return true
    } catch (error) {
      this.warnings.addRefusal(`a value of ${key}`, error)
      return false
    }
  }

  #isFull(): boolean {
    return this.#queued >= mostQueued || this.#points.size > mostKeys || this.#media.length >= 500
  }

  /** A write costs about the same for one point of a key as for hundreds, so wide rows are split by their keys. */
  async #flush(): Promise<void> {
    const { runs, caller } = this.#context
    const [series, media, progress] = [this.#points, this.#media, JSON.stringify(this.#progress)]
    if (!this.#queued && progress === this.#savedProgress) return
    this.#points = new Map()
    this.#media = []
    this.#queued = 0
    this.#savedProgress = progress
    await runs
      .appendMedia(caller, this.#run.id, media, this.#replaces)
      .catch((error: unknown) => this.warnings.addRefusal('media', error))
    let [batch, bytes]: [LoggedPoint[][], number] = [[], 0]
    for (const [key, points] of series) {
      batch.push(points)
      if ((bytes += key.length * 3 + 200 + points.length * 32) < writeBytes) continue
      await this.#append(batch, [])
      ;[batch, bytes] = [[], 0]
    }
    await this.#append(batch, [['attribute', 'wandb.progress', progress]])
  }

  async #append(series: LoggedPoint[][], fields: Field[]): Promise<void> {
    const { runs, caller } = this.#context
    try {
      await runs.append(caller, this.#run.id, series.flat(), fields, this.#replaces)
      for (const [first] of series) this.#stored.add(first?.key ?? '')
    } catch (error) {
      if (!isPermanent(error) || error.code !== 'too_large') throw error
      // The run has no room for more names, but its metrics go on.
      this.warnings.add('new metrics', error.message)
      const known = series.filter(([first]) => this.#stored.has(first?.key ?? ''))
      await runs.append(caller, this.#run.id, known.flat(), [], this.#replaces)
    }
  }

  async #set(what: string, fields: Field[]): Promise<void> {
    const { runs, caller } = this.#context
    const stored = new Map(this.#run.fields.map(({ kind, key, value }) => [`${kind} ${key}`, value]))
    const changed = fields.filter(([kind, key, value]) => stored.get(`${kind} ${key}`) !== value)
    if (changed.length)
      await runs
        .append(caller, this.#run.id, [], changed)
        .catch((error: unknown) => this.warnings.addRefusal(what, error))
  }
}
