import type { Logger } from 'pino'
import { attemptKey } from './key.ts'
import type { Found, Observed, Runtime } from './runtime.ts'
import type { AttemptFolders } from './task/folders.ts'
import type { AttemptRecords } from './task/records.ts'

export interface SweeperOptions {
  readonly runtimes: readonly Runtime[]
  readonly records: AttemptRecords
  readonly folders: AttemptFolders
  readonly log: Logger
  readonly graceSeconds?: number
  /** Called after a leftover attempt that was still running has ended. */
  readonly onEnded?: () => void
}

interface Leftover {
  readonly task: string
  readonly attempt: number
  readonly found?: { readonly runtime: Runtime; readonly found: Found }
}

/** Stops and cleans up attempts that no longer belong on this node: superseded, deleted or already reported ones. */
export class Sweeper {
  readonly #options: SweeperOptions
  readonly #under = new Map<string, Promise<void>>()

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

  /** Resolves when the cleanups in progress have finished. */
  async settled(): Promise<void> {
    await Promise.all(this.#under.values())
  }

  async #leftovers(observed: Observed): Promise<Map<string, Leftover>> {
    const { runtimes, records, folders } = this.#options
    const all = new Map<string, Leftover>()
    const add = (one: Leftover) => all.set(attemptKey(one.task, one.attempt), one)
    for (const { task, attempt } of await folders.all()) add({ task, attempt })
    for (const { task, attempt } of await records.all()) add({ task, attempt })
    // The runtimes' entries have the most information, so they overwrite the others.
    for (const runtime of runtimes)
      for (const found of observed.get(runtime.name) ?? [])
        add({ task: found.task, attempt: found.attempt, found: { runtime, found } })
    return all
  }

  async #end({ task, attempt, found }: Leftover): Promise<void> {
    const { records, folders, log, onEnded, graceSeconds = 10 } = this.#options
    if (found) {
      log.info(
        { task, attempt, runtime: found.runtime.name },
        'stopping an attempt that no longer belongs on this node',
      )
      if (!found.found.exit && found.found.startedAt !== null) {
        await found.runtime.stop(found.found, graceSeconds)
        onEnded?.()
      }
      await found.runtime.remove(found.found)
    }
    await folders.remove(task, attempt)
    await records.delete(task, attempt)
  }
}
