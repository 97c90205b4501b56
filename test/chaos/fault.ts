/** An active fault: its description, and a function that undoes it. */
export interface Fault {
  readonly what: string
  undo(): Promise<void> | void
}
