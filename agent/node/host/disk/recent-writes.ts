import { readFile } from 'node:fs/promises'
import { within } from '../deadline.ts'
import { ask, failureOf } from '../tool.ts'

const searchMs = 30_000

/** wandb, MLflow's file store and Ray go on writing these in the background while the script hangs. */
const backgroundFiles = [
  '*/wandb/*.log',
  '*/run-*.wandb',
  '*/wandb-summary.json',
  '*/metrics/system',
  '*/ray/session_*',
]

/**
 * Returns whether a file below the directories has changed after `since` (ms since 1970), or undefined if they could not
 * be searched completely. A child process searches, because a directory may be on a dead file server.
 */
export async function hasChangedFiles(
  directories: readonly string[],
  since: number,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const skipped = backgroundFiles.flatMap((pattern) => ['-path', pattern, '-prune', '-o'])
  const tests = ['-type', 'f', '-newerct', `@${since / 1000}`, '-print', '-quit']
  const words = ['LC_ALL=C', 'find', ...directories, ...skipped, ...tests]
  try {
    return Boolean(await within(2 * searchMs, ask('env', words, searchMs, signal), 'find'))
  } catch (error) {
    signal.throwIfAborted()
    const { stdout, stderr = '', code } = failureOf(error)
    if (stdout) return true
    const isComplete =
      code === 1 && stderr.split('\n').every((line) => !line || line.includes('No such file'))
    return isComplete ? false : undefined
  }
}

/**
 * Returns a count of bytes that changes whenever one of the processes writes, also through a memory map or to a network
 * file system. Returns undefined if none can be read. See proc_pid_io(5).
 */
export async function bytesWrittenBy(pids: readonly number[]): Promise<number | undefined> {
  let total: number | undefined
  for (const pid of pids) {
    // The process may have ended, or belong to another user.
    const text = await readFile(`/proc/${pid}/io`, 'utf8').catch(() => '')
    for (const [, bytes] of text.matchAll(/^(?:wchar|write_bytes): (\d+)$/gm))
      total = (total ?? 0) + Number(bytes)
  }
  return total
}
