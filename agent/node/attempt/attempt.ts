import os from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { message } from '../../../contract/messages/cluster.ts'
import type { Server } from '../../../contract/workload/server.ts'
import type { TaskReport } from '../../state/commands.ts'
import type { FileTotals, StoredOutput, WorkloadRow, TaskRow } from '../../state/state.ts'
import { sinceBoot } from '../host/lease-deadlines.ts'
import { milliseconds } from './log/time.ts'
import { bootId } from '../host/proc.ts'
import type { Exit, Found } from './runtime.ts'
import { type Cause, outcomeOf, withCause } from './outcome.ts'
import type { AttemptRecord, AttemptRecords } from './records.ts'
import { TransferMeter } from '../host/transfer-meter.ts'

/** The input of a runner: a new placement, or an attempt that an earlier agent process left. */
export interface Taken {
  readonly task: TaskRow
  readonly workload: WorkloadRow
  readonly record: AttemptRecord
  readonly found: Found | undefined
  /** Returns the time limit from the spec or the queue, or null for none. It can be raised while the attempt runs. */
  readonly limitSeconds: () => number | null
}

/** The saved outputs, log and metrics of an ended attempt. */
export interface Finished {
  readonly artifacts: StoredOutput | null
  readonly log: StoredOutput | null
  readonly metrics: StoredOutput | null
  readonly results?: Record<string, number> | undefined
  /** Set if some outputs could not be saved. `listed` describes the files that stay on this node. */
  readonly unsaved?:
    { readonly cause: string; readonly listed?: FileTotals & { readonly torn: boolean } } | undefined
}

/** A larger difference means that the wall clock was changed. */
const clockDriftMs = 60_000
const hostRestarted = { code: 'host_restarted', text: message('lost.host_restarted', {}) }

/** One attempt on this node: its desired state, its state in the runtime, and the agent's record of it. */
export class Attempt {
  readonly task: TaskRow
  readonly workload: WorkloadRow
  readonly limitSeconds: () => number | null
  readonly transfer = new TransferMeter()
  /** The host's container or process, once there is one. */
  found: Found | undefined
  /** When its newest Kerberos ticket ends, ms; unknown after a restart of the agent. */
  ticketUntil: number | undefined
  readonly #records: AttemptRecords
  #record: AttemptRecord
  #saving: Promise<void> = Promise.resolve()

  constructor(records: AttemptRecords, { task, workload, record, found, limitSeconds }: Taken) {
    this.#records = records
    this.task = task
    this.workload = workload
    // The record may have been lost, and another task may have the GPU by now.
    const isFrozen = task.suspension?.phase === 'suspended' && found?.isPaused
    this.#record = isFrozen ? { suspendedAt: sinceBoot(), ...record, isFrozen } : record
    this.found = found
    this.limitSeconds = limitSeconds
  }

  get record(): AttemptRecord {
    return this.#record
  }

  get server(): Server | undefined {
    return this.workload.spec.roles[this.task.role]?.server
  }

  /** An endpoint's replica has no outputs, so that it starts and stops quickly. A build saves only a complete kernel. */
  get savesOutputs(): boolean {
    const { exit, stopped, violation } = this.#record
    return this.workload.build
      ? exit?.exitCode === 0 && !stopped && !violation
      : this.workload.kind !== 'replica' && !exit?.outputsLost
  }

  /** Whether its lease has expired, or it is suspended. */
  get isPaused(): boolean {
    return (this.#record.pausedAt ?? this.#record.suspendedAt) !== undefined
  }

  /** Returns the ms since boot without the attempt's pauses, which do not count towards any of its time limits. */
  clock(): number {
    const { suspendedAt, pausedAt = sinceBoot(), pausedMs = 0 } = this.#record
    return (suspendedAt ?? pausedAt) - pausedMs
  }

  /** Resolves when the attempt is not paused. */
  async untilResumed(signal: AbortSignal): Promise<void> {
    while (this.isPaused) await delay(100, undefined, { signal })
  }

  /** Like `untilResumed`, but does not wait for the end of a suspension. */
  async untilLeased(signal: AbortSignal): Promise<void> {
    while (this.#record.pausedAt !== undefined) await delay(100, undefined, { signal })
  }

  /** On disk when it resolves. Changes are written one after the other. */
  save(change: Partial<AttemptRecord>): Promise<void> {
    const saved = this.#saving.then(async () => {
      await this.#records.put({ ...this.#record, ...change })
      this.#record = { ...this.#record, ...change }
    })
    this.#saving = saved.catch(() => undefined)
    return saved
  }

  /** Like `save`, but takes effect at once and never throws: a full disk must not keep a task from being stopped. */
  async remember(change: Partial<AttemptRecord>): Promise<void> {
    this.#record = { ...this.#record, ...change }
    await this.save({}).catch(() => undefined)
  }

  async ended(exit: Exit, exposure?: AttemptRecord['exposure']): Promise<void> {
    await this.save({
      phase: 'ended',
      exposure,
      exit: this.#explained(exit),
      startedAt: this.#startedByNow(),
    })
  }

