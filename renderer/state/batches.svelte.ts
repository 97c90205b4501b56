import { askBeforeLeaving } from './leaving.ts'

/** An action that is applied to several objects in sequence. */
export interface Batch {
  readonly title: string
  readonly of: number
  done: number
  readonly stop: () => void
}

/** Runs batches in the background until they finish, the user cancels them or the window closes. */
export class Batches {
  #items = $state<Batch[]>([])

  get items(): readonly Batch[] {
    return this.#items
  }

  /** Cancels all batches, so that none continues under the next login. */
  end(): void {
    for (const { stop } of this.#items) stop()
  }

  /** Applies `act` to each object, and resolves to the number processed. `act` must report its own failures. */
  async run<T>(title: string, objects: readonly T[], act: (one: T) => Promise<void>): Promise<number> {
    let stopped = false
    this.#items.push({ title, of: objects.length, done: 0, stop: () => (stopped = true) })
    // Use Svelte's proxy, because changes to the original object are not reactive.
    const batch = this.#items.at(-1) as Batch
    const all = async () => {
      for (const one of objects) {
        if (stopped) return
        await act(one)
        batch.done++
      }
    }
    try {
      await askBeforeLeaving(all())
      return batch.done
    } finally {
      this.#items = this.#items.filter((item) => item !== batch)
    }
  }
}
