import type { Applied, Command } from '../state/commands.ts'
import type { State } from '../state/state.ts'

/**
 * Moves objects toward their desired state. Controllers run on the leader only, and must be able to start from the
 * replicated state alone, because the next leader remembers nothing.
 */
export interface Controller {
  /** Identifies the controller in the agent's log. */
  readonly name: string
  /** Returns the IDs that may need work. Called when this agent becomes the leader or restores a snapshot. */
  all(state: State): Iterable<string>
  /** Returns the IDs that an applied log entry may have affected. Called for every entry, so it must be cheap. */
  affected(applied: Applied, state: State): Iterable<string>
  /** Reports IDs whose inputs outside the state have changed. Returns a function that unsubscribes. */
  subscribe?(enqueue: (id: string) => void): () => void
  /** Decides what to do for one ID, whose object may no longer exist. `now` is the wall clock in milliseconds. */
  reconcile(state: State, id: string, now: number): Reconciled
}

export interface Reconciled {
  /** Proposed in order. If one is refused, the others are still proposed, and the ID is retried with back-off. */
  readonly commands?: readonly Command[]
  /**
   * Slow work, such as a submission that fetches code. It runs after the commands, and does not delay other IDs. The ID
   * is not reconciled while it runs, and is retried with back-off if it rejects. It may outlast the leadership, so `apply`
   * must refuse what two leaders would otherwise do twice.
   */
  readonly effect?: () => Promise<void>
  /** When to reconcile the ID again even if nothing changes, as wall-clock milliseconds. */
  readonly runAt?: number
}
