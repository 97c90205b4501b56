import { ProblemError } from '../../../contract/index.ts'
import type { Context } from './context.ts'

const mostWarnings = 15

/** Whether a retry of the same request would fail again. */
export const isPermanent = (error: unknown): error is ProblemError =>
  error instanceof ProblemError &&
  ['invalid_request', 'too_large', 'conflict', 'storage_quota_exceeded'].includes(error.code)

/** Collects what a request had to skip. The client has no way to show it, so the run does. */
export class Warnings {
  readonly #lines = new Set<string>()

  /** `what` completes the sentence "Skipped …". */
  add(what: string, reason: string): void {
    if (this.#lines.size < mostWarnings)
      this.#lines.add(`Skipped ${what.slice(0, 150)}. ${reason.slice(0, 300)}`)
  }

  /** Adds a warning for a refusal, and throws any other error again. */
  addRefusal(what: string, error: unknown): void {
    if (!isPermanent(error)) throw error
    this.add(what, error.message)
  }

  /** Adds the warnings to those of a run, which retains the newest. Never rejects. */
  async save({ runs, caller }: Context, id: string): Promise<void> {
    if (!this.#lines.size) return
    // A full or deleted run cannot take a warning either.
    await runs.warn(caller, id, this.#lines).catch(() => undefined)
  }
}
