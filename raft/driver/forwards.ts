import type { ProposeMessage, Term } from '../core/types.ts'

interface Outgoing {
  readonly number: number
  readonly commands: Uint8Array[]
  bytes: number
}

/** Collects commands for the leader, so that concurrent commands share messages of limited size. */
export class Outbox {
  readonly #maxBytes: number
  #last = 0
  #messages: Outgoing[] = []

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** Adds a command, and returns the number of the message that will carry it. */
  add(command: Uint8Array): number {
    let m = this.#messages.at(-1)
    if (!m || m.bytes + command.length > this.#maxBytes)
      this.#messages.push((m = { number: ++this.#last, commands: [], bytes: 0 }))
    m.commands.push(command)
    m.bytes += command.length
    return m.number
  }

  take(): readonly Outgoing[] {
    const all = this.#messages
    this.#messages = []
    return all
  }
}

/** The reordering window. A message that is overtaken by this many later ones counts as lost. */
const WINDOW = 64

/**
 * Records which forwarded messages this leader has handled in its term. Rejecting a message that it has not handled
 * is certain.
 */
export class Arrivals {
  #term: Term = 0
  /** For each origin, slot `n % WINDOW` holds the highest message number n that was handled. */
  readonly #handled = new Map<number, number[]>()

  /** Returns whether this is the first copy of the message. It returns true at most once per message. */
  first({ term, origin, number }: ProposeMessage): boolean {
    if (term !== this.#term) this.#handled.clear()
    this.#term = term
    let numbers = this.#handled.get(origin)
    if (!numbers) this.#handled.set(origin, (numbers = new Array<number>(WINDOW).fill(0)))
    const at = number % WINDOW
    if (number <= (numbers[at] ?? 0)) return false
    numbers[at] = number
    return true
  }
}
