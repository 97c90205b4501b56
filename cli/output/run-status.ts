import type { Client } from '../../contract/api/client.ts'
import type { Experiment } from '../../contract/api/objects.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { formatDuration } from '../../contract/grammar/duration.ts'
import { isFinal } from '../../contract/workload/states.ts'
import { taskName } from '../../contract/workload/tasks.ts'
import type { Terminal } from '../terminal.ts'
import { warningsOf } from './describe.ts'
import { runtimeOf } from './experiment-table.ts'
import { ProgressLine } from './progress.ts'
import { plain } from './table.ts'
import { unsavedText } from './unsaved.ts'
import { retryAdvice } from '../../contract/messages/retry-advice.ts'
import { transferText } from '../../contract/messages/transfers.ts'
import { shortReason } from '../../contract/messages/waiting.ts'

/** Each request for the queue position costs the agent a scheduling pass. */
const positionEveryMs = 5000
/** Characters that are held back during a question. More output is printed despite the question. */
const mostHeld = 8 * 1024 ** 2

/** Prints the progress of an experiment to stderr: its state, its queue position, its start-up steps and its save. */
export class RunStatus {
  /** Use this terminal for all other output. It erases the progress line first, and waits during a question. */
  readonly terminal: Terminal
  readonly #direct: Terminal
  readonly #client: Client
  readonly #closed = new AbortController()
  #stateLine = ''
  #warnings: readonly string[] = []
  #prefetch: { codes: string; text: string; progress: ProgressLine } | undefined
  #liveRows: readonly string[] = []
  #position = { text: '', askedAt: -Infinity }
  #step: { code: string; began: number; progress: ProgressLine } | undefined
  #held: { size: number; writes: (() => void)[] } | undefined

