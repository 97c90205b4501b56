import { setTimeout as delay } from 'node:timers/promises'
import { z } from 'zod'
import type { StoredReason } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { RemoteReason } from '../../../../contract/messages/remote.ts'
import type { TaskRow } from '../../../state/state.ts'
import { Lane } from '../../../store/disk.ts'
import { unlessAborted } from '../../../store/peer-io.ts'
import type { JobRole, Replica, ReplicaStatus, Submitter } from '../../../../contract/submitter.ts'
import { type Link, printable } from './link.ts'

const Status = z.object({
  phase: z.enum(['waiting', 'ready', 'running', 'ended']),
  exitCode: z.int().min(0).max(255).nullable(),
  isolated: z.boolean(),
  evicted: z.boolean(),
})

const replaced = { state: 'ended', cause: 'evicted', detail: 'Its container was deleted.' } as const

/** The in-memory status of a remote attempt, as reported by its helper and the engine. */
export class RemoteTask {
  readonly row: TaskRow
  /** The name of its compute cluster. */
  readonly cluster: string
  readonly replica: Replica
  /** Runs one copy of the outputs at a time. */
  readonly pulls = new Lane()
  /** An adopter learns the token only when the helper connects. */
  token: string | undefined
  /** The image, resources and directories to request. Set once the files are prepared. */
  role: Omit<JobRole, 'tokens'> | undefined
  submission: ReturnType<Submitter['submit']> | undefined
  /** The engine's ID of the container whose helper connected first. It is empty unless the engine replaces containers. */
  instance: string | undefined
  /** Where its peers reach it. It is set once the helper has all files. */
  address: string | undefined
  status: z.infer<typeof Status> | undefined
  /** Null if the engine does not know the replica, and undefined until the engine has answered. */
  observed: ReplicaStatus | null | undefined
  /** Why the last call to the engine failed. */
  outage: string | undefined
  isLogSaved = false
  /** The final outputs are here. They enter the blob store as hard links, so nothing may change them. */
  hasFinalOutputs = false
  /** When a task that is being stopped is given up, by `performance.now()`. */
  giveUpAt = Infinity
  /** When a helper that stalls the start is given up. */
  startBy = Infinity
  #link: Link | undefined
  #aliveAt = performance.now()
  #missingMs = 0

  constructor(row: TaskRow, cluster: string, replica: Replica) {
    this.row = row
    this.cluster = cluster
    this.replica = replica
    this.instance = row.instance ?? undefined
  }

  get link(): Link | undefined {
    return this.#link?.isOpen ? this.#link : undefined
  }

  get hasStarted(): boolean {
    return this.status?.phase === 'running' || this.status?.phase === 'ended'
  }

  /** For a task that was started. A helper that knows nothing of the command has replaced the original one. */
  get isOver(): boolean {
    return this.isLost || (this.status?.phase ?? 'running') !== 'running'
  }

  /** Whether the helper will not come back. While the engine runs the task or cannot tell, it may. */
  get isLost(): boolean {
    const { observed, status, row } = this
    // After a command has ended normally, the helper still has its results.
    const timeoutMs =
      observed?.exitCode === 0 && !observed.cause ? 600_000 : !status && row.token_sha256 ? 60_000 : 10_000
    return (
      performance.now() > Math.min(this.giveUpAt, this.startBy) || (!this.link && this.#missingMs > timeoutMs)
    )
  }

  /** The engine's reason why the task is pending or has ended, if it gives one. */
  get cause(): StoredReason | undefined {
    const { cause, detail = '' } = this.observed ?? {}
    if (!cause) return undefined
    if (cause === 'oom')
      return { code: 'oom_killed', text: message('end.oom', { bytes: this.row.resources.memory }) }
    return this.reason(cause, detail)
  }

  reason(kind: RemoteReason, detail = ''): StoredReason {
    const text = message(`remote.${kind}`, { cluster: this.cluster, detail: printable(detail) })
    return { code: `remote_${kind}`, text }
  }

  observe(reported: ReplicaStatus | null): void {
    // The status of a replacement says nothing about this attempt. While the helper is connected, it may be outdated.
    const isReplaced = reported && this.instance && reported.instance !== this.instance && !this.link
    const observed = isReplaced ? { ...this.replica, ...replaced } : reported
    this.observed =
      observed ?? (this.observed?.cause && this.observed.state === 'ended' ? this.observed : null)
    this.outage = undefined
    if (this.link || (observed && observed.state !== 'ended')) this.#aliveAt = performance.now()
    this.#missingMs = performance.now() - this.#aliveAt
  }

  /** Follows the helper's status until the connection is lost. */
  async attach(link: Link, token: string): Promise<void> {
    this.#link?.close()
    this.#link = link
    this.token = token
    this.#missingMs = 0
    try {
      for (let known; !this.isLost; await delay(50)) {
        this.status = await link.call('status', { known }, Status, 1024)
        known = this.status.phase
      }
    } catch {
      // The helper connects again.
    }
    link.close()
  }

  /** Repeats a call across connections. Resolves to undefined if the task is lost. */
  async ask<T>(call: (link: Link) => Promise<T>, signal: AbortSignal): Promise<T | undefined> {
    for (; !this.isLost; await delay(250, undefined, { signal })) {
      const { link } = this
      try {
        if (link) return await unlessAborted(call(link), signal).finally(() => signal.throwIfAborted())
      } catch (error) {
        if (link?.isOpen) throw error
      }
    }
    return undefined
  }

  /** Waits for a condition, for at most `ms`. */
  async until(condition: () => unknown, ms: number, signal?: AbortSignal): Promise<void> {
    const deadline = performance.now() + ms
    while (!condition() && performance.now() < deadline) await delay(100, undefined, { signal })
  }

  close(): void {
    this.giveUpAt = 0
    this.#link?.close()
  }
}
