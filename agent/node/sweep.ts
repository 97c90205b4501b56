import type { Logger } from 'pino'
import { attemptKey } from './attempt/key.ts'
import type { Observed, Runtime } from './attempt/runtime.ts'
import { cleanUp, type CleanUpContext, type EndedAttempt } from './outputs/unsaved/clean-up.ts'

export interface SweeperOptions extends CleanUpContext {
  readonly runtimes: readonly Runtime[]
  readonly log: Logger
  readonly graceSeconds?: number
  /** Called after a leftover attempt that was still running has ended. */
  readonly onEnded?: () => void
}

/** Stops and cleans up attempts that no longer belong on this node: superseded, deleted or already reported ones. */
export class Sweeper {
  readonly #options: SweeperOptions
  readonly #under = new Map<string, Promise<void>>()
  readonly #stop = new AbortController()

  constructor(options: SweeperOptions) {
    this.#options = options
  }

  /** Starts cleaning up the attempts that are not `wanted`, without waiting for that to finish. */
  async sweep(observed: Observed, wanted: (key: string) => boolean): Promise<void> {
    for (const [key, leftover] of await this.#leftovers(observed)) {
      if (wanted(key) || this.#under.has(key)) continue
      const done = this.#end(leftover)
        .catch((error: unknown) =>
          this.#options.log.warn(
            { err: error, ...leftover, found: undefined },
            'failed to clean up a leftover attempt',
          ),
        )
        .finally(() => this.#under.delete(key))
      this.#under.set(key, done)
    }
  }

  /** Interrupts the clean-ups in progress, and waits for them. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#under.values())
  }

  async #leftovers(observed: Observed): Promise<Map<string, EndedAttempt>> {
    const { runtimes, records, folders } = this.#options
    const all = new Map<string, EndedAttempt>()
    const add = (one: EndedAttempt) => all.set(attemptKey(one.task, one.attempt), one)
    for (const { task, attempt } of await folders.all()) add({ task, attempt })
    for (const { task, attempt, runtime } of await records.all())
      // While its runtime does not respond, an attempt may still be writing.
      if (!observed.has(runtime) && runtimes.some(({ name }) => name === runtime))
        all.delete(attemptKey(task, attempt))
      else add({ task, attempt })
    // The runtimes' entries have the most information, so they overwrite the others.
    for (const runtime of runtimes)
      for (const found of observed.get(runtime.name) ?? [])
        add({ task: found.task, attempt: found.attempt, found: { runtime, found } })
    return all
  }

  async #end({ task, attempt, found }: EndedAttempt): Promise<void> {
    const { log, onEnded, graceSeconds = 10 } = this.#options
    if (found) {
      log.info(
        { task, attempt, runtime: found.runtime.name },
        'stopping an attempt that no longer belongs on this node',
      )
      if (!found.found.exit && found.found.startedAt !== null) {
        await found.runtime.stop(found.found, graceSeconds)
        onEnded?.()
      }
    }
    await cleanUp({ task, attempt, found }, this.#options, this.#stop.signal)
  }
}
