import type { StoredOutput } from '../state.ts'

/** Commands about outputs that are not stored. */
export type UnsavedCommand =
  /** Asks the nodes to save the unsaved files of a workload. */
  | { type: 'workload.save'; id: string }
  /** Asks the nodes to delete the unsaved files of some attempts, or only those at `path`. */
  | {
      type: 'workload.delete_unsaved'
      id: string
      attempts: readonly { readonly task: string; readonly attempt: number }[]
      path?: string | undefined
    }
  /** A node reports the unsaved files that it has of an attempt. `handled` is the ID of the request that it has finished. */
  | {
      type: 'task.unsaved'
      task: string
      attempt: number
      node: string
      files: number
      bytes: number
      torn: boolean
      handled?: number | undefined
      cause?: string | undefined
      /** The node has deleted the files, because their owner had filled its disk. */
      discarded?: true | undefined
    }
  /** Publishes outputs with more files. `complete`: none is left on the node. `intact`: none had disappeared from it. */
  | {
      type: 'task.saved'
      task: string
      attempt: number
      outputs: StoredOutput
      complete: boolean
      intact: boolean
    }
