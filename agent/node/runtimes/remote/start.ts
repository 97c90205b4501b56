import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { z } from 'zod'
import { formatBytes, type StoredReason } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { unlessAborted } from '../../../store/peer-io.ts'
import type { JobRole, Submitter } from '../../../../contract/submitter.ts'
import { type Launch, StartFailure } from '../../attempt/runtime.ts'
import { createWorkdir, workdirOf } from '../../environment/workdir.ts'
import { push } from './files.ts'
import { commandOf, copiesOf, directoriesOf, secretsPath, type Site } from './layout.ts'
import { HelperError, type Link } from './link.ts'
import type { RemoteTask } from './task.ts'

const Prepared = z.object({
  root: z.string().max(1024),
  apiPort: z.int(),
  address: z.union([z.ipv4(), z.ipv6()]),
})

/** An engine repeats a failed pull forever. */
const pullTimeoutMs = 60_000
const reportEveryMs = 3000
/** The slowest copy that is waited for. Time limits and billing begin only with the command. */
const minBytesPerMs = 100
const maxMsPerFile = 100

export interface StartOptions {
  readonly submitter: Submitter
  /** The unfinished tasks of the job. One is undefined while its runner prepares it. */
  readonly gang: () => (RemoteTask | undefined)[]
  readonly type: string | undefined
  readonly deadlineSeconds: number
  readonly allowsNoIsolation: boolean
  readonly signal: AbortSignal
}

const failure = ({ code, text }: StoredReason) => new StartFailure(code, text)

/** Takes one task from its submission to the start of its command. Every step can be repeated by another agent. */
export class Start {
  readonly #task: RemoteTask
  readonly #launch: Launch
  readonly #options: StartOptions
  #deadline = Infinity
  /** False if only an earlier supervisor knew the tokens. */
  #isSubmitted = true
  #notes: readonly string[] = []
  #reported = { text: '', at: performance.now() }

  constructor(task: RemoteTask, launch: Launch, options: StartOptions) {
    this.#task = task
    this.#launch = launch
    this.#options = options
  }

