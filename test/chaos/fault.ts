/** A fault under way: what was done to whom, and how it is undone. */
export interface Fault {
  readonly what: string
  undo(): Promise<void> | void
}
