import { constants } from 'node:fs'
import { open } from 'node:fs/promises'
import path from 'node:path'
import { type Found, walk } from '../../../store/trees/walk.ts'

/** The files of a task's code that hints depend on. Paths are relative to /code. */
export interface CodeFiles {
  readonly python: string[]
  /** Shell scripts and programs with a `#!` line whose first line ends in CRLF. */
  readonly crlf: string[]
}

const mostEntries = 3000
const mostPerDirectory = 500
const mostLevels = 5

/**
 * Searches the upper levels of a directory without following symlinks. Reads only files whose name is in `names`.
 * `modified` has the time of each of `python`, in milliseconds since 1970. `named` has the files with one of `names`.
 */
export async function codeFiles(
  directory: string,
  names: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<CodeFiles & { readonly modified: number[]; readonly named: string[] }> {
  const modified: number[] = []
  const named: string[] = []
  const files: CodeFiles = { python: [], crlf: [] }
  const skip = ({ entry, names: inside }: Found) =>
    (inside?.length ?? 0) > mostPerDirectory ||
    entry.path.split('/').length > mostLevels ||
    /(^|\/)\./.test(entry.path)
  let seen = 0
  for await (const batch of walk(directory, { skip, signal })) {
    for (const found of batch) {
      if (!('entry' in found) || found.entry.type !== 'file') continue
      const file = found.entry.path
      if (file.endsWith('.py')) {
        files.python.push(file)
        modified.push(found.entry.mtime_us / 1000)
      }
      if (!names.has(path.basename(file))) continue
      named.push(file)
      if (await isCrlfScript(found)) files.crlf.push(file)
    }
    if ((seen += batch.length) > mostEntries) break
  }
  return { ...files, modified, named }
}

async function isCrlfScript({ at, entry }: Found): Promise<boolean> {
  await using file = await open(at, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  const start = (await file.read(Buffer.alloc(1024))).buffer.toString()
  return /^.*\r\n/.test(start) && (start.startsWith('#!') || entry.path.endsWith('.sh'))
}
