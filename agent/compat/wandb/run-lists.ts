import { hash } from 'node:crypto'

const maxNames = 100_000
const maxIds = 500_000
const maxLists = 200

/**
 * Remembers the results of recent searches for their later pages. These then need no search, and neither repeat nor
 * skip a run whose summary has changed meanwhile.
 */
export class RunLists {
  readonly #lists = new Map<string, readonly string[]>()
  readonly #ids = new Map<string, string>()

  /** Newer clients ask for each listed run again by its name. For a moved run, that would take a search each time. */
  noteId(project: number, name: string, id: string): void {
    if (this.#ids.size >= maxNames) this.#ids.clear()
    const isUnique = (this.idOf(project, name) ?? id) === id
    this.#ids.set(hash('sha256', `${project} ${name}`), isUnique ? id : '')
  }

  /** Returns the noted ID, or "" if several runs have the name. It checks no permissions. */
  idOf(project: number, name: string): string | undefined {
    return this.#ids.get(hash('sha256', `${project} ${name}`))
  }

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
