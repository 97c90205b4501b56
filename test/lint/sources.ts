/** The text of files, by their paths from the repository's root. */
export type Sources = ReadonlyMap<string, string>

/** One violation of a lint rule. */
export interface Finding {
  readonly file: string
  readonly line: number
  readonly message: string
}

/** Returns the 1-based line number of a character offset. */
export const lineAt = (text: string, offset: number): number => text.slice(0, offset).split('\n').length

/** Returns whether the file is a test, a benchmark or code that only supports them. */
export const isTestCode = (file: string): boolean =>
  /^(test|bench|raft\/scenarios)\/|\/(testing|fixtures)\/|\.test\.ts$/.test(file)
