import { urlOf } from '../../../contract/api/client.ts'
import { routes } from '../../../contract/api/routes.ts'
import type { Experiment, LogLine } from '../../../contract/api/objects.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import type { Api } from '../../api/client.ts'
import { sleep } from '../../api/retry.ts'
import { t } from '../../messages/tasks.ts'
import { LogModel } from '../../ui/log.svelte.ts'
import { maxLines } from '../../ui/log-buffer.ts'
import { followLog, type LogStatus } from './log-follow.ts'

/** A log counts as empty after this time without a line, because the stream does not report that itself. */
const graceMs = 2500

/** Limits a log to the lines since an RFC 3339 time, and to those that contain a text. */
export interface LogFilter {
  readonly since?: string
  readonly search?: string
}

/** Streams the log of one task, or of all tasks of an experiment. */
export class LogFeed {
  readonly model: LogModel
  /** Takes effect at the next `open`. */
  filter: LogFilter = $state.raw({})
  readonly #api: Api
  readonly #experiment: () => Experiment
  #status = $state.raw<LogStatus>('reading')
  readonly #tail: number
  #graceTimer: ReturnType<typeof setTimeout> | undefined
  #stop: AbortController | undefined
  /** Whether a single task is shown. Paging needs that, because offsets are per task. */
  #isAlone = false
  /** Only lines before this one are shown. If undefined, the newest lines are shown. */
  #before = $state.raw<LogLine>()

  /** `tail`: only the newest lines are asked for and kept. */
  constructor(api: Api, experiment: () => Experiment, tail?: number) {
    this.#api = api
    this.#experiment = experiment
    this.#tail = tail ?? maxLines
    this.model = new LogModel(tail)
  }

  get status(): LogStatus {
    return this.#status
  }

  get isEarlier(): boolean {
    return this.#before !== undefined
  }

  /** The placeholder text for an empty log. */
  get waiting(): string {
    if (this.isEarlier && this.#status === 'ended') return t.startOfLog
    if ((this.filter.since ?? this.filter.search) && this.model.read) return t.noMatchingLines
    const { id, state, started_at, spec } = this.#experiment()
    if (spec.interactive) return isFinal(state) ? t.interactiveLog : `${t.interactiveLog} ${t.attachHint(id)}`
    if (!started_at && !isFinal(state)) return t.logBegins
    if (isFinal(state)) return this.#status === 'ended' ? t.noOutput : t.readingLog
    return this.model.read ? t.noOutputYet : t.readingLog
  }

  /** A function that loads the preceding lines. Undefined if there are none, or if several tasks are shown. */
  get earlier(): (() => void) | undefined {
    const first = this.model.lines[0]?.line
    return first && this.#isAlone && this.model.isCut
      ? () => this.open(first.task, first.attempt, first)
      : undefined
  }

  /**
   * Opens the log. An empty `task` means all tasks. An undefined `attempt` follows the latest attempt and
   * later ones. With `before`, only earlier lines are loaded.
   */
  open(task: string, attempt: number | undefined, before?: LogLine): void {
    this.close()
    this.model.clear()
    this.#before = before
    this.#isAlone = task !== '' || this.#experiment().tasks.length === 1
    const { id } = this.#experiment()
    const { signal } = (this.#stop = new AbortController())
    const query = {
      // Do not follow a specific attempt, because the stream would continue with later attempts.
      ...(attempt === undefined ? { follow: '1' as const } : { attempt }),
      ...(task ? { task } : {}),
      ...(before ? { before: before.offset } : {}),
      // A search covers the whole log, and the buffer retains the last matches.
      ...(this.filter.search ? {} : { tail: this.#tail }),
      ...this.filter,
      live: '1' as const,
    }
    this.#graceTimer = setTimeout(() => {
      if (this.#status === 'reading' && !this.#isOver(task)) this.model.opened()
    }, graceMs)
    const came = new Map<string, number>()
    void followLog(
      {
        open: (after, inner) =>
          this.#api.events('experiments.logs', {
            params: { experiment: id },
            query: after && after.id === undefined ? { ...query, since: after.time } : query,
            signal: inner,
            ...(after?.id ? { headers: { 'last-event-id': after.id } } : {}),
          }),
        line: (line) => {
          if (line.live) return this.model.push(line)
          // A task that returns the full `tail` may have earlier lines.
          const key = `${line.task}#${line.attempt}`
          const number = (came.get(key) ?? 0) + 1
          came.set(key, number)
          if (number === this.#tail) this.model.isCut = true
          this.model.push(line)
        },
        over: () => attempt !== undefined || this.#isOver(task),
        status: (now) => this.#setStatus(now),
        sleep,
      },
      signal,
    )
  }

  /** Opens a log again that had ended, if its task was retried. Call it in an effect. */
  followRetry(task: string): void {
    if (this.#status === 'ended' && !this.isEarlier && !this.#isOver(task)) this.open(task, undefined)
  }

  /** Downloads the full log as text. */
  async whole(task: string, attempt: number | undefined): Promise<Blob> {
    const headers = { accept: 'text/plain' }
    return (await this.#api.raw('experiments.logs', { ...this.#wholeInput(task, attempt), headers })).blob()
  }

  wholeUrl(task: string, attempt: number | undefined): string {
    return urlOf(routes['experiments.logs'], this.#wholeInput(task, attempt))
  }

  #wholeInput(task: string, attempt: number | undefined) {
    const query = { ...(task ? { task } : {}), ...(attempt === undefined ? {} : { attempt }) }
    return { params: { experiment: this.#experiment().id }, query }
  }

  close(): void {
    this.#stop?.abort()
    clearTimeout(this.#graceTimer)
  }

  #setStatus(now: LogStatus): void {
    this.#status = now
    if (now === 'ended') this.model.opened()
  }

  #isOver(task: string): boolean {
    const { state, tasks } = this.#experiment()
    return isFinal(tasks.find(({ id }) => id === task)?.state ?? state)
  }
}
