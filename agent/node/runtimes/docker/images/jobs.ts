import type { Logger } from 'pino'
import { failedWith, type StoredReason } from '../../../../../contract/index.ts'
import { message } from '../../../../../contract/messages/cluster.ts'
import type { Cluster } from '../../../../cluster-interface/cluster.ts'
import { garbage, policyOf } from '../../../../state/images/queries.ts'
import type { ImageJobRow } from '../../../../state/state.ts'
import { messageOf, statusOf } from '../../../host/docker-engine.ts'
import type { EngineImages } from '../image.ts'
import { StartFailure } from '../../../attempt/runtime.ts'
import type { ImageReporter } from './reporter.ts'

export interface ImageJobsOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'propose' | 'onApplied' | 'status' | 'barrier'>
  readonly images: Pick<EngineImages, 'ensure' | 'remove'>
  readonly reporter: Pick<ImageReporter, 'check'>
  readonly log: Pick<Logger, 'info' | 'warn'>
  readonly periodMs?: number
  readonly collectEveryMs?: number
  readonly now?: () => number
}

/** Runs the node's image pull and removal jobs, and removes unused images. */
export class ImageJobs {
  readonly #options: ImageJobsOptions
  readonly #stopped = new AbortController()
  readonly #running = new Map<string, Promise<void>>()
  #unsubscribe: () => void = () => undefined
  #timers: NodeJS.Timeout[] = []
  #collecting: Promise<void> | undefined

  constructor(options: ImageJobsOptions) {
    this.#options = options
  }

  start(): void {
    const { cluster, periodMs = 10_000, collectEveryMs = 10 * 60_000 } = this.#options
    this.#unsubscribe = cluster.onApplied(({ changed, restored }) => {
      if (restored || changed.has('imageJobs')) this.#reconcile()
    })
    this.#timers = [
      setInterval(() => this.#reconcile(), periodMs),
      setInterval(() => {
        this.#collecting ??= this.collect().finally(() => (this.#collecting = undefined))
      }, collectEveryMs),
    ]
    this.#reconcile()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    this.#unsubscribe()
    this.#timers.forEach(clearInterval)
    await Promise.all([...this.#running.values(), this.#collecting])
  }

  #reconcile(): void {
    const { cluster } = this.#options
    if (this.#stopped.signal.aborted) return
    for (const [key, job] of cluster.state().imageJobs) {
      if (job.node !== cluster.self.node || job.reason || this.#running.has(key)) continue
      const done = this.#do(job).finally(() => this.#running.delete(key))
      this.#running.set(key, done)
    }
  }

  async #do(job: ImageJobRow): Promise<void> {
    const { reporter, log } = this.#options
    try {
      const reason = await this.#try(job)
      await reporter.check()
      await this.#report(job, reason)
    } catch (err) {
      // The engine is down or there is no leader. The job is retried soon.
      if (!this.#stopped.signal.aborted) log.warn({ err, image: job.image }, 'image job failed; retrying')
    }
  }

  /** Runs a job. Returns the reason for a permanent failure, or undefined on success. Throws transient errors. */
  async #try({ kind, image }: ImageJobRow): Promise<StoredReason | undefined> {
    const { images } = this.#options
    try {
      if (kind === 'pull') await images.ensure(image, { signal: this.#stopped.signal, anew: true })
      else await images.remove(image)
      return undefined
    } catch (error) {
      this.#stopped.signal.throwIfAborted()
      if (error instanceof StartFailure) return error.reason
      if (kind === 'remove' && statusOf(error) === 409)
        return {
          code: 'image_in_use',
          text: message('image.in_use', { cause: messageOf(error) }),
        }
      throw error
    }
  }

  async #report({ kind, node, image }: ImageJobRow, reason: StoredReason | undefined): Promise<void> {
    const { cluster } = this.#options
    await cluster.propose(
      { type: 'image.done', kind, node, image, ...(reason ? { reason } : {}) },
      { kind: 'node', node },
    )
  }

  /** Garbage-collects this engine's images by policy. The leader also collects the cluster's images. Never throws. */
  async collect(): Promise<void> {
    const { cluster, images, reporter, log, now = Date.now } = this.#options
    try {
      // A stale replica could miss recent uses of an image.
      await cluster.barrier()
      const state = cluster.state()
      const found = garbage(state, policyOf(state), now())
      const ours = found.engines.filter(({ node }) => node === cluster.self.node)
      for (const { image } of ours) {
        await images.remove(image.id).catch((error: unknown) => {
          // 409: a container still uses the image.
          if (statusOf(error) !== 409) throw error
        })
        log.info({ image: image.names[0] ?? image.id }, 'removed an unused image')
      }
      if (ours.length) await reporter.check()
      if (cluster.status().isLeader) for (const { digest } of found.cluster) await this.#drop(digest)
    } catch (err) {
      if (!this.#stopped.signal.aborted) log.warn({ err }, 'failed to remove unused images')
    }
  }

  async #drop(digest: string): Promise<void> {
    try {
      await this.#options.cluster.propose({ type: 'image.remove', digest }, { kind: 'system' })
    } catch (error) {
      // The image has come into use or was removed since the check.
      if (!failedWith(error, 'conflict', 'not_found')) throw error
    }
  }
}
