import path from 'node:path'

import type { ProcessId } from '../../host/proc.ts'

/** Files of one attempt, shared by the agent and the shim that outlives it. */
export function filesIn(directory: string) {
  const at = (name: string) => path.join(directory, name)
  return {
    /** The command to run. It is written before anything starts. */
    launch: at('launch.json'),
    /** Created by the shim that runs the command. A second shim finds it and exits. */
    claim: at('claim'),
    running: at('running.json'),
    spool: at('log'),
    exit: at('exit.json'),
  }
}

/** The exit code of a shim that found the disk full. It has not claimed the attempt, and cannot write an error. */
export const diskFullExit = 28

export interface ProcessLaunch {
  readonly task: string
  readonly attempt: number
  readonly command: readonly string[]
  /** Whether the command starts with the supervisor, which passes SIGTERM on. */
  readonly isSupervised?: true
  readonly cwd: string
  readonly env: Readonly<Record<string, string>>
}

export interface Claim {
  readonly shim: ProcessId
  readonly bootId: string
}

export interface Running {
  /** Null if the process exited before it could be identified. */
  readonly leader: ProcessId | null
  readonly startedAt: string
}
