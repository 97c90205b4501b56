// The client sends new lines of its history, its system metrics and its summary every few seconds, and else a heartbeat.
import { z } from 'zod'
import type { MediaEntry } from '../../../contract/tracking/media.ts'
import { crashedTag, heartbeatAttribute } from '../../../contract/tracking/run.ts'
import type { LoggedPoint } from '../../api/tracking/runs.ts'
import { awaitTurn } from '../../daemon/event-loop.ts'
import type { Field } from '../../state/state.ts'
import type { StoredRun } from '../../tracking/sqlite/runs.ts'
import { parse } from '../mlflow/route.ts'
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

const Lines = z
  .object({
    offset: z.int().min(0).max(2e9).default(0),
    content: z.custom<string[]>(
      (lines) => Array.isArray(lines) && lines.every((one) => typeof one === 'string'),
      'expected a list of strings',
    ),
  })
  .default({ offset: 0, content: [] })
type Lines = z.output<typeof Lines>
const Request = z.object({
  files: z
    .object({ 'wandb-history.jsonl': Lines, 'wandb-events.jsonl': Lines, 'wandb-summary.json': Lines })
    .prefault({}),
  complete: z.boolean().nullish(),
  exitcode: z.int().nullish(),
})

/** How far a run has come. `lines` and `events` count the lines of its history and of its system metrics. */
export const progressOf = (run: StoredRun) =>
  JSON.parse(
    fieldOf(run, 'attribute', 'wandb.progress') ?? '{"lines":0,"events":0,"step":0,"runtime":0}',
  ) as Record<'lines' | 'events' | 'step' | 'runtime', number>

/** A write of this many bytes fits into one entry of the Raft log. */
const writeBytes = 400_000
/** The points of a key in one write become one chunk, which readers unpack as a whole. */
const rowsPerWrite = 1000
const mostKeys = 10_000
const longestSummary = 256 * 1024
const heartbeatMs = 60_000

/** Stores one request. It can be repeated. What is malformed or over a limit is skipped with a warning on the run. */
export async function receiveLines(context: Context, id: string, body: unknown): Promise<void> {
  const { runs, caller } = context
  const { files, complete, exitcode } = parse(Request, body)
  await runs.find(caller, id, 'write')
  const run = await runs.load(caller, id)
  const heartbeat = Number(fieldOf(run, 'attribute', heartbeatAttribute) ?? 0)
  // The run has been resumed, or its client is back after it was taken for crashed.
  if (!heartbeat || run.status !== 'RUNNING') await runs.change(caller, id, { status: 'RUNNING' })
  if (now(context) - heartbeat > heartbeatMs)
    await runs.append(
      caller,
      id,
      [],
      [
        ['attribute', heartbeatAttribute, String(now(context))],
        ['tag', crashedTag, null],
      ],
    )
  const writer = new RowWriter(context, run)
  await writer.addHistory(files['wandb-history.jsonl'])
  await writer.addSystemMetrics(files['wandb-events.jsonl'])
  await writer.addSummary(files['wandb-summary.json'].content.at(-1), !!complete)
  await writer.warnings.save(context, id)
  if (!complete) return
  await runs.append(caller, id, [], [['attribute', heartbeatAttribute, null]])
  // The client reports 255 after Ctrl-C.
  const status = !exitcode ? 'FINISHED' : exitcode === 255 ? 'KILLED' : 'FAILED'
  await runs.change(caller, id, { status, end_time: now(context) })
}

/** Turns the rows of one request into few, large writes. */
class RowWriter {
  readonly warnings = new Warnings()
  readonly #context: Context
  readonly #run: StoredRun
  readonly #progress: ReturnType<typeof progressOf>
  /** The last value of each key in the history, as text. It is empty for media. */
  readonly #logged: Map<string, string>
  /** The metrics that the run has accepted. */
  readonly #stored: Set<string>
  readonly #keys = new Set<string>()
  #points: LoggedPoint[] = []
  #media: MediaEntry[] = []
  #bytes = 0
  #replaces = false
  #turnEnds = 0