  /** Throws StartFailure. */
  async run(): Promise<void> {
    const task = this.#task
    const launch = this.#launch
    const { gang, signal, deadlineSeconds } = this.#options
    if (!launch.command.length && !launch.entrypoint?.length)
      throw new StartFailure('start_failed', message('start.no_command'))
    await createWorkdir(launch, workdirOf(launch) ?? '/code')
    const { cpu, memory, gpu: gpus } = launch.resources
    const directories = await directoriesOf(launch)
    task.role = { name: task.row.role, image: launch.image, cpu, memory, gpus, directories }
    await task.until(() => gang().every((one) => one?.role ?? one?.hasStarted), Infinity, signal)
    this.#deadline = performance.now() + deadlineSeconds * 1000
    this.#isSubmitted = await this.#submit()
    await this.#awaitHelper()
    if (task.instance && (await launch.claimInstance?.(task.instance)) === false)
      throw failure(task.reason('evicted'))
    const site = await this.#inTime('copying', (due) =>
      this.#ask((link) => this.#fill(link, [...directories, secretsPath], due)),
    )
    while (site && !task.isLost && !gang().every((one) => one?.address ?? one?.hasStarted)) {
      this.#report(task.reason('peers'))
      await delay(100, undefined, { signal })
    }
    await this.#inTime('pending', async () => {
      if (site) await this.#ask((link) => this.#begin(link, site))
      await task.until(() => task.hasStarted || task.isLost, Infinity, signal)
    })
    if (!task.hasStarted) throw failure(task.cause ?? task.reason('lost'))
  }

  /** Gives a step that depends on the helper its own start deadline. */
  async #inTime<T>(step: 'copying' | 'pending', work: (due: number) => Promise<T>): Promise<T> {
    const task = this.#task
    task.startBy = performance.now() + this.#options.deadlineSeconds * 1000
    const result = await work(task.startBy)
    if (performance.now() > task.startBy) throw this.#late(task.reason(step))
    task.startBy = Infinity
    return result
  }

  /** Returns false if only an earlier supervisor knew the tokens. */
  async #submit(): Promise<boolean> {
    const task = this.#task
    const { workload, person } = this.#launch
    const { submitter, signal, type } = this.#options
    const gang = this.#options.gang()
    const roles = new Map<string, JobRole>()
    for (const one of gang) {
      if (!one?.role || !one.token) return false
      roles.set(one.role.name, {
        ...one.role,
        tokens: [...(roles.get(one.role.name)?.tokens ?? []), one.token],
      })
    }
    const user = { name: person.name, uid: person.uid }
    const job = { name: task.replica.job, workload, type, user, roles: [...roles.values()] }
    for (const first = gang[0] ?? task; !task.hasStarted; await delay(2000, undefined, { signal }))
      try {
        const result = await unlessAborted((first.submission ??= submitter.submit(job)), signal)
        if (task === first) this.#notes = result?.notes ?? []
        break
      } catch (error) {
        first.submission = undefined
        const { message: detail, permanent } = error as Error & { permanent?: boolean }
        if (permanent) throw failure(task.reason('refused', detail))
        this.#pending(task.reason('outage', detail))
      }
    return true
  }

  async #awaitHelper(): Promise<void> {
    const task = this.#task
    const { signal, submitter } = this.#options
    const logs = () => submitter.logs(task.replica).catch(() => '')
    // Until the engine lists the replica, its absence does not mean that it is lost.
    let wasListed = false
    let pullFailedAt = Infinity
    for (
      ;
      !task.link || (task.status?.phase ?? 'waiting') === 'waiting';
      await delay(100, undefined, { signal })
    ) {
      const { observed, cause, outage, isLost } = task
      const now = performance.now()
      wasListed ||= !!observed
      if (isLost && !wasListed && !this.#isSubmitted) throw failure(task.reason('not_submitted'))
      if (observed?.state === 'ended' && (isLost || task.status?.phase === 'waiting'))
        throw failure(
          cause && observed.cause !== 'failed'
            ? cause
            : task.reason('failed', `${observed.detail ?? ''} ${await logs()}`),
        )
      if (isLost && wasListed) throw failure(task.reason('lost'))
      if (cause && observed?.cause === 'image_pull') {
        pullFailedAt = Math.min(pullFailedAt, now)
        if (now - pullFailedAt > pullTimeoutMs) throw failure(cause)
      }
      if (outage) this.#pending(task.reason('outage', outage))
      else if (observed?.state !== 'running') this.#pending(cause ?? task.reason('pending', observed?.detail))
      else this.#pending(task.reason('unconnected', now > this.#deadline ? await logs() : ''), now)
    }
  }

  /** Copies the files to the helper. Returns undefined if the command runs already. */
  async #fill(link: Link, directories: string[], due: number): Promise<Site | undefined> {
    const task = this.#task
    const launch = this.#launch
    if (task.hasStarted) return undefined
    if (!task.status?.isolated && launch.image && !this.#options.allowsNoIsolation)
      throw failure(task.reason('no_isolation'))
    const { root, apiPort, address } = await link.call('prepare', { directories }, Prepared)
    if (root && launch.kernels?.binds.length) throw failure(task.reason('no_kernels'))
    let bytes = 0
    let files = 0
    const onFile = (more: number) => {
      this.#report(task.reason('copying', formatBytes((bytes += more))))
      task.startBy = Math.max(task.startBy, due + bytes / minBytesPerMs + ++files * maxMsPerFile)
    }
    for (const { source, target } of copiesOf(launch)) await push(link, source, target, onFile)
    task.address = task.observed?.address ?? address
    return { root, apiPort, directories, token: task.token ?? '' }
  }

  async #begin(link: Link, site: Site): Promise<void> {
    const addresses = new Map<string, string>()
    for (const one of this.#options.gang())
      if (one) addresses.set(one.row.id, one.address ?? one.observed?.address ?? '')
    const launch = (await this.#launch.withPeers?.(this.#launch, addresses)) ?? this.#launch
    await launch.onNotes?.([
      ...this.#notes,
      ...(this.#task.status?.isolated
        ? []
        : ['This task runs with no isolation: it has no container of its own.']),
      ...(site.root
        ? ['/code and /output do not exist here. Use relative paths and $SUBMARINE_OUTPUT.']
        : []),
    ])
    this.#options.signal.throwIfAborted()
    await link.send('start', {}, Readable.from(JSON.stringify(commandOf(launch, site))))
  }

  #ask<T>(call: (link: Link) => Promise<T>): Promise<T | undefined> {
    return this.#task.ask(call, this.#options.signal).catch((error: unknown) => {
      throw error instanceof HelperError ? failure(this.#task.reason('failed', error.message)) : error
    })
  }

  /** Reports why the task has not started, or fails it with that reason after the deadline. */
  #pending(reason: StoredReason, now = performance.now()): void {
    if (now <= this.#deadline) return this.#report(reason)
    // An interrupted submission may have left a job that can never start.
    throw this.#isSubmitted ? this.#late(reason) : failure(this.#task.reason('not_submitted'))
  }

  #late(reason: StoredReason): StartFailure {
    const text = message('remote.deadline', { seconds: this.#options.deadlineSeconds, cause: reason.text })
    return new StartFailure('start_deadline', text)
  }

  #report(reason: StoredReason): void {
    const text = JSON.stringify(reason)
    const at = performance.now()
    if (text === this.#reported.text || at - this.#reported.at < reportEveryMs) return
    this.#reported = { text, at }
    this.#launch.onPending?.(reason)
  }
}
