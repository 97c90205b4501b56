import { withoutSecrets } from './journal.ts'

/** Tells the user what failed, and why. `message` is a full sentence. */
export type Report = (message: string, cause: unknown) => void

/** Returns the text of an error for a dialog. */
export const causeText = (cause: unknown): string =>
  withoutSecrets(cause instanceof Error ? cause.message : String(cause)).slice(0, 1000)

/** Returns a `Report` that logs every failure and shows it. A failure that repeats in a loop opens only one dialog. */
export function createReport(
  note: (line: string) => void,
  showError: (message: string, detail: string) => Promise<unknown>,
): Report {
  const open = new Set<string>()
  return (message, cause) => {
    note(`${message} ${(cause instanceof Error && cause.stack) || String(cause)}`)
    if (open.has(message)) return
    open.add(message)
    void showError(message, causeText(cause)).then(() => open.delete(message), note)
  }
}
