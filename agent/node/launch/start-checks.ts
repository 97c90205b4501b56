import { setTimeout as delay } from 'node:timers/promises'
import type { Message } from '../../../contract/messages/catalog.ts'
import { unhealthyCode } from '../../state/nodes/node-health.ts'
import { isDiskFull } from '../../store/space.ts'
import type { Health } from '../attempt/context.ts'
import { StartFailure } from '../attempt/runtime.ts'

/** A start that fails for a passing reason is repeated every few seconds, and needs no self-test each time. */
const testEveryMs = 10_000
/** Docker's requests do not fail while containerd is down. They wait. */
const stalledMs = 20_000

/** Finds out whether the failures of one attempt's start are the fault of the node or of the job. */
export class StartChecks {
  readonly #health: Health
  /** A job whose own image fills the disk must not go on to fill that of the next node. */
  readonly #hadSpace: boolean
  #testedAt = -Infinity
  #progressAt = performance.now()
  #hasRepeated = false
  #mayBeRunning = false
  /** Aborts when the attempt leaves the node, which ends its pull. */
  readonly #left = new AbortController()

  constructor(health: Health) {
    this.#health = health
    this.#hadSpace = health.imageDisk() === 'ok'
  }

  /** Call this whenever a pull makes progress. */
  progressed(): void {
    this.#progressAt = performance.now()
  }

  /** Makes the request that starts the command. Throws instead if the attempt has left the node. */
  async guardStart(request: () => Promise<void>): Promise<void> {
    this.#left.signal.throwIfAborted()
    this.#mayBeRunning = true
    await request().catch((error: unknown) => {
      if (error instanceof StartFailure) this.#mayBeRunning = false
      throw error
    })
  }

  /**
   * Calls the runtime's `start`, and tests the node if that fails or stalls. Throws StartFailure `node_unhealthy` if the
   * node is at fault. Like `start`, it throws an error that is no StartFailure if it should be repeated.
   */
  async run<T>(start: (signal: AbortSignal) => Promise<T>, signal: AbortSignal): Promise<T> {
    if (this.#health.imageDisk() === 'full') await this.#test()
    this.progressed()
    const starting = start(AbortSignal.any([signal, this.#left.signal]))
    const settled = Promise.allSettled([starting])
    while (!(await Promise.race([settled, delay(1000, undefined, { ref: false })]))) {
      this.#leaveFor(this.#health.fault())
      if (performance.now() - this.#progressAt < stalledMs) continue
      this.#progressAt = performance.now()
      void this.#health.check()
    }
    return starting.catch(async (error: unknown) => {
      throw signal.aborted ? error : await this.#judge(error)
    })
  }

  async #judge(error: unknown): Promise<unknown> {
    if (isDiskFull(error) && this.#hadSpace) return error
    if (!(error instanceof StartFailure)) {
      if (performance.now() - this.#testedAt >= testEveryMs) await this.#test(error)
      return error
    }
    const isRefused = error.text.key === 'start.container'
    if (isRefused || error.code === 'image_missing') await this.#test(error)
    if (!isRefused || this.#hasRepeated) return error
    // The node's fault may have ended just before the test.
    this.#hasRepeated = true
    return new Error(error.message, { cause: error })
  }

  async #test(error?: unknown): Promise<void> {
    const fault = await this.#health.check({ lacksSpace: isDiskFull(error) })
    this.#testedAt = performance.now()
    this.#leaveFor(fault)
  }

  #leaveFor(fault: Message | undefined): void {
    // Without the engine's answer, the command may be running, and must not start a second time elsewhere.
    if (!fault || this.#mayBeRunning) return
    this.#left.abort(new Error('the attempt has left this node'))
    throw new StartFailure(unhealthyCode, fault)
  }
}
