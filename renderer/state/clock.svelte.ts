/** A shared clock that ticks once per second, for ages and durations. */
class Clock {
  #now = $state(Date.now())

  constructor() {
    setInterval(() => (this.#now = Date.now()), 1000)
  }

  get now(): number {
    return this.#now
  }
}

export const clock = new Clock()
