import { problemFrom, problemText } from '../api/client.ts'

export interface Notice {
  readonly id: number
  readonly kind: 'good' | 'bad'
  readonly text: string
  readonly hint?: string
  /** When the notification was created, in ms since the epoch. */
  readonly at: number
}

const shownMs = 6000
const maxPastNotices = 50

/**
 * Holds the notifications about the user's actions. Errors stay until dismissed. The history lasts until
 * logout or reload.
 */
export class Notices {
  #items = $state.raw<readonly Notice[]>([])
  #past = $state.raw<readonly Notice[]>([])
  #since = $state(Date.now())
  #seen = $state(Date.now())
  #last = 0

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

  look(): void {
    this.#seen = Date.now()
  }

  /** Clears the history, so that the next user cannot see it. */
  forget(): void {
    this.#past = []
    this.#since = this.#seen = Date.now()
  }

  good(text: string): void {
    const { id } = this.#add({ kind: 'good', text })
    setTimeout(() => this.dismiss(id), shownMs)
  }

  bad(what: string, error: unknown): void {
    const { message, hint, code, errors } = problemFrom(error)
    if (errors?.length) this.#add({ kind: 'bad', text: `${what}: ${problemText(error)}` })
    else this.#add({ kind: 'bad', text: `${what}: ${message} (${code})`, hint })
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
    this.#items = [...this.#items, added].slice(-5)
    return added
  }
}
