import { ask, failureOf } from '../host/tool.ts'
import { type DiskUsage, measureUsage } from '../host/disk/usage.ts'

/** Access to the files of a volume, on this node's disk or on shared storage. */
export interface VolumeFiles {
  measure(signal: AbortSignal): Promise<DiskUsage>
  /** Runs find(1) on the volume, and returns its output even if it failed for some files. */
  find(expression: readonly string[]): Promise<string | undefined>
}

export const localFiles = (directory: string): VolumeFiles => ({
  measure: (signal) =>
    measureUsage(directory, { folders: [], bytes: 0, mounts: [], pids: [] }, { allThreads: false, signal }),
  find: (expression) =>
    ask('find', [directory, ...expression], 600_000).catch((error: unknown) => failureOf(error).stdout),
})
