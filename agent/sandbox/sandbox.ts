import type { InputOf, Operation, OutputOf } from './protocol.ts'

export interface SandboxRequest<O extends Operation> {
  readonly operation: O
  readonly input: InputOf<O>
  /** The program runs with the IDs of this user. */
  readonly user: { readonly uid: number; readonly groups: readonly number[] }
}

export interface SandboxOptions<O extends Operation, T> {
  readonly signal: AbortSignal
  readonly onBytes?: ((total: number) => void) | undefined
  /** Runs before the program, with the host path of `content` in its working directory. */
  readonly prepare?: ((content: string) => Promise<void>) | undefined
  /** Runs after the program has ended. `content` is untrusted, and is deleted afterwards unless it was moved. */
  readonly take: (output: OutputOf<O>, content: string) => T | Promise<T>
}

/** Runs one operation on untrusted data, with no more rights than a task of the user has. */
export interface Sandbox {
  /** Throws the operation's ProblemError, `disk_low`, or the signal's abort reason. */
  run<O extends Operation, T>(request: SandboxRequest<O>, options: SandboxOptions<O, T>): Promise<T>
}
