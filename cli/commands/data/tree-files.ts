// The shared code of the `files` and `download` verbs of volumes and models.
import { createWriteStream } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import type { VolumeFile } from '../../../contract/kinds/volume.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { type Column, plain } from '../../output/table.ts'
import type { CommonOptions, Tool } from '../../tool.ts'

export const fileColumns: Column<VolumeFile>[] = [
  {
    title: 'PATH',
    cell: ({ path, type, target }) =>
      plain(type === 'directory' ? `${path}/` : target ? `${path} -> ${target}` : path),
  },
  { title: 'SIZE', cell: ({ type, bytes }) => (type === 'file' ? formatBytes(bytes) : '-') },
]

export const trimmed = (path: string | undefined) => path?.replace(/^\.?\/+|\/+$|^\.$/g, '') || undefined

/** Saves a file, or a directory as `NAME.tar`, and prints where it is. */
export async function downloadTo(
  { terminal }: Tool,
  options: CommonOptions & { to?: string },
  { name, isFile }: { name: string; isFile: boolean },
  request: () => Promise<Response>,
): Promise<void> {
  const file = path.resolve(terminal.cwd, options.to ?? path.basename(name) + (isFile ? '' : '.tar'))
  await saveNew(file, request)
  print(terminal, options.output, { file }, () => `Saved ${plain(file)}.\n`)
}

/** Saves a response to a file that must not exist yet. A failed download leaves no file. */
async function saveNew(file: string, request: () => Promise<Response>): Promise<void> {
  const handle = await open(file, 'wx').catch((error: NodeJS.ErrnoException) => {
    const why = error.code === 'EEXIST' ? 'it already exists' : error.code
    throw new UsageError(`Cannot create ${file}: ${why}.`, 'Choose another file with --to.')
  })
  try {
    await pipeline((await request()).body ?? [], createWriteStream(file, { fd: handle }))
  } catch (error) {
    await handle.close().catch(() => undefined)
    await rm(file, { force: true })
    throw error
  }
}
