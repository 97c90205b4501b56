import { setTimeout as delay } from 'node:timers/promises'
import type { Logger } from 'pino'
import { message } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { addWarnings } from './attempt/notes.ts'
import { noteOutages } from './watch/outage-notes.ts'
import { Flushes } from './host/flushes.ts'
import { AttemptPorts } from './attempt/task-ports.ts'
import { bootId } from './host/proc.ts'
import { type Found, StartFailure } from './attempt/runtime.ts'
import { Attempt, notRun, type Taken, graceOf, beganAt } from './attempt/attempt.ts'
import type { RunnerContext } from './attempt/context.ts'
import { endOnWrongDevices } from './watch/devices.ts'
import { watchDisk } from './watch/disk.ts'
import { finish } from './outputs/finish.ts'
import { killNotes } from './environment/grace.ts'
import { exposureOf } from './attempt/exposure.ts'
import { confirmInputs, watchInputs } from './watch/inputs.ts'
import { watchHealth } from './watch/health.ts'
import { withoutMirrorKeys } from '../pki/crypto/mirror-key.ts'
import { sha256Of } from '../pki/crypto/seal.ts'
import { causeOf } from './outputs/failure/cause.ts'
import { supportsLevel } from '../state/nodes/upgrade.ts'
import { withoutTaskTokens } from './inputs/secrets/mask.ts'
import { givenSecrets } from './inputs/secrets/secrets.ts'
import { renewTickets } from './inputs/secrets/ticket.ts'
import { launched, Unwanted } from './launch/launch.ts'
import { deviceVariables } from './environment/gpus.ts'
import { consoleAddress, withConsoleLinks } from './environment/tracking.ts'
import { LogCollector } from './watch/log-collector.ts'
import { noteOom, watchOom } from './watch/oom.ts'
import { LeasePause } from './watch/pause.ts'
import { bootOf } from './attempt/records.ts'
import { type StopOrder, signalBeforeLimit, stopWhenDue } from './watch/stopper.ts'
import { keepSynced } from './outputs/sync.ts'
import { droppedNotes } from './outputs/dropped-files.ts'
import { obtainLayerWhenItFits } from './outputs/layer-wait.ts'
import { cleanUp } from './outputs/unsaved/clean-up.ts'
import { ActivityWatch } from './watch/activity.ts'
import { watchGpuShare } from './watch/gpu-share.ts'
import { GpuUseWatch } from './watch/gpu-use.ts'
import { keepUse } from './watch/use.ts'
import { EventCollector } from './outputs/tfevents/collector.ts'
import { watchSave } from './outputs/slow-save.ts'
import { noteHubCommits, watchHubCommits } from './watch/hub-commits.ts'
import { SuspensionWatch } from './watch/suspension.ts'

const crashNote =
  'The host lost power, crashed, or was rebooted without its agent. The last lines of this log, unsent metrics, and the ' +
  'last writes to mounts and shared volumes may be missing.'

/**
 * Runs one attempt from its placement to its final report. Each step is recorded before it is taken, so a new runner
 * can resume after the agent was killed.
 */
export class TaskRunner {
  readonly #context: RunnerContext
  readonly #attempt: Attempt
  readonly #log: Logger
  readonly #left = new AbortController()
  readonly #stop = new AbortController()
  /** Aborts when the task must end without waiting for its connections. */
  readonly #skipDrain = new AbortController()
  readonly #killed = new AbortController()
  readonly #eventFiles: EventCollector | undefined
  readonly #activity: ActivityWatch
  readonly #gpuUse: GpuUseWatch
  readonly #saved = new AbortController()
  #isCleanedUp = false
  #watchingSave: Promise<void> | undefined
  #following: Promise<boolean> | undefined
  /** Resolves when the attempt has exited. */
  readonly #exited = Promise.withResolvers<void>()

  constructor(context: RunnerContext, taken: Taken) {
    this.#attempt = new Attempt(context.records, taken)
    this.#log = context.log.child({ task: taken.task.id, attempt: taken.task.attempt })
    this.#context = { ...context, log: this.#log }
    this.#activity = new ActivityWatch(this.#attempt, this.#context)
    this.#gpuUse = new GpuUseWatch(this.#attempt, this.#context)
    const { kind, session } = taken.workload
    if (context.tracking && (kind === 'experiment' || (session && !session.tensorboard)))
      this.#eventFiles = new EventCollector(this.#attempt, this.#context, context.tracking)
  }

