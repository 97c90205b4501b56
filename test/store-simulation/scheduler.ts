// Decides the order of everything that happens. Code runs only from one pause point to the next, and time is virtual.
import { AsyncLocalStorage } from 'node:async_hooks'
import type { Rng } from '../../raft/testing/rng.ts'

/** One run of an agent, from its start to its crash. */
export interface AgentProcess {
  readonly node: string
  /** The scheduler's time at the start, in ms. */
  readonly startedAt: number
  /** Returns the wall clock of the host, in ms since 1970. */
  readonly wallClock: () => number
  /** Each function closes a file or a connection, as the kernel does after a crash. */
  readonly descriptors: Set<() => void>
}

/** A piece of work, such as a save, with all that it causes on other nodes. */
export interface Operation {
  readonly kind: string
  readonly name: string
  readonly agent: AgentProcess
  /** Returns whether the operation stalls at a pause point. */
  stallsAt: (point: string) => boolean
  isStalled: boolean
}

/** Says for whom code is running, and where. */
export interface Context {
  readonly scheduler: Scheduler
  readonly operation: Operation
  readonly agent: AgentProcess
}

interface Waiter {
  readonly context: Context
  readonly wake: () => void
}

/** The context of the running code. It is empty for the simulation's own code. */
export const contexts = new AsyncLocalStorage<Context>()
const realImmediate = setImmediate
const maxTurns = 20_000

/** The length of a day, in ms. */
export const dayMs = 24 * 3600_000

/** Waits until the scheduler continues the calling code, which never happens after a crash. */
export function pausePoint(point: string): Promise<void> {
  const context = contexts.getStore()
  return new Promise((wake) => (context ? context.scheduler.pauses.push({ context, point, wake }) : wake()))
}

/** Runs operations in an order that depends only on the seed. */
export class Scheduler {
  /** The virtual monotonic time, in ms. */
  now = 0
  pauses: (Waiter & { readonly point: string; hasStalled?: true })[] = []
  readonly timers = new Map<Waiter, number>()
  readonly running = new Set<Operation>()
  readonly steps: string[] = []
  isNoting = true
  /** Once it is false, no operation stalls, not even a request that has outlived its operation. */
  mayStall = true
  readonly rng: Rng
  readonly #killed = new Set<AgentProcess>()
  #count = 0
  /** Is called whenever all code has come to rest. */
  onRest = (): void => undefined
  /** Is called when a blob's file has been deleted. */
  onBlobDeleted = (_sha256: string, _by: Context): void => undefined

  constructor(rng: Rng) {
    this.rng = rng
  }

  /** Adds a line to the steps that a failure prints. */
  note(text: string): void {
    if (this.isNoting) this.steps.push(`${(this.now / 1000).toFixed(1).padStart(10)} s  ${text}`)
  }

  /** Calls `work` as an agent's background work, which never stalls. */
  inBackground<T>(agent: AgentProcess, work: () => T): T {
    const operation = this.#operation('background', 'background work', agent, () => false)
    return contexts.run({ scheduler: this, operation, agent }, work)
  }

  /** Starts an operation, which makes progress during `run`. Its result or error becomes a step. */
  start(
    { kind, name, agent, stallsAt }: Pick<Operation, 'kind' | 'name' | 'agent' | 'stallsAt'>,
    work: () => Promise<unknown>,
    onError: (error: Error) => void,
  ): Operation {
    const operation = this.#operation(kind, `#${++this.#count} ${name} on ${agent.node}`, agent, stallsAt)
    this.note(`${operation.name} starts`)
    this.running.add(operation)
    void contexts
      .run({ scheduler: this, operation, agent: operation.agent }, async () => work())
      .then(
        () => this.note(`${operation.name} is done`),
        (error: Error) => {
          this.note(`${operation.name} fails: ${error.message}`)
          onError(error)
        },
      )
      .finally(() => this.running.delete(operation))
    return operation
  }

  #operation(kind: string, name: string, agent: AgentProcess, stallsAt: Operation['stallsAt']): Operation {
    return { kind, name, agent, stallsAt, isStalled: false }
  }

  /** Continues all operations until each has ended, has stalled, or waits for a timer or another operation. */
  async run(): Promise<void> {
    for (let turns = 0; ; turns++) {
      // No real I/O is pending, so one turn of the event loop runs everything that can run.
      await new Promise((resolve) => realImmediate(resolve))
      this.onRest()
      const ready = this.pauses.filter(
        ({ context }) => !(this.mayStall && context.operation.isStalled) && !this.#killed.has(context.agent),
      )
      if (!ready.length) return
      const pause = this.rng.pick(ready)
      const { operation, agent } = pause.context
      if (turns > maxTurns) throw new Error(`${operation.name} is in a busy loop, at: ${pause.point}`)
      if (this.mayStall && !pause.hasStalled && operation.stallsAt(pause.point)) {
        operation.isStalled = pause.hasStalled = true
        this.note(`${operation.name} stalls on ${agent.node} before: ${pause.point}`)
        continue
      }
      this.pauses.splice(this.pauses.indexOf(pause), 1)
      pause.wake()
    }
  }

  /** Lets time pass in one leap, and then fires the timers that are due. */
  async pass(ms: number): Promise<void> {
    this.now += ms
    for (const [timer] of [...this.timers].sort((a, b) => a[1] - b[1])) {
      if ((this.timers.get(timer) ?? Infinity) > this.now) continue
      this.timers.delete(timer)
      if (!this.#killed.has(timer.context.agent)) contexts.run(timer.context, timer.wake)
      await this.run()
    }
    await this.run()
  }

  /** Ends a process as SIGKILL does: none of its code runs again, not even a `finally` block. */
  kill(agent: AgentProcess): void {
    // A late reply makes it reach one more pause point, so dropping its present ones would not be enough.
    this.#killed.add(agent)
    for (const operation of this.running) {
      if (operation.agent !== agent) continue
      // The requests that it has sent still arrive.
      operation.isStalled = false
      operation.stallsAt = () => false
      this.running.delete(operation)
    }
    for (const close of agent.descriptors) close()
  }
}
