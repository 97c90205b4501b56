import { failedWith, ProblemError } from '../../../../contract/index.ts'
import { nameOf, parentOf } from '../../../../contract/trees/path.ts'
import { pause, unlessAborted } from '../../../store/peer-io.ts'
import { timeLimited } from '../../../time/time-limit.ts'
import { period } from '../../../time/time-scale.ts'
import type { InlineEntry } from '../../../tracking/media.ts'
import type { Attempt } from '../../attempt/attempt.ts'
import type { RunnerContext, TaskTracking, Scalar } from '../../attempt/context.ts'
import { appendNotes } from '../../attempt/notes.ts'
import { type CsvLog, hyperparametersOf, lightningLog, readWindow } from './csv-logs.ts'
import { EventFiles, eventFilesPerTask } from './files.ts'
import { MediaCollector } from './media-collector.ts'
import { readRecords } from './records.ts'
import { type Moment, mostTags, paramsOf, restartOf, scalarsOf } from './scalars.ts'
import { seriesOf } from './series.ts'

const pollMs = period(2000)
const pointsPerWrite = 1000
const mostNotes = 10

type Context = Pick<RunnerContext, 'folders' | 'streams' | 'log' | 'timing'>

/** Copies the scalars and media in an attempt's event files and CSV logs to its runs. After a restart it reads them again, which adds nothing. */
export class EventCollector {
  readonly #attempt: Attempt
  readonly #context: Context
  readonly #tracking: TaskTracking
  readonly #files: EventFiles
  readonly #media: MediaCollector
  readonly #positions = new Map<string, { inode: number; offset: number }>()
  readonly #scalarTags = new Set<string>()
  /** The tags, and the step of the last restart, in each directory. */
  readonly #tags = new Map<string, Set<string>>()
  readonly #restarts = new Map<string, number>()
  #tagCount = 0
  /** How many more series may be rolled back. Rollbacks use no quota, so each stored point pays for one. */
  #rewindsLeft = 10 * mostTags
  readonly #csvStarted = new Set<string>()
  readonly #noted = new Set<string>()

