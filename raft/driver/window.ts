/**
 * A queue of consecutively numbered values, which are looked up by number and removed mostly in order. A Map is too
 * slow, because finding its oldest key walks over all deleted keys.
 */
export class Window<T> {
  #items: (T | undefined)[] = []
  /** The number of #items[0]. */
  #base: number
  /** All items before this position have been removed. */
  #head = 0
  #size = 0

  constructor(first: number) {
    this.#base = first
  }

  get size(): number {
    return this.#size
  }
  /** The number that the next value gets. */
  get next(): number {
    return this.#base + this.#items.length
  }
  /** The smallest number in the window, or `next` if the window is empty. */
  get first(): number {
    return this.#base + this.#head
  }

  add(value: T): number {
    this.#size++
    return this.#base + this.#items.push(value) - 1
  }

  get(n: number): T | undefined {
    return this.#items[n - this.#base]
  }

  take(n: number): T | undefined {
    const at = n - this.#base
    const value = this.#items[at]
    if (value === undefined) return undefined
    this.#items[at] = undefined
    this.#size--
    while (this.#head < this.#items.length && this.#items[this.#head] === undefined) this.#head++
    this.#trim()
    return value
  }

  /** Calls `f` for each value. `f` may remove values, and values that it adds are also visited. */
  each(f: (value: T) => void): void {
    for (let n = this.first; n < this.next; n++) {
      const value = this.get(n)
      if (value !== undefined) f(value)
    }
  }

  /** Moves what is left to the front when at least half is gone, so each value moves once on average. */
  #trim(): void {
    if (this.#head < 256 || this.#head * 2 < this.#items.length) return
    this.#items = this.#items.slice(this.#head)
    this.#base += this.#head
    this.#head = 0
  }
}
