const capacity = 16_384

/** The state digests after recent entries, so that replicas can be compared at the same index. */
export class DigestHistory {
  readonly #indexes = new Float64Array(capacity)
  readonly #digests = new Float64Array(capacity)
  #count = 0

  constructor(index: number, digest: number) {
    this.push(index, digest)
  }

  /** Adds a digest. Indexes must increase, and entries that change nothing may be skipped. */
  push(index: number, digest: number): void {
    const slot = this.#count++ % capacity
    this.#indexes[slot] = index
    this.#digests[slot] = digest
  }

  /** Returns the digest at `index`, or undefined if it is no longer retained. */
  at(index: number): number | undefined {
    for (let back = 1; back <= Math.min(this.#count, capacity); back++) {
      const slot = (this.#count - back) % capacity
      if ((this.#indexes[slot] ?? 0) <= index) return this.#digests[slot]
    }
    return undefined
  }
}
