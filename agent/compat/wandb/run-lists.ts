const maxIds = 500_000
const maxLists = 200

/**
 * Remembers the results of recent searches for their later pages. These then need no search, and neither repeat nor
 * skip a run whose summary has changed meanwhile.
 */
export class RunLists {
  readonly #lists = new Map<string, readonly string[]>()

  /** Returns the IDs of a list, and forgets it until it is saved again. */
  take(key: string): readonly string[] | undefined {
    const ids = this.#lists.get(key)
    this.#lists.delete(key)
    return ids
  }

  /** Saves a list, and forgets the oldest ones if there are too many. */
  save(key: string, ids: readonly string[]): void {
    let total = this.#lists.values().reduce((sum, { length }) => sum + length, ids.length)
    for (const oldest of this.#lists.keys())
      if (total > maxIds || this.#lists.size >= maxLists) total -= this.take(oldest)?.length ?? 0
    this.#lists.set(key, ids)
  }
}
