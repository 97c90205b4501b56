/** A larger difference between two checks is a jump, not drift. */
const driftMs = 60_000

/** Detects changes to the wall clock by comparing it with a monotonic clock. */
export class ClockJumps {
  readonly #wall: () => number
  readonly #steady: () => number
  #apart: number
  #last = -Infinity

  constructor(wall: () => number, steady: () => number) {
    this.#wall = wall
    this.#steady = steady
    this.#apart = wall() - steady()
  }

  /** Returns the milliseconds since the last jump, or Infinity if there was none. */
  sinceLast(): number {
    const steady = this.#steady()
    const apart = this.#wall() - steady
    if (Math.abs(apart - this.#apart) > driftMs) this.#last = steady
    this.#apart = apart
    return steady - this.#last
  }
}
