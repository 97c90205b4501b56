import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { readSpool } from '../../attempt/log/spool-reader.ts'
import type { LogBatch } from '../../attempt/log/spool.ts'
import type { Found } from '../../attempt/runtime.ts'
import { CopierProcess, hasCopier } from './copier-process.ts'

/** Returns the directory of a container's spool. `ownDirectory` is that of its launch. */
export const spoolOf = (ownDirectory: string, container: string): string =>
  path.join(ownDirectory, `log-${container.slice(0, 12)}`)

/** Captures the output of containers, also while the agent is down. */
export class ContainerLogs {
  readonly #socket: string
  readonly #copier = new CopierProcess()

  /** `socket` is the engine's. */
  constructor(socket: string) {
    this.#socket = socket
  }

  /** Lets the copier start up while a container is being created. */
  prepare(): void {
    this.#copier.start()
  }

  /** Call it before the container is started. */
  async capture(container: string, ownDirectory: string): Promise<void> {
    const spool = spoolOf(ownDirectory, container)
    await mkdir(spool, { recursive: true, mode: 0o700 })
    await this.#copier.copy({ socket: this.#socket, container, spool, hasStarted: false })
  }

  async *read({ handle, spool }: Found, after: number, signal: AbortSignal): AsyncGenerator<LogBatch> {
    if (spool === undefined) return
    const isAbandoned = async () => {
      if (!existsSync(spool)) return true
      if (!hasCopier(spool))
        await this.#copier.copy({ socket: this.#socket, container: handle, spool, hasStarted: true })
      return false
    }
    yield* readSpool(spool, after, isAbandoned, signal)
  }
}
