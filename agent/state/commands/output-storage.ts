import type { OutputTarget } from '../rows/cluster.ts'

export type OutputStorageCommand =
  | { type: 'outputs.storage'; target: Omit<OutputTarget, 'state'> | null }
  /** A log or a tree of a task is complete on the target with this position. */
  | { type: 'task.moved'; task: string; sha256: string; target: number }
