import { setTimeout as delay } from 'node:timers/promises'
import type { Logger } from 'pino'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import type { TaskPorts } from '../attempt/task-ports.ts'

const isTaken = (error: unknown) => (error as NodeJS.ErrnoException).code === 'EADDRINUSE'
const takenWarning = (port: number) => message('network.agent_port_taken', { port })

/** Opens the agent's ports. A task on the host network can take one while the agent is down. */
export class AgentPorts {
  readonly #tasks: Pick<TaskPorts, 'evictFrom'>
  readonly #log: Pick<Logger, 'info' | 'warn'>
  readonly #waiting = new Set<number>()
  #isStopped = false

  constructor(tasks: Pick<TaskPorts, 'evictFrom'>, log: Pick<Logger, 'info' | 'warn'>) {
    this.#tasks = tasks
    this.#log = log
  }

  /**
   * Calls `listen`. If the port is in use, this resolves all the same, and keeps trying in the background. Throws any
   * other error of the first call.
   */
  async open(port: number, listen: () => Promise<unknown>): Promise<void> {
    try {
      await listen()
    } catch (error) {
      if (!isTaken(error)) throw error
      this.#log.warn({ port }, render(takenWarning(port)))
      this.#waiting.add(port)
      void this.#retry(port, listen)
    }
  }

  /** Stops the tasks that hold a port. Logs a failure instead of throwing it. */
  async reclaim(port: number): Promise<void> {
    await this.#tasks
      .evictFrom(port)
      .catch((err: unknown) => this.#log.warn({ err, port }, 'failed to stop the task that holds a port'))
  }

  /** Returns a warning for each port that is not open yet. */
  warnings(): Message[] {
    return [...this.#waiting].map(takenWarning)
  }

  stop(): void {
    this.#isStopped = true
  }

  async #retry(port: number, listen: () => Promise<unknown>): Promise<void> {
    for (let tries = 1; ; tries++) {
      await delay(Math.min(tries * 100, 5000), undefined, { ref: false })
      if (this.#isStopped) return
      try {
        await listen()
        this.#waiting.delete(port)
        return this.#log.info({ port }, 'opened a port that was in use')
      } catch (err) {
        if (isTaken(err)) await this.reclaim(port)
        else this.#log.warn({ err, port }, 'failed to open a port; retrying')
      }
    }
  }
}