  /** Whether the attempt has ended and is being reported. A change of the cluster's state must not interrupt that. */
  get ending(): boolean {
    const { phase } = this.#attempt.record
    return phase === 'ended' || phase === 'collected'
  }

  /** The time between SIGTERM and SIGKILL that the workload asks for. */
  get graceSeconds(): number {
    return graceOf(this.#attempt.workload, this.#context.timing)
  }

  /** Stops the attempt. The first order takes precedence over later ones. */
  stop(order: StopOrder): void {
    this.#stop.abort(order)
  }

  /** Ends the grace period of a task that is being stopped. The reconciler repeats the call if it fails. */
  kill(): void {
    const { found } = this.#attempt
    this.#killed.abort()
    this.#skipDrain.abort()
    if (found && !this.ending) this.#context.runtime.stop(found, 0).catch(() => undefined)
  }

  /** Detaches from the attempt: `run` returns, and the task keeps running. */
  leave(): void {
    this.#left.abort()
  }

  /** Whether nothing of the attempt is left on this node. */
  get isCleanedUp(): boolean {
    return this.#isCleanedUp
  }

  /** Returns when the attempt is over and cleaned up, or when it was left. Never throws. */
  async run(): Promise<void> {
    const { transfers } = this.#context
    const { task, transfer } = this.#attempt
    transfers?.set(task.id, transfer)
    await this.#run()
    transfer.end()
    await this.#watchingSave
    if (transfers?.get(task.id) === transfer) transfers.delete(task.id)
  }

  async #run(): Promise<void> {
    const signal = this.#left.signal
    while (!signal.aborted)
      try {
        if (!this.ending) await this.#live(signal)
        if (this.#attempt.record.phase === 'ended') await this.#collect(signal)
        await this.#reportEnd(signal)
        return await this.#cleanUp()
      } catch (error) {
        if (signal.aborted) return
        if (error instanceof Unwanted) return await this.#cleanUp()
        this.#log.error({ err: error }, 'error while running an attempt; retrying')
        await delay(this.#context.timing.retry, undefined, { signal }).catch(() => undefined)
      }
  }

  async #reportEnd(signal: AbortSignal): Promise<void> {
    const { tracking, reports, unsentReports } = this.#context
    const { report } = this.#attempt.record
    if (!report) return
    unsentReports?.set(report.task, report)
    try {
      // A sweep or a pipeline reads the task's runs as soon as it has ended.
      await tracking?.flush?.(report.task, signal)
      this.#saved.abort()
      await reports.send(report, signal)
      await this.#watchingSave
    } finally {
      unsentReports?.delete(report.task)
    }
  }

  /** Starts or resumes the attempt, and watches it until it ends. */
  async #live(signal: AbortSignal): Promise<void> {
    const attempt = this.#attempt
    try {
      const found = await launched(attempt, this.#context, signal, this.#stop.signal)
      if (attempt.record.phase !== 'running')
        await attempt.remember({
          phase: 'running',
          startedAt: found.startedAt,
          beganAt: beganAt(found.startedAt),
          layer: found.layer,
        })
      await this.#watch(found, signal)
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof StartFailure) {
        await attempt.ended(notRun(error.reason))
      } else if (this.#stop.signal.aborted && attempt.record.phase !== 'running') {
        await attempt.save({ stopped: (this.#stop.signal.reason as StopOrder).cause })
        await attempt.ended(notRun(null))
      } else throw error
    }
  }

  async #watch(found: Found, signal: AbortSignal): Promise<void> {
    const { runtime, reports, imageBuilder, folders } = this.#context
    const attempt = this.#attempt
    const over = new AbortController()
    const watching = AbortSignal.any([signal, over.signal])
    this.#following ??= this.#followLog(found, signal)
    const side: Promise<unknown>[] = [watchDisk(attempt, found, this.#context, watching)]
    const checkVolumes = this.#context.volumes.watch(attempt, found, runtime, watching)
    void watchInputs(attempt, found, this.#context, watching, signal)
    if (!found.exit) {
      side.push(this.#serve(found, watching))
      if (imageBuilder) {
        const directory = folders.of(found.task, found.attempt)
        const warn = (warning: Message) => addWarnings(attempt, this.#context, [warning])
        side.push(imageBuilder.run(attempt.workload, found, directory, watching, warn))
      }
      side.push(endOnWrongDevices(attempt, found, this.#context, watching))
      side.push(watchOom(attempt, found, this.#context, watching))
      side.push(watchHubCommits(attempt, this.#context, watching))
      side.push(noteOutages(attempt, this.#context, watching))
      side.push(renewTickets(attempt, this.#context, watching))
      if (attempt.savesOutputs) side.push(keepSynced(attempt, this.#context, watching))
      if (this.#eventFiles) side.push(this.#eventFiles.follow(watching))
      side.push(keepUse(attempt, found, this.#context, watching))
      side.push(this.#activity.watch(found, watching))
      side.push(this.#gpuUse.watch(found, watching))
      side.push(watchGpuShare(attempt, found, this.#context, watching))
      // This report is sent in the background, so that it does not delay the final one.
      if (attempt.task.state !== 'Running') side.push(reports.send(attempt.runningReport(found), watching))
    }
    // These are aborted when the attempt ends, so their errors are ignored.
    const settled = Promise.allSettled(side)
    try {
      // Wait even if it has already exited, because only the runtime knows whether it was stopped from outside.
      const exit = await runtime.wait(found, watching)
      this.#exited.resolve()
      // A task can fill the disk and exit between two readings.
      await this.#context.diskGuard.check()
      await checkVolumes()
      // An attempt that ends while paused, as in a restart of Docker, has not failed by itself.
      const wasPaused = attempt.isPaused || this.#context.leases?.pauseMarkOf(attempt.task) !== undefined
      if (wasPaused && !attempt.record.stopped && (exit.exitCode !== 0 || exit.failure))
        await attempt.save({ stopped: 'lease' })
      await attempt.ended(exit, await exposureOf(attempt.workload, attempt.record, this.#context))
      // A sync that is under way may take long to stop.
      this.#watchSave(signal)
    } finally {
      over.abort()
      await settled
    }
  }

  /** Accepts connections to the attempt and probes its server, until it is time to drain and stop it. */
  #serve(found: Found, signal: AbortSignal): Promise<unknown> {
    const attempt = this.#attempt
    const context = this.#context
    const ports = new AttemptPorts(
      async () => context.runtime.network?.(found) ?? Promise.reject(new Error('the task has no network')),
    )
    ports.evict = async (port) => {
      await attempt.remember({
        violation: { code: 'agent_port', text: message('network.took_agent_port', { port }) },
      })
      await context.runtime.stop(found, 0)
    }
    context.ports?.add(found.task, found.attempt, ports, signal)
    const drainMs = (attempt.server?.drain_seconds ?? 0) * 1000
    const drain = () => ports.drain(drainMs, AbortSignal.any([signal, this.#skipDrain.signal]))
    const { leases } = context
    return Promise.allSettled([
      // This comes first, so that the others know whether the attempt is paused.
      leases && new LeasePause(attempt, found, ports, context, leases).watch(signal),
      context.runtime.moveGpuState && new SuspensionWatch(attempt, found, ports, context, signal).watch(),
      stopWhenDue(attempt, found, context, this.#stop.signal, signal, drain),
      signalBeforeLimit(attempt, found, context, signal),
      watchHealth(attempt, found, ports, context, signal),
    ])
  }

  #watchSave(signal: AbortSignal): void {
    this.#watchingSave ??= watchSave(
      this.#attempt,
      this.#context,
      AbortSignal.any([signal, this.#saved.signal]),
    )
  }

  async #collect(signal: AbortSignal): Promise<void> {
    const attempt = this.#attempt
    this.#exited.resolve()
    this.#watchSave(signal)
    // After a reboot, this agent's state can lack the last sync of the outputs.
    if (attempt.record.bootId !== bootId()) await this.#context.cluster.barrier()
    const early = attempt.earlyReport()
    if (early) this.#context.reports.send(early, signal).catch(() => undefined)
    if (attempt.found) await this.#finishLog(attempt.found, signal)
    signal.throwIfAborted()
    if (attempt.record.exit?.oomKilled) await noteOom(attempt, this.#context)
    await this.#gpuUse.finish()
    // After a disk violation, each try would fill the disk again with copies of what was too much already.
    const isUrgent = () => this.#killed.signal.aborted || attempt.record.violation?.code === 'disk_exceeded'
    const ignored = deviceVariables(attempt.workload.spec.roles[attempt.task.role]?.env ?? {})
    const notes = ignored.map(
      (name) => `${name} in the spec was ignored: a task sees exactly the GPUs that are allocated to it`,
    )
    notes.push(...(attempt.record.exit?.notes ?? []), ...killNotes(attempt.record))
    const { task, record } = attempt
    if (record.startedAt && (await new Flushes(this.#context.folders.root).hasCrashed(bootOf(task, record))))
      notes.push(crashNote)
    await noteHubCommits(attempt, this.#context)
    await obtainLayerWhenItFits(attempt, this.#context, this.#killed.signal, signal)
    notes.push(...(await droppedNotes(attempt, this.#context, signal)))
    const cause = await causeOf(attempt, this.#context, signal).catch((error: unknown) => {
      this.#log.warn({ err: error }, 'failed to find the cause of a failure')
      return {}
    })
    const pending = attempt.record.startedAt
      ? this.#eventFiles?.finish(AbortSignal.any([signal, this.#killed.signal]))
      : undefined
    const killed = this.#killed.signal
    using lease = this.#context.blobs.lease()
    const finished = await finish(
      attempt,
      { ...this.#context, lease },
      { isUrgent, killed, notes, pending },
      signal,
    )
    attempt.transfer.end()
    await confirmInputs(attempt, this.#context, signal)
    const hasUnsavedFiles = !!finished.unsaved || record.exit?.failure?.code === 'outputs_lost'
    await attempt.save({ phase: 'collected', hasUnsavedFiles, report: attempt.finalReport(finished, cause) })
  }

  #collector(onRead?: () => void): LogCollector {
    const { timing, api, cluster, node } = this.#context
    const address = consoleAddress(cluster.state(), node)
    // A remote task reaches the API through a loopback port that its helper chose.
    const relayIn = (line: string) =>
      this.#attempt.task.runtime === 'remote' ? /https:\/\/127\.0\.0\.1:\d+/.exec(line)?.[0] : undefined
    const { task, record } = this.#attempt
    const knowsToken = !task.token_sha256 || task.token_sha256 === sha256Of(record.token)
    const withoutKeys = (line: string) => withoutMirrorKeys(knowsToken ? line : withoutTaskTokens(line))
    const rewrite = (line: string) => withConsoleLinks(withoutKeys(line), relayIn(line) ?? api.url, address)
    const onProgress = (writtenAt: number) => {
      onRead?.()
      this.#activity.wrote(writtenAt)
    }
    const onLines = this.#gpuUse.read.bind(this.#gpuUse)
    return new LogCollector({
      ...this.#context,
      retryMs: timing.retry,
      onLines,
      onProgress,
      rewrite,
      secrets: () => givenSecrets(this.#attempt, this.#context),
      marksLog: supportsLevel(cluster.state(), 5),
    })
  }

  /** Resolves to true when the whole log is stored, or to false when it made no progress for a while after the exit. */
  async #followLog(found: Found, signal: AbortSignal): Promise<boolean> {
    const { timing } = this.#context
    let progressed = false
    const collector = this.#collector(() => (progressed = true))
    const over = new AbortController()
    const either = AbortSignal.any([signal, over.signal])
    const tooLate = async () => {
      await this.#exited.promise
      do {
        progressed = false
        await delay(timing.drain, undefined, { signal: either })
      } while (progressed)
    }
    const following = collector.follow(found, either)
    // Abort errors are expected here.
    await Promise.race([following, tooLate().catch(() => following)]).catch(() => undefined)
    over.abort()
    return following.then(
      () => true,
      () => false,
    )
  }

  /** Runs after the exit has been recorded, so even a disk that was completely full accepts small writes again. */
  async #finishLog(found: Found, signal: AbortSignal): Promise<void> {
    if (await (this.#following ??= this.#followLog(found, signal))) return
    signal.throwIfAborted()
    this.#following = Promise.resolve(true)
    try {
      await this.#collector().saveEnd(found, this.#context.timing.drain / 4, signal)
    } catch (error) {
      signal.throwIfAborted()
      this.#log.warn({ err: error }, 'failed to save the end of the log')
      await this.#attempt.remember({ isLogTruncated: true })
    }
  }

  /** The reconciler's sweep repeats any step that fails here. */
  async #cleanUp(): Promise<void> {
    const { runtime, leases } = this.#context
    const { found, task } = this.#attempt
    try {
      const ended = { task: task.id, attempt: task.attempt, found: found && { runtime, found } }
      // A start that timed out may have succeeded after all. The sweep asks the runtime first.
      const mayBeRunning = !found && this.#attempt.record.exit?.failure?.code === 'start_failed'
      if (!mayBeRunning) await cleanUp(ended, this.#context, this.#left.signal)
      await leases?.release(task)
      this.#isCleanedUp = !mayBeRunning && this.#attempt.record.hasUnsavedFiles === false
    } catch (error) {
      this.#log.warn({ err: error }, 'failed to clean up a finished attempt')
    }
  }
}
