export interface CallAroundOptions {
  /** This node's id. */
  readonly self: string
  readonly leader: () => string | null
  /** Returns the IDs of all nodes, including this one, in a stable order. */
  readonly nodes: () => readonly string[]
  /** Returns the node IDs of the voters. */
  readonly voters: () => readonly string[]
  /** Probes a node. Never throws. */
  readonly isThere: (node: string) => Promise<boolean>
}

/**
 * Contacts other nodes while no leader responds. Each request carries this node's address, so the others can find it if
 * it has moved. A round probes only the voters and one learner, because 20 nodes probing each other would start 342 TLS
 * handshakes during an election.
 */
export class CallAround {
  readonly #options: CallAroundOptions
  readonly #answers = new Map<string, boolean>()
  #calling = false
  #rounds = 0

  constructor(options: CallAroundOptions) {
    this.#options = options
  }

  /**
   * Whether the node responded to the last probe, or undefined if it has not been probed since a leader was last heard.
   */
  answered(node: string): boolean | undefined {
    return this.#answers.get(node)
  }

  /** Discards the results, because a leader is reporting liveness again. */
  forget(): void {
    if (this.#answers.size) this.#answers.clear()
  }

  /** Starts a round of probes, unless one is in progress. */
  ask(): void {
    if (this.#calling) return
    this.#calling = true
    const probes = this.#next().map(async (node) =>
      this.#answers.set(node, await this.#options.isThere(node)),
    )
    void Promise.all(probes).then(() => (this.#calling = false))
  }

  #next(): string[] {
    const { self, leader, nodes, voters } = this.#options
    const all = nodes()
    const voting = voters()
    const others = all.filter((node) => node !== self && node !== leader())
    const learners = others.filter((node) => !voting.includes(node))
    // Each node starts at a different offset, so that they do not all probe the same learner.
    const learner = learners[(all.indexOf(self) + this.#rounds++) % learners.length]
    return others.filter((node) => node === learner || voting.includes(node))
  }
}