  /** A command that succeeded must run again if a crash of the host may have damaged its results. */
  async revokeSuccess(): Promise<void> {
    const { exit } = this.#record
    if (exit?.exitCode === 0 && !exit.failure) await this.save({ exit: { ...exit, failure: hostRestarted } })
  }

  /** Returns the start time, corrected for changes of the wall clock so that the duration stays right. */
  #startedByNow(): string | null {
    const { startedAt, beganAt, bootId: boot } = this.#record
    if (startedAt === null || beganAt === undefined || boot !== bootId()) return startedAt
    const now = Date.now() - (sinceBoot() - beganAt)
    return Math.abs(now - Date.parse(startedAt)) < clockDriftMs ? startedAt : new Date(now).toISOString()
  }

  /** Adds the cause of a failure. The engine reports only an exit code after a violation or a reboot. */
  #explained(exit: Exit): Exit {
    if (this.#record.violation) return { ...exit, failure: this.#record.violation }
    if (this.#record.wrongGpus && exit.exitCode === 137) return { ...exit, failure: this.#record.wrongGpus }
    if (this.#record.bootId === bootId()) return exit
    const before = Date.parse(exit.finishedAt) < Date.now() - os.uptime() * 1000
    const byItself = exit.failure ? exit.failure.code !== 'engine_stopped' : exit.exitCode === 0 || before
    if (byItself) return exit
    return { ...exit, failure: hostRestarted }
  }

  report(state: TaskReport['state'], startedAt: string | null = null): TaskReport {
    return {
      type: 'task.report',
      task: this.task.id,
      attempt: this.task.attempt,
      node: this.task.node ?? '',
      state,
      ...(this.#record.oomKilled ? { oom_killed: true } : {}),
      ...(this.#record.warnings && { warnings: this.#record.warnings }),
      ...(this.found?.isolation && { isolation: this.found.isolation }),
      ...(startedAt ? { started_at: milliseconds(startedAt) } : {}),
    }
  }

  runningReport({ startedAt, imageId }: Found): TaskReport {
    return { ...this.report('Running', startedAt), ...(imageId ? { image_id: imageId } : {}) }
  }

  /** Returns the report with which a rank tells how its command ended, before its outputs are saved. */
  earlyReport(): TaskReport | undefined {
    if (this.task.rank === undefined || this.workload.tasks.length < 2 || !this.#record.startedAt)
      return undefined
    return this.exitReport()
  }

  exitReport(): TaskReport {
    return { ...this.finalReport({ artifacts: null, log: null, metrics: null }), early: true }
  }

  finalReport(finished: Finished, cause: Cause = {}): TaskReport {
    const { stopped, startedAt, violation } = this.#record
    if (!this.#record.exit) throw new Error('an attempt without an end cannot be reported')
    // The violation may have been amended after the exit, with the files that were deleted.
    const exit = violation ? { ...this.#record.exit, failure: violation } : this.#record.exit
    const { unsaved, artifacts, log, metrics, results } = finished
    const plain = outcomeOf({ ...exit, oomKilled: exit.oomKilled || !!this.#record.oomKilled }, stopped, {
      resources: this.task.resources,
      timeoutSeconds: this.limitSeconds(),
    })
    const outcome = withCause(plain, cause, !!this.server)
    // A retry would fill the disk again, so this code stays even if the outputs could not be saved.
    const isOverfull = outcome.reason?.code === 'disk_exceeded'
    const reason = unsaved
      ? {
          code: isOverfull ? 'disk_exceeded' : 'output_not_kept',
          text: message('unsaved.failed', {
            outcome: outcome.reason?.text ?? message('exit.code', { code: 0 }),
            cause: unsaved.cause,
            id: unsaved.listed ? this.workload.id : null,
          }),
        }
      : outcome.reason
    return {
      ...this.report(unsaved ? 'Failed' : outcome.state, startedAt),
      ...(reason ? { reason } : {}),
      ...(this.found?.imageId ? { image_id: this.found.imageId } : {}),
      exit_code: exit.exitCode,
      finished_at: milliseconds(exit.finishedAt),
      artifacts,
      log,
      ...(this.#record.isLogTruncated && { log_truncated: true }),
      metrics,
      ...(results && { results }),
      ...(unsaved?.listed && { unsaved: { ...unsaved.listed, outcome: { reason: null, ...outcome } } }),
    }
  }
}

/** Returns the exit of an attempt that never ran. */
export function notRun(failure: Exit['failure']): Exit {
  return { exitCode: null, oomKilled: false, failure, finishedAt: new Date().toISOString() }
}

/** Returns the grace period of a workload, or the default. */
export function graceOf(
  { spec, default_grace_seconds }: WorkloadRow,
  timing: { readonly grace: number },
): number {
  return spec.grace_seconds ?? default_grace_seconds ?? timing.grace / 1000
}

/** Converts a start time to ms since boot, using the current wall clock. */
export const beganAt = (startedAt: string | null): number =>
  sinceBoot() - Math.max(0, Date.now() - Date.parse(startedAt ?? new Date().toISOString()))
