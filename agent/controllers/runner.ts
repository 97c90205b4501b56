import { retryDelay } from '../../contract/api/retry-delay.ts'
import { ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { Log } from '../daemon/log.ts'
import type { Command } from '../state/commands.ts'
import type { Controller } from './controller.ts'

export interface RunnerOptions {
  readonly cluster: Pick<Cluster, 'state' | 'status' | 'propose' | 'barrier' | 'onApplied' | 'onStatus'>
  readonly controllers: readonly Controller[]
  readonly log: Log
}

/** Bounds the back-off, and also every wait for `runAt`, because the wall clock can jump. */
const longestWaitMs = 10_000

interface Work {
  readonly controller: Controller
  readonly id: string
  /** Consecutive failures. */
  readonly failures: number
}

/** Runs the controllers while this agent is the leader, from one work queue that holds each ID at most once. */
export class ControllerRunner {
  readonly #options: RunnerOptions
  readonly #queue = new Map<string, Work>()
  readonly #timers = new Map<string, NodeJS.Timeout>()
  /** The keys whose effect is running, and whether they were affected again meanwhile. */
  readonly #effects = new Map<string, boolean>()
  readonly #unsubscribe: (() => void)[]
  #isActive = false
  #running: Promise<void> | undefined

  constructor(options: RunnerOptions) {
    this.#options = options
    const { cluster, controllers } = options
    this.#unsubscribe = [
      cluster.onStatus(({ isLeader }) => this.#setActive(isLeader)),
      cluster.onApplied((applied) => {
        if (!this.#isActive) return
        if (applied.restored) return this.#addAll()
        for (const controller of controllers)
          for (const id of controller.affected(applied, cluster.state()))
            this.#add({ controller, id, failures: 0 })
      }),
      ...controllers.flatMap(
        (controller) =>
          controller.subscribe?.((id) => this.#isActive && this.#add({ controller, id, failures: 0 })) ?? [],
      ),
    ]
    this.#setActive(cluster.status().isLeader)
  }

  /** Resolves when the work in progress has finished. */
  async stop(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe) unsubscribe()
    this.#setActive(false)
    await this.#running
  }

  #setActive(isActive: boolean): void {
    if (isActive === this.#isActive) return
    this.#isActive = isActive
    if (isActive) return this.#addAll()
    for (const timer of this.#timers.values()) clearTimeout(timer)
    this.#timers.clear()
    this.#queue.clear()
  }

  #addAll(): void {
    const { cluster, controllers } = this.#options
    for (const controller of controllers)
      for (const id of controller.all(cluster.state())) this.#add({ controller, id, failures: 0 })
  }

  #add(work: Work): void {
    const key = keyOf(work)
    clearTimeout(this.#timers.get(key))
    this.#timers.delete(key)
    if (this.#effects.has(key)) return void this.#effects.set(key, true)
    this.#queue.set(key, work)
    this.#running ??= this.#run()
  }

  #addLater(work: Work, ms: number): void {
    const key = keyOf(work)
    if (!this.#isActive || this.#queue.has(key)) return
    this.#timers.set(key, setTimeout(() => this.#add(work), Math.min(ms, longestWaitMs)).unref())
  }

  async #run(): Promise<void> {
    do {
      // A new leader may not have applied everything that its predecessor committed.
      const isCurrent = await this.#succeeds(this.#options.cluster.barrier())
      for (const key of [...this.#queue.keys()]) {
        const work = this.#queue.get(key)
        this.#queue.delete(key)
        if (!work || (isCurrent && (await this.#succeeds(this.#reconcile(work), work)))) continue
        this.#retry(work)
      }
    } while (this.#queue.size)
    this.#running = undefined
  }

  async #reconcile(work: Work): Promise<void> {
    const {
      commands = [],
      effect,
      runAt,
    } = work.controller.reconcile(this.#options.cluster.state(), work.id, Date.now())
    await this.#proposeAll(commands)
    if (effect && this.#isActive) void this.#runEffect(work, effect, runAt)
    else this.#addAt(work, runAt)
  }

  async #runEffect(work: Work, effect: () => Promise<void>, runAt: number | undefined): Promise<void> {
    const key = keyOf(work)
    this.#effects.set(key, this.#queue.delete(key))
    const hasSucceeded = await this.#succeeds(Promise.resolve().then(effect), work)
    const isAffected = this.#effects.get(key)
    this.#effects.delete(key)
    if (hasSucceeded) this.#addAt(work, isAffected ? 0 : runAt)
    else this.#retry(work)
  }

  #addAt(work: Work, runAt: number | undefined): void {
    if (runAt !== undefined) this.#addLater({ ...work, failures: 0 }, Math.max(0, runAt - Date.now()))
  }

  #retry(work: Work): void {
    this.#addLater({ ...work, failures: work.failures + 1 }, retryDelay(work.failures, { first: 250 }))
  }

  /** Throws the first error after every command has been tried. */
  async #proposeAll(commands: readonly Command[]): Promise<void> {
    const errors: unknown[] = []
    for (const command of commands)
      if (this.#isActive)
        await this.#options.cluster
          .propose(command, { kind: 'system' })
          .catch((error: unknown) => errors.push(error))
    if (errors.length) throw errors[0]
  }

  async #succeeds(step: Promise<void>, work?: Work): Promise<boolean> {
    try {
      await step
      return true
    } catch (err) {
      // Refusals and lost leadership are normal. Anything else is a bug.
      if (!(err instanceof ProblemError))
        this.#options.log.warn(
          { err, controller: work?.controller.name, id: work?.id },
          'reconcile failed; retrying',
        )
      return false
    }
  }
}

const keyOf = ({ controller, id }: Work): string => `${controller.name}/${id}`