  constructor(attempt: Attempt, context: Context, tracking: TaskTracking) {
    this.#attempt = attempt
    this.#context = context
    this.#tracking = tracking
    const firstStart = attempt.task.past?.[0]?.started_at ?? attempt.record.startedAt
    this.#files = new EventFiles(
      context.folders.of(attempt.task.id, attempt.task.attempt),
      attempt.workload.spec,
      // A script can write its first file before its start is recorded.
      attempt.workload.spec.resume ? (firstStart ? Date.parse(firstStart) - 1000 : Date.now()) : 0,
    )
    this.#media = new MediaCollector(this.#files, {
      store: (...args) => this.#storeMedia(...args),
      rewind: (...args) => this.#rewindTags(...args),
      warn: (directory, text) => this.#warn(seriesOf(directory, '', this.#files.directories).run, text),
    })
  }

  /** Follows the files, and offers them to TensorBoard, until `signal` aborts. */
  async follow(signal: AbortSignal): Promise<void> {
    const { task, workload } = this.#attempt
    const { live, startTensorBoard } = this.#tracking
    if (workload.spec.tensorboard && task.id === workload.tasks[0] && task.state !== 'Running')
      void startTensorBoard(workload).catch((error: Error) =>
        this.#note(`Failed to start TensorBoard: ${error.message}`),
      )
    live.local.set(task.id, this.#files)
    await Promise.all([
      this.#repeat(() => this.#scan(signal), 20, signal),
      this.#repeat(() => this.#readAll(signal), 1, signal),
      this.#repeat(() => this.#media.readAll(signal), 0, signal),
    ])
    if (live.local.get(task.id) === this.#files) live.local.delete(task.id)
  }

  /** Reads the rest after the attempt has ended. Waits `timing.keepPatience` for the scalars, and a fifth of that for media. */
  async finish(signal: AbortSignal): Promise<void> {
    const { timing, log } = this.#context
    // A search among millions of files must not use up the time for the known ones.
    await this.#scan(timeLimited(signal, timing.keepPatience)).catch((err: unknown) =>
      log.debug({ err }, 'failed to look for event files'),
    )
    for (const csv of this.#files.csvLogs.values()) csv.isComplete = this.#attempt.record.exit?.exitCode === 0
    const limited = timeLimited(signal, timing.keepPatience)
    await this.#persist('scalars', () => this.#readAll(limited), limited)
    const brief = timeLimited(limited, timing.keepPatience / 5)
    await this.#persist('media', () => this.#media.readAll(brief), brief)
  }

  async #persist(what: string, work: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const { timing, log } = this.#context
    do
      try {
        return await work()
      } catch (err) {
        log.warn({ err }, `failed to store the ${what} of event files`)
        // The disk may stay full until this attempt's directory is deleted.
        if (failedWith(err, 'disk_low')) break
      }
    while (await pause(timing.retry, signal))
    await this.#note(
      `Some ${what} in the event files could not be stored in time. Open TensorBoard to see them.`,
    )
  }

  /** Rests `restFactor` times as long as the work took, so that a task with many files cannot keep the agent busy. */
  async #repeat(work: () => Promise<void>, restFactor: number, signal: AbortSignal): Promise<void> {
    for (let tookMs = 0; await pause(Math.max(pollMs, restFactor * tookMs), signal);) {
      const began = performance.now()
      await work().catch((err: unknown) => this.#context.log.debug({ err }, 'failed to follow event files'))
      tookMs = performance.now() - began
    }
  }

  async #scan(signal: AbortSignal): Promise<void> {
    if (!(await this.#files.scan(signal)))
      await this.#note(`The task has more than ${eventFilesPerTask} event files. The others are not read.`)
  }

  async #readAll(signal: AbortSignal): Promise<void> {
    for (const path of this.#files.sizes.keys()) while (await this.#readMore(path, signal));
    for (const [path, log] of this.#files.csvLogs) if (!log.isOther) await this.#readCsv(path, log, signal)
  }

  /** The lines have no times, so they get that of the file's last change. Its first line gets that of its creation. */
  async #readCsv(path: string, log: CsvLog, signal: AbortSignal): Promise<void> {
    const opened = await this.#files.openAny(path)
    if (!opened) return
    await using file = opened.file
    const { birthtimeMs, mtimeMs } = opened.stats
    const attempt = this.#attempt
    const store = async (values: Omit<Scalar, 'time'>[]) => {
      if (!values.length) return
      const isFirst = !this.#csvStarted.has(path)
      const createdAt = Math.min(birthtimeMs || mtimeMs, mtimeMs)
      const points = values.map(({ key, value, step }, at) => {
        return { key: printable(key), value, step, time: Math.round(isFirst && !at ? createdAt : mtimeMs) }
      })
      const isLightning = nameOf(path) === lightningLog
      const params = isFirst && isLightning ? await this.#hyperparametersIn(parentOf(path)) : undefined
      if (attempt.record.csvLog === undefined) await attempt.remember({ csvLog: path })
      const name = (isLightning ? parentOf(path) : path).replace(/^\w+\//, '')
      const part = path === attempt.record.csvLog ? undefined : printable(name)
      for (let at = 0; at < points.length; at += pointsPerWrite) {
        const some = points.slice(at, at + pointsPerWrite)
        const written = this.#tracking.log(attempt.task, some, part, at ? undefined : params, 'csv')
        await unlessAborted(written, signal).catch((error: unknown) =>
          this.#note(`Failed to store values from /${path}: ${refusalOf(error)}`),
        )
        signal.throwIfAborted()
      }
      this.#csvStarted.add(path)
    }
    while (await log.readMore(file, store)) signal.throwIfAborted()
  }

  async #hyperparametersIn(directory: string): Promise<Record<string, string> | undefined> {
    await using file = (await this.#files.openAny(`${directory}/hparams.yaml`))?.file
    const params = file ? hyperparametersOf(await readWindow(file, 0)) : []
    return params.length
      ? Object.fromEntries(params.map(([key, value]) => [printable(key), value]))
      : undefined
  }

  /** Stores the next records of a file. Returns whether more may follow. */
  async #readMore(path: string, signal: AbortSignal): Promise<boolean> {
    signal.throwIfAborted()
    const opened = await this.#files.open(path)
    if (!opened) return false
    const { file, stats } = opened
    const known = this.#positions.get(path)
    const offset = known?.inode === stats.ino && known.offset <= stats.size ? known.offset : 0
    const { records, next, isCorrupt, isLarge } = await readRecords(file, offset, stats.size).finally(() =>
      file.close(),
    )
    const { sections, params, hasMore, isMalformed } = this.#decode(records)
    for (const { restart, scalars } of sections) {
      if (restart) await this.#rewind(parentOf(path), restart, signal)
      await this.#store(parentOf(path), scalars, signal)
    }
    await this.#storeParams(parentOf(path), params, signal)
    this.#positions.set(path, { inode: stats.ino, offset: next })
    if (isLarge || hasMore) this.#media.add({ path, inode: stats.ino, from: offset, to: next })
    if (isCorrupt || isMalformed) await this.#note(`/${path} is corrupt. Some of its scalars are not shown.`)
    return next > offset && next < stats.size
  }

  #decode(records: readonly Buffer[]) {
    const sections: { restart?: Moment; scalars: Scalar[] }[] = [{ scalars: [] }]
    let params: [string, string][] = []
    let hasMore = false
    try {
      for (const record of records) {
        const scalars = scalarsOf(record, this.#scalarTags, () => (hasMore = true))
        for (const one of scalars) sections.at(-1)?.scalars.push(one)
        const restart = !scalars.length && restartOf(record)
        if (restart) sections.push({ restart, scalars: [] })
        hasMore ||= !!restart
      }
      params =
        records
          .values()
          .map(paramsOf)
          .find(({ length }) => length) ?? []
      return { sections, params, hasMore, isMalformed: false }
    } catch {
      return { sections, params, hasMore: true, isMalformed: true }
    }
  }

  async #rewind(directory: string, restart: Moment, signal: AbortSignal): Promise<void> {
    // Every rank announces the same restart. A late one must not delete what the others have logged since.
    if (this.#restarts.get(directory) === restart.step) return
    await this.#rewindTags(directory, this.#tags.get(directory) ?? new Set(), restart, signal)
    this.#restarts.set(directory, restart.step)
  }

  async #rewindTags(directory: string, tags: ReadonlySet<string>, restart: Moment, signal: AbortSignal) {
    if (tags.size > this.#rewindsLeft)
      return void (await this.#note(
        'The event files have too many restarts. Some values that they replace are still shown.',
      ))
    const placed = Array.from(tags, (tag) => seriesOf(directory, tag, this.#files.directories))
    for (const [run, all] of Map.groupBy(placed, (one) => one.run))
      for (let at = 0; at < all.length; at += pointsPerWrite) {
        const keys = all.slice(at, at + pointsPerWrite).map(({ key }) => printable(key))
        const written = this.#tracking.rewind(
          this.#attempt.task,
          { ...restart, keys },
          await this.#partOf(run),
        )
        await unlessAborted(written, signal).catch((error: unknown) => this.#noteRefusal(error))
        signal.throwIfAborted()
      }
    this.#rewindsLeft -= tags.size
  }

  async #store(directory: string, scalars: readonly Scalar[], signal: AbortSignal): Promise<void> {
    const attempt = this.#attempt
    const tags = this.#tags.get(directory) ?? new Set()
    this.#tags.set(directory, tags)
    this.#rewindsLeft += scalars.length
    for (const { key } of scalars) if (!tags.has(key) && this.#tagCount++ < mostTags) tags.add(key)
    const placed = scalars.map((one) => ({
      ...one,
      ...seriesOf(directory, one.key, this.#files.directories),
    }))
    // A refusal, such as for an archived project, drops only one batch.
    for (const [run, all] of Map.groupBy(placed, (one) => one.run)) {
      const part = await this.#partOf(run)
      const points = all.map(({ key, value, step, time }) => ({ key: printable(key), value, step, time }))
      for (let at = 0; at < points.length; at += pointsPerWrite) {
        const written = this.#tracking.log(attempt.task, points.slice(at, at + pointsPerWrite), part)
        await unlessAborted(written, signal).catch((error: unknown) => this.#noteRefusal(error))
        signal.throwIfAborted()
      }
    }
  }

  async #storeMedia(directory: string, events: readonly InlineEntry[], signal: AbortSignal): Promise<void> {
    this.#rewindsLeft += events.length
    const placed = events.map((one) => ({ ...one, ...seriesOf(directory, one.key, this.#files.directories) }))
    for (const [run, all] of Map.groupBy(placed, (one) => one.run)) {
      const named = all.map(({ key, step, time, media }) => ({ key: printable(key), step, time, media }))
      const written = this.#tracking.media(this.#attempt.task, named, await this.#partOf(run), signal)
      await unlessAborted(written, signal).catch((error: unknown) =>
        this.#warn(run, `Skipped media in the event files. ${refusalOf(error)}`),
      )
      signal.throwIfAborted()
    }
  }

  async #storeParams(directory: string, params: [string, string][], signal: AbortSignal): Promise<void> {
    if (!params.length) return
    const part = await this.#partOf(seriesOf(directory, 'hparams', this.#files.directories).run)
    const named = Object.fromEntries(params.map(([key, value]) => [printable(key), value]))
    const written = this.#tracking.log(this.#attempt.task, [], part, named)
    await unlessAborted(written, signal).catch((error: unknown) => this.#noteRefusal(error))
  }

  /** The first directory gets the task's own run. */
  async #partOf(directory: string): Promise<string | undefined> {
    const attempt = this.#attempt
    if (attempt.record.eventsDirectory === undefined) await attempt.remember({ eventsDirectory: directory })
    return directory === attempt.record.eventsDirectory
      ? undefined
      : printable(directory.replace(/^\w+\//, ''))
  }

  async #noteRefusal(error: unknown): Promise<void> {
    await this.#note(`Failed to store values from the event files: ${refusalOf(error)}`)
  }

  /** Adds a note to the task's log and to the run of a directory. */
  async #warn(directory: string, text: string): Promise<void> {
    if (!(await this.#note(text))) return
    await this.#tracking.warn(this.#attempt.task, text, await this.#partOf(directory)).catch(() => undefined)
  }

  /** Returns whether the note is new. */
  async #note(text: string): Promise<boolean> {
    if (this.#noted.has(text) || this.#noted.size >= mostNotes) return false
    this.#noted.add(text)
    await appendNotes(this.#context, this.#attempt.task.id, this.#attempt.task.attempt, [text])
    return true
  }
}

/** Returns the message of a final refusal. Throws the error again if a retry can help. */
function refusalOf(error: unknown): string {
  if (!(error instanceof ProblemError) || error.status >= 429) throw error
  return error.message
}

/** Keys and run names have one line of at most 250 characters. Long ones tend to differ at the end. */
const printable = (text: string) => text.slice(-250).replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, '_')
