import type { Member } from './member.ts'
import type { Ready } from '../core/node.ts'
import type { HardState, Index } from '../core/types.ts'

/** Writes each Ready to the log store, one at a time, and reports completion to the core. */
export class Persister {
  readonly #m: Member
  readonly #install: (ready: Ready, hard: HardState | undefined) => Promise<void>
  /** The write in progress. Until it ends, new Readys contain nothing to persist. */
  #writing: Promise<void> | undefined
  /** A commit index that is stored with the next write. Losing it is safe, because it is learned again after a restart. */
  #lazyHard: HardState | undefined
  /** The commit index that must be stored without delay, and the highest one that is stored or being written. */
  #settleUpTo: Index = 0
  #settled: Index = 0

  constructor(m: Member, install: (ready: Ready, hard: HardState | undefined) => Promise<void>) {
    this.#m = m
    this.#install = install
  }

  get busy(): boolean {
    return this.#writing !== undefined
  }

  /** Resolves when no write is in progress. */
  async idle(): Promise<void> {
    await this.#writing
  }

  /** Writes everything that was deferred to a later write. Call it before closing. */
  async finish(): Promise<void> {
    if (this.#lazyHard) await this.#m.o.store.append([], this.#lazyHard, true)
  }

  persist(ready: Ready): void {
    if (!ready.persist) return
    if (ready.hard) this.#lazyHard = ready.hard
    if (!ready.mustSync && !ready.snapshot) {
      this.#persisted(ready)
      return
    }
    const hard = this.#takeHard()
    this.#begin(
      () => (ready.snapshot ? this.#install(ready, hard) : this.#append(ready, hard)),
      () => this.#persisted(ready),
    )
  }

  /**
   * Makes sure that the membership change at this applied index survives a power failure. With the old configuration,
   * the member could wait forever for the vote of a removed member.
   */
  settle(index: Index): void {
    this.#settleUpTo = Math.max(this.#settleUpTo, index)
    if (this.busy || this.#settled >= this.#settleUpTo) return
    if ((this.#lazyHard?.commit ?? 0) < this.#settleUpTo) return // a later Ready carries that commit index
    const hard = this.#takeHard()
    this.#begin(
      () => this.#m.o.store.append([], hard, true),
      () => {},
    )
  }

  #takeHard(): HardState | undefined {
    const hard = this.#lazyHard
    this.#lazyHard = undefined
    this.#settled = Math.max(this.#settled, hard?.commit ?? 0)
    return hard
  }

  #begin(write: () => Promise<void>, done: () => void): void {
    this.#writing = write().then(
      () => {
        this.#writing = undefined
        if (this.#m.stopped) return
        this.#m.guard(done)
        this.#m.schedule()
      },
      (e: unknown) => {
        this.#writing = undefined
        this.#m.fatal(e)
      },
    )
  }

  #persisted(ready: Ready): void {
    this.#m.node.persisted(ready)
    this.#m.send(ready.afterSync)
  }

  async #append(ready: Ready, hard: HardState | undefined): Promise<void> {
    const { env, metrics, o } = this.#m
    const start = env.now()
    await o.store.append(ready.entries, hard, true)
    metrics.synced(env.now() - start, ready.entries.length)
  }
}
