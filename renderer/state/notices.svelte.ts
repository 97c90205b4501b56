import { problemFrom, problemText } from '../api/client.ts'
import { attempt, Drafts } from './drafts.ts'

export interface Notice {
  readonly id: number
  readonly kind: 'good' | 'bad'
  readonly text: string
  readonly hint?: string
  /** When the notification was created, in ms since the epoch. */
  readonly at: number
  readonly undo?: (() => Promise<void>) | undefined
}

const shownMs = 6000
const undoMs = 15_000
const historyMs = 7 * 86_400_000
const maxPastNotices = 50

/**
 * Holds the notifications about the user's actions. Errors stay until dismissed. The history survives a
 * reload, and the bell also lists the experiments that ended while the console was closed.
 */
export class Notices {
  #items = $state.raw<readonly Notice[]>([])
  #past = $state.raw<readonly Notice[]>([])
  #since = $state(Date.now())
  #seen = $state(Date.now())
  #last = 0
  #saved: { past: Drafts; seenKey: string } | undefined

  get items(): readonly Notice[] {
    return this.#items
  }
  get past(): readonly Notice[] {
    return this.#past
  }
  /** The start of the history, in ms since the epoch. */
  get since(): number {
    return this.#since
  }
  /** When the user last viewed the list, in ms since the epoch. */
  get seen(): number {
    return this.#seen
  }

  /** Loads the history of a user who has logged in. */
  restore(user: string): void {
    this.#saved = { past: new Drafts(user, ':notices'), seenKey: `submarine.seen.${user}` }
    const { past, seenKey } = this.#saved
    this.#past = attempt(() => JSON.parse(past.read() ?? '') as Notice[]) ?? []
    this.#last = Math.max(this.#last, ...this.#past.map(({ id }) => id))
    this.#since = Date.now() - historyMs
    const seen = Number(attempt(() => localStorage.getItem(seenKey)))
    if (seen) this.#seen = seen
    else this.look()
  }

  look(): void {
    this.#seen = Date.now()
    attempt(() => this.#saved && localStorage.setItem(this.#saved.seenKey, String(this.#seen)))
  }

  /** Clears the history, so that the next user cannot see it. */
  forget(): void {
    this.#saved = undefined
    this.#items = this.#items.filter(({ undo }) => !undo)
    this.#past = []
    this.#since = this.#seen = Date.now()
  }

  good(text: string, undo?: Notice['undo']): void {
    const { id } = this.#add({ kind: 'good', text, undo })
    setTimeout(() => this.dismiss(id), undo ? undoMs : shownMs)
  }

  bad(what: string, error: unknown): void {
    const { message, hint, errors } = problemFrom(error)
    if (errors?.length) this.#add({ kind: 'bad', text: `${what}: ${problemText(error)}` })
    else this.#add({ kind: 'bad', text: `${what}: ${message}`, hint })
  }

  /** Runs `act` and shows `done` or `failed`. Resolves to true on success. */
  async outcome(act: () => Promise<unknown>, done: string, failed: string): Promise<boolean> {
    try {
      await act()
    } catch (error) {
      this.bad(failed, error)
      return false
    }
    this.good(done)
    return true
  }

  dismiss(id: number): void {
    this.#items = this.#items.filter((item) => item.id !== id)
  }

  #add(notice: Omit<Notice, 'id' | 'at'>): Notice {
    const added = { ...notice, id: ++this.#last, at: Date.now() }
    this.#past = [...this.#past, added].slice(-maxPastNotices)
    this.#saved?.past.keep(JSON.stringify(this.#past))
    this.#items = [...this.#items, added].slice(-5)
    return added
  }
}