  constructor(terminal: Terminal, client: Client) {
    this.#client = client
    this.#direct = terminal
    const live = (rows: readonly string[]) => {
      this.#liveRows = rows
      if (!this.#held) terminal.live?.(rows)
    }
    this.terminal = {
      ...terminal,
      out: this.#writer(terminal.out),
      err: this.#writer(terminal.err),
      live: terminal.live && live,
    }
  }

  /** Prints what has changed since the last call. */
  readonly show = (experiment: Experiment): void => {
    const { paint, err } = this.terminal
    const hasEnded = isFinal(experiment.state)
    const warnings = warningsOf(experiment)
    const line = stateLine(experiment, hasEnded ? warnings : [])
    // An array has many task changes that produce the same line.
    if (line !== this.#stateLine) err(`${paint(hasEnded && warnings.length ? 'yellow' : 'dim', line)}\n`)
    this.#stateLine = line
    for (const text of warnings)
      if (!hasEnded && !this.#warnings.includes(text)) err(`${paint('yellow', 'warning:')} ${plain(text)}\n`)
    this.#warnings = warnings
    this.#showStep(experiment)
    if (experiment.state === 'Queued') this.#showPosition(experiment.id).catch(() => undefined)
  }

  /** Holds back all output while a question is asked. */
  async pause<T>(ask: () => Promise<T>): Promise<T> {
    this.#clearProgress()
    this.#direct.live?.([])
    this.#held = { size: 0, writes: [] }
    try {
      return await ask()
    } finally {
      this.#release()
    }
  }

  close(): void {
    this.#closed.abort()
    this.#direct.live?.([])
    this.#clearProgress()
  }

  #showStep(experiment: Experiment): void {
    const { id } = experiment
    const reason = stepOf(experiment)
    if (!reason) {
      this.#step?.progress.clear()
      this.#step = undefined
    } else if (reason.code !== this.#step?.code) {
      this.#printLine(`${id}: ${plain(reason.message)}`)
      this.#step = { code: reason.code, began: Date.now(), progress: new ProgressLine(this.#direct, id) }
    } else if (!this.#held) {
      const elapsed = formatDuration(Math.ceil((Date.now() - this.#step.began) / 1000))
      this.#step.progress.status(
        experiment.transfer ? plain(reason.message) : `[${elapsed}] ${plain(reason.message)}`,
      )
    }
  }

  async #showPosition(id: string): Promise<void> {
    if (Date.now() - this.#position.askedAt < positionEveryMs) return
    this.#position.askedAt = Date.now()
    const request = { params: { experiment: id }, signal: this.#closed.signal }
    const { summary, prefetch = [] } = await this.#client.call('experiments.explanation', request)
    const text = summary?.message ?? ''
    if (text && text !== this.#position.text && !this.#stateLine.endsWith(text))
      this.#printLine(`${id}: ${plain(text)}`)
    this.#position.text = text
    this.#showPrefetch(id, prefetch)
  }

  #showPrefetch(id: string, nodes: readonly { code: string; message: string }[]): void {
    const codes = nodes.map(({ code }) => code).join()
    const text = plain(nodes.map(({ message }) => message).join(' '))
    const shown = this.#prefetch
    if (!shown || codes !== shown.codes) {
      shown?.progress.clear()
      for (const { message } of nodes) this.#printLine(`${id}: ${plain(message)}`)
      this.#prefetch = { codes, text, progress: new ProgressLine(this.#direct, id) }
    } else if (text !== shown.text && !this.#held) {
      shown.text = text
      shown.progress.status(text)
    }
  }

  #clearProgress(): void {
    this.#step?.progress.clear()
    this.#prefetch?.progress.clear()
  }

  #printLine(line: string): void {
    this.terminal.err(`${this.terminal.paint('dim', line)}\n`)
  }

  #writer(write: (text: string) => void) {
    return (text: string): void => {
      this.#clearProgress()
      if (!this.#held) return write(text)
      this.#held.writes.push(() => write(text))
      if ((this.#held.size += text.length) > mostHeld) this.#release()
    }
  }

  #release(): void {
    for (const write of this.#held?.writes ?? []) write()
    this.#held = undefined
    this.#direct.live?.(this.#liveRows)
  }
}

/** The transfers of single tasks are left out while others run, because they would interrupt the log. */
function stepOf({ state, tasks, saving, transfer }: Experiment) {
  if (transfer && (saving || state === 'Starting'))
    return { code: transfer.step, message: transferText(transfer) }
  return state === 'Starting' && tasks.find((task) => task.state === state && task.reason)?.reason
}

/** Says how many files a finished experiment saved and how to download them. Empty if it never started. */
export function savedOutputsText(experiment: Experiment): string {
  const { id, tasks, started_at } = experiment
  const unsaved = unsavedText(experiment)
  const total = (key: 'files' | 'bytes') => tasks.reduce((sum, task) => sum + (task.artifacts?.[key] ?? 0), 0)
  if (total('files') === 0)
    return started_at && tasks.length ? unsaved || 'No output files were saved.\n' : ''
  const saved = `${counted(total('files'), 'output file')} (${formatBytes(total('bytes'))})`
  return `Saved ${saved}. To download: submarine cp ${id}:. ${id}\n${unsaved}`
}

/** Returns one line with an experiment's state, its nodes, the reason and the warnings. */
export function stateLine(e: Experiment, warnings = warningsOf(e)): string {
  const where = e.tasks.flatMap((t) => (t.node ? [`${t.cluster ?? t.node_name}, ${runtimeOf(t)}`] : []))
  const place = where.length ? ` on ${[...new Set(where)].join('; ')}` : ''
  const reason = e.reason && (failedTasksText(e) ?? shortReason(e.reason) ?? e.reason.message)
  // The hint of a failure can repeat a warning.
  const texts = [reason, ...warnings.filter((text) => !reason?.includes(text))].filter(Boolean)
  return plain(
    `${e.id}: ${e.suspended ? 'Suspended' : e.state}${place}${texts.length ? `: ${texts.join(' ')}` : ''}`,
  )
}

/** For a multi-task experiment, names the failed tasks and why the first one failed. */
function failedTasksText({ tasks, state, reason }: Experiment): string | undefined {
  const failed = tasks.filter((task) => task.state === 'Failed')
  if (tasks.length < 2 || failed.length === 0) return undefined
  // The experiment's own reason would count them again.
  const why = (state === 'Failed' ? failed[0]?.reason : null) ?? reason
  const more = failed.length > 3 ? ` and ${failed.length - 3} more` : ''
  const command = reason?.text?.key === 'end.retry_hint' && reason.text.args?.['command']
  const hint = typeof command === 'string' ? ` ${retryAdvice(command)}` : ''
  return `${failed.slice(0, 3).map(taskName).join(', ')}${more} failed. ${why?.message ?? ''}${hint}`
}