  constructor(context: Context, run: StoredRun) {
    this.#context = context
    this.#run = run
    this.#progress = progressOf(run)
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
      for (const [key, value] of flatten(row)) {
        if (isBookkeeping(key) || value === null || !this.#add(key, value, step, time)) continue
        last.set(key, numberOf(value))
        if (this.#bytes > writeBytes) await this.#flush()
      }
      Object.assign(this.#progress, { lines: line + 1, step, runtime: numberOf(row._runtime) || 0 })
    })
    this.#replaces = false
    for (const [key, value] of last)
      if (this.#logged.size < mostKeys) this.#logged.set(key, String(value ?? ''))
    await this.#set('a summary', [['attribute', 'wandb.logged', JSON.stringify([...this.#logged])]])
  }

  async addSystemMetrics(lines: Lines): Promise<void> {
    await this.#eachRow(lines, async (row, line) => {
      for (const [key, value] of flatten(row)) {
        if (key.startsWith('system.') && numberOf(value) !== undefined)
          this.#add(key.replace('.', '/'), value, line, this.#timeOf(row))
        if (this.#bytes > writeBytes) await this.#flush()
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
      shown?._step === undefined || (Number(shown._step) <= this.#progress.step && this.#progress.lines > 0)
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

  /** At the end, a number that the script has set over a logged one becomes the metric `KEY.summary`. */
  async #showSummary(summary: Json, isLast: boolean): Promise<void> {
    const metrics = new Map(this.#run.metrics)
    const tags: Field[] = []
    for (const [name, value] of [...flatten(summary)].slice(0, mostKeys)) {
      const [number, logged] = [numberOf(value), this.#logged.get(name)]
      if (isBookkeeping(name) || value === null) continue
      if (logged !== undefined && (!isLast || logged === String(number ?? ''))) continue
      const key = logged === undefined ? name : `${name}.summary`
      if (number === undefined && !isObject(value))
        tags.push(['tag', `summary.${name}`, textOf(value).slice(0, 1000)])
      else if (number === undefined ? isLast : String(metrics.get(key)?.last) !== String(number))
        this.#add(key, value, this.#progress.step, now(this.#context))
      if (this.#bytes > writeBytes) await this.#flush()
    }
    await this.#flush()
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

  #timeOf({ _timestamp: seconds }: Json): number {
    // The time must not depend on the request, or a retry would store the points twice.
    return typeof seconds === 'number' && seconds > 0 && seconds < 8e12
      ? Math.round(seconds * 1000)
      : this.#run.start_time
  }

  /** Queues a value. Returns whether it is valid. */
  #add(key: string, given: unknown, step: number, time: number): boolean {
    if (!this.#keys.has(key)) {
      if (!isKey(key)) {
        this.warnings.add(key, 'A key must be one line of at most 250 characters.')
        return false
      }
      this.#keys.add(key)
      this.#bytes += key.length * 3 + 200
    }
    const value = numberOf(given)
    this.#bytes += value === undefined ? 500 : 32
    try {
      if (value === undefined)
        this.#media.push({ key, step, time, media: mediaOf(given, this.#context.caller.user.name) })
      else this.#points.push({ key, value, step, time })
      return true
    } catch (error) {
      this.warnings.addRefusal(`a value of ${key}`, error)
      return false
    }
  }

  async #flush(): Promise<void> {
    const { runs, caller } = this.#context
    const [{ id }, points, media] = [this.#run, this.#points, this.#media]
    const progress = JSON.stringify(this.#progress)
    if (!this.#bytes && progress === JSON.stringify(progressOf(this.#run))) return
    ;[this.#points, this.#media, this.#bytes] = [[], [], 0]
    this.#keys.clear()
    await runs
      .appendMedia(caller, id, media, this.#replaces)
      .catch((error: unknown) => this.warnings.addRefusal('media', error))
    const append = (some: LoggedPoint[]) =>
      runs.append(caller, id, some, [['attribute', 'wandb.progress', progress]], this.#replaces)
    try {
      await append(points)
      for (const { key } of points) this.#stored.add(key)
    } catch (error) {
      if (!isPermanent(error) || error.code !== 'too_large') throw error
      // The run has no room for more names, but its metrics go on.
      this.warnings.add('new metrics', error.message)
      await append(points.filter(({ key }) => this.#stored.has(key)))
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
