import { type FileRequest, saveFile } from '../../client/transfer/save-file.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { orInterrupt } from '../commands/experiments/follow.ts'
import { ProgressLine } from '../output/progress.ts'
import type { Terminal } from '../terminal.ts'

/**
 * Saves a response as the file `target`, and returns its size. An interrupted download of the same version continues, also
 * in a later command. Throws `replaced` if the version changes meanwhile.
 */
export function downloadFile(
  terminal: Terminal,
  target: string,
  request: FileRequest,
  replaced = new ProblemError('conflict', 'A newer version was saved during the download.', {
    hint: 'Run the command again.',
  }),
): Promise<number> {
  const progress = new ProgressLine(terminal, 'Downloading')
  const onProgress = (bytes: number, total: number) => progress.update(bytes, total)
  return orInterrupt(
    (signal) => saveFile(target, request, { signal, onProgress, replaced }).finally(() => progress.clear()),
    'Download interrupted. Run the same command to resume.',
  )
}
