import type { Env } from '../../raft/driver/env.ts'
import type { World } from './world.ts'

/** Returns a promise that never settles, as in a dead process. A shared promise would leak its waiters. */
export const never = () => new Promise<never>(() => {})

/**
 * The lifetime of one process. All external events go through `enter`, which delays them during a pause and drops them
 * after a crash.
 */
export class Life {
  readonly #world: World
  alive = true
  #pausedUntil = 0
  #waiting: (() => void)[] = []
  /** The rate and the offset of this machine's clock. */
  readonly #rate: number
  #offset: number
  #deaths: (() => void)[] = []

  constructor(world: World) {
    this.#world = world
    this.#rate = world.rng.core.between(0.9, 1.1)
    this.#offset = world.rng.core.between(0, 1e6)
  }

  get paused(): boolean {
    return this.#pausedUntil > this.#world.now
  }

  /** Runs f now, after the pause, or never. */
  enter(f: () => void): void {
    if (!this.alive) return
    if (this.paused) this.#waiting.push(f)
    else f()
  }

  schedule(delay: number, f: () => void): void {
    this.#world.clock.schedule(delay, () => this.enter(f))
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.schedule(ms, resolve))
  }

  onDeath(f: () => void): void {
    if (this.alive) this.#deaths.push(f)
    else f()
  }

  die(): void {
    if (!this.alive) return
    this.alive = false
    this.#waiting = []
    for (const f of this.#deaths) f()
  }

  /** Simulates SIGSTOP, which the process cannot observe. */
  pause(ms: number): void {
    this.#pausedUntil = Math.max(this.#pausedUntil, this.#world.now + ms)
    this.#world.clock.schedule(ms, () => this.#goOn())
  }

  /** Simulates SIGCONT, and delivers the overdue timers and input. */
  goOn(): void {
    this.#pausedUntil = 0
    this.#goOn()
  }

  #goOn(): void {
    if (this.paused) return
    const waiting = this.#waiting
    this.#waiting = []
    for (const f of waiting) this.schedule(0, f)
  }

  jump(ms: number): void {
    this.#offset += ms
  }

  env(): Env {
    const { rng } = this.#world
    return {
      now: () => this.#world.now * this.#rate + this.#offset,
      random: () => rng.core.float(),
      after: (ms, f) => {
        let on = true
        this.schedule(ms / this.#rate, () => on && f())
        return () => void (on = false)
      },
      defer: (f) => this.schedule(rng.core.float() * 0.2, f),
    }
  }
}
