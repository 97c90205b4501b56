import type { Reason } from '../../contract/api/reason.ts'
import { formatDuration } from '../../contract/grammar/duration.ts'
import type { Terminal } from '../terminal.ts'
import { ProgressLine } from './progress.ts'
import { plain } from './table.ts'

/**
 * Waits for a request that makes a model or dataset from a job's files, and prints the warnings in its `source`. It shows
 * the elapsed time, because the agent may have to copy the files of several tasks to the same nodes.
 */
export async function collectingFiles<T extends { source?: object | undefined }>(
  terminal: Terminal,
  request: Promise<T>,
): Promise<T> {
  const progress = new ProgressLine(terminal, "Collecting the job's files")
  const began = Date.now()
  const timer = setInterval(
    () => progress.status(formatDuration(Math.round((Date.now() - began) / 1000))),
    1000,
  )
  const result = await request.finally(() => {
    clearInterval(timer)
    progress.clear()
  })
  const { warnings = [] }: { warnings?: Reason[] } = result.source ?? {}
  for (const { message } of warnings)
    terminal.err(`${terminal.paint('yellow', 'warning:')} ${plain(message)}\n`)
  return result
}
