import { rename } from 'node:fs/promises'
import path from 'node:path'
import { ProblemError } from '../../contract/api/problem.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { makeDirectory } from '../connection/directory.ts'
import { type Connection, learnMembers } from '../connection/open.ts'
import { ProgressLine } from '../output/progress.ts'
import type { Terminal } from '../terminal.ts'
import { downloadFile } from './download-file.ts'
import type { FileRequest } from '../../client/transfer/save-file.ts'
import { PartFile } from '../../client/transfer/part-file.ts'
import { readBody } from '../../client/transfer/reconnect.ts'

export interface ArchiveSelection {
  readonly experiment: string
  readonly task?: string | undefined
  readonly path?: string | undefined
  /** The local tar file. */
  readonly file: string
}

/** Downloads an output directory of one task as a tar file, and resumes an interrupted download of the same version. */
export async function downloadArchive(
  terminal: Terminal,
  connection: Connection,
  { experiment, file, ...query }: ArchiveSelection,
): Promise<void> {
  await learnMembers(connection)
  const target = path.resolve(terminal.cwd, file)
  await makeDirectory(path.dirname(target))
  const request: FileRequest = (input) =>
    connection.client.raw('experiments.archive', { params: { experiment }, query, ...input })
  const bytes = await downloadFile(terminal, target, request, replaced())
  terminal.err(`Downloaded ${formatBytes(bytes)} to ${file}.\n`)
}

/** Downloads the unsaved files of one attempt as a tar file. The node packs them as it sends, so this cannot resume. */
export async function downloadUnsavedArchive(
  terminal: Terminal,
  { client }: Connection,
  { experiment, file, ...query }: ArchiveSelection & { readonly unsaved: number },
): Promise<void> {
  const target = path.resolve(terminal.cwd, file)
  await makeDirectory(path.dirname(target))
  const response = await client.raw('experiments.archive', { params: { experiment }, query })
  const progress = new ProgressLine(terminal, 'Downloading')
  const part = new PartFile(`${target}.part`, 0o666)
  try {
    part.restart()
    await readBody(response, (chunk) => {
      part.append(chunk)
      progress.update(part.size)
    })
  } finally {
    part.close()
    progress.clear()
  }
  await rename(`${target}.part`, target)
  terminal.err(`Downloaded ${formatBytes(part.size)} to ${file}.\n`)
}

const replaced = () =>
  new ProblemError('conflict', 'The task saved newer files during the download.', {
    hint: 'Run the command again, or download to a directory with --to instead of --archive.',
  })
