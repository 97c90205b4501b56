import type { Logger } from 'pino'
import type { AddressWatch } from '../peers/address-watch.ts'
import type { addressesOf } from '../net/listen-address.ts'
import type { DataFolder } from '../store/data-directory/data-folder.ts'
import type { RecentLog } from '../http/recent-log.ts'
import type { Runtime } from '../node/attempt/runtime.ts'
import type { AgentOptions } from '../daemon/options.ts'
import type { Versions } from '../upgrade/versions.ts'

/** Tracks started parts and stops them in reverse order, even if a later part fails to start. */
export class Started {
  readonly #ends: (() => unknown)[] = []
  add<T>(part: T, end: (part: T) => unknown): T {
    this.#ends.push(() => end(part))
    return part
  }
  async stop(): Promise<void> {
    // A part that fails to stop, as on a full disk, must not keep the others open.
    const errors: unknown[] = []
    for (const end of this.#ends.splice(0).reverse())
      try {
        await end()
      } catch (error) {
        errors.push(error)
      }
    if (errors.length) throw errors[0]
  }
}

/** Host parts that the caller can replace. Benchmarks use this to run agents with fake runtimes. */
export interface HostParts {
  readonly runtimes: readonly Runtime[]
}

/** The dependencies that all parts of the agent share. */
export interface AgentContext {
  readonly folder: DataFolder
  readonly options: AgentOptions
  readonly log: Logger
  /** The newest lines of `log`. */
  readonly recent: RecentLog
  readonly onFatal: (error: Error) => void
  readonly host: Partial<HostParts>
  readonly started: Started
  readonly address: ReturnType<typeof addressesOf>
  readonly addressWatch: AddressWatch
  /** The store of other agent versions, or undefined if the agent's service cannot switch versions. */
  readonly versions: Versions | undefined
}
