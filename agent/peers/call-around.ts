export interface CallAroundOptions {
  /** This node's id. */
  readonly self: string
  readonly leader: () => string | null
  /** Ids of all nodes, this one included, in the same order each time. */
  readonly nodes: () => readonly string[]
  /** Ids of those that vote. */
  readonly voters: () => readonly string[]
  /** Never throws. */
  readonly isThere: (node: string) => Promise<boolean>
}

/**
 * Without a leader's answer, this host may have moved and nobody finds it any more: every request carries its address, so
 * asking the others lets them find it again. Each round asks the voters, of whom one leads next, and one learner. Were
 * everybody to ask everybody, twenty nodes would begin 342 TLS handshakes just when the new leader needs its own.
 */
export class CallAround {
  readonly #options: CallAroundOptions
  readonly #answers = new Map<string, boolean>()
  #calling = false
  #rounds = 0

  constructor(options: CallAroundOptions) {
    this.#options = options
  }

  /** Whether it answered when it was last asked; undefined when it was not since a leader was heard. */
  answered(node: string): boolean | undefined {
    return this.#answers.get(node)
  }

  /** A leader tells how everybody is. */
  forget(): void {
    if (this.#answers.size) this.#answers.clear()
  }

  /** One more round, unless one is under way. */
  ask(): void {
    if (this.#calling) return
    this.#calling = true
    const asked = this.#next().map(async (node) => this.#answers.set(node, await this.#options.isThere(node)))
    void Promise.all(asked).then(() => (this.#calling = false))
  }

  #next(): string[] {
    const { self, leader, nodes, voters } = this.#options
    const [all, voting] = [nodes(), voters()]
    const others = all.filter((node) => node !== self && node !== leader())
    const learners = others.filter((node) => !voting.includes(node))
    // Each begins with another one, or all would ask the same.
    const learner = learners[(all.indexOf(self) + this.#rounds++) % learners.length]
    return others.filter((node) => node === learner || voting.includes(node))
  }
}
