// The shared code of the `files` and `download` verbs of volumes and models.
import { open, rm } from 'node:fs/promises'
import path from 'node:path'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import type { VolumeFile } from '../../../contract/kinds/volume.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { type Column, plain } from '../../output/table.ts'
import type { CommonOptions, Tool } from '../../tool.ts'
import { downloadFile } from '../../transfer/download-file.ts'
import type { FileRequest } from '../../../client/transfer/save-file.ts'
import { localName, withSlashes } from '../../../client/transfer/local-files.ts'

export const fileColumns: Column<VolumeFile>[] = [
  {
    title: 'PATH',
    cell: ({ path, type, target }) =>
      plain(type === 'directory' ? `${path}/` : target ? `${path} -> ${target}` : path),
  },
  { title: 'SIZE', cell: ({ type, bytes }) => (type === 'file' ? formatBytes(bytes) : '-') },
]

export const trimmed = (path = '') => withSlashes(path).replace(/^\.?\/+|\/+$|^\.$/g, '') || undefined

/** Saves a file, or a directory as `NAME.tar`, and prints where it is. */
export async function downloadTo(
  { terminal }: Tool,
  options: CommonOptions & { to?: string },
  { name, isFile }: { name: string; isFile: boolean },
  request: FileRequest,
): Promise<void> {
  const file = path.resolve(
    terminal.cwd,
    options.to ?? localName(path.posix.basename(name) + (isFile ? '' : '.tar')),
  )
  await checkNew(file)
  await downloadFile(terminal, file, request)
  print(terminal, options.output, { file }, () => `Saved ${plain(file)}.\n`)
}

/** Throws UsageError if the file exists or cannot be created. */
async function checkNew(file: string): Promise<void> {
  const handle = await open(file, 'wx').catch((error: NodeJS.ErrnoException) => {
    const why = error.code === 'EEXIST' ? 'it already exists' : error.code
    throw new UsageError(`Cannot create ${file}: ${why}.`, 'Choose another file with --to.')
  })
  await handle.close()
  await rm(file)
}
