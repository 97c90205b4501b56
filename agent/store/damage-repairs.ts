import type { Logger } from 'pino'

/** Two nodes with the same damage would otherwise start each other's repair forever. */
const restMs = 60_000

/** Runs one repair of a replica at a time. */
export class Repairs {
  readonly #log: Logger | undefined
  readonly #running = new Map<string, Promise<void>>()
  readonly #requested = new Set<string>()

  constructor(log: Logger | undefined) {
    this.#log = log
  }

  /** Starts a repair, or joins the one in progress. */
  run(name: string, repair: () => Promise<void>): Promise<void> {
    const running = this.#running.get(name) ?? repair().finally(() => this.#running.delete(name))
    this.#running.set(name, running)
    return running
  }

  /** Calls `replace` in the background after a read has met damage, unless that failed within the last minute. */
  request(name: string, replace: () => Promise<void>): void {
    if (this.#requested.has(name)) return
    this.#requested.add(name)
    this.#log?.warn({ file: name }, 'a stored file is corrupt; fetching it again')
    const forget = () => this.#requested.delete(name)
    replace().then(forget, (err: unknown) => {
      this.#log?.error({ err, file: name }, 'failed to repair a replica')
      setTimeout(forget, restMs).unref()
    })
  }
}
