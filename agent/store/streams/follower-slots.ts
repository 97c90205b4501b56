import { Lane } from '../disk.ts'

/** Half of the connections that an agent accepts from one peer. The rest are for Raft, files and shells. */
export const maxFollowersPerNode = 256

/** Limits the connections that readers hold open to follow other nodes' streams. Further readers poll instead. */
export class FollowerSlots {
  readonly #nodes = new Map<string, { open: number; readonly polls: Lane }>()

  /** Returns a function that frees the slot, or undefined if all slots for the node are taken. */
  take(node: string): (() => void) | undefined {
    const slots = this.#of(node)
    if (slots.open >= maxFollowersPerNode) return undefined
    slots.open++
    return () => void slots.open--
  }

  /** Runs the polls of a node one at a time, so that they share a connection. */
  poll<T>(node: string, request: () => Promise<T>): Promise<T> {
    return this.#of(node).polls.run(request)
  }

  #of(node: string) {
    const slots = this.#nodes.get(node) ?? { open: 0, polls: new Lane() }
    this.#nodes.set(node, slots)
    return slots
  }
}
