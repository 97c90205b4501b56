import { hash, randomUUID } from 'node:crypto'
import { readdir, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { ProblemError } from '../../contract/api/problem.ts'
import { orInterrupt } from '../commands/experiments/follow.ts'
import { ProgressLine } from '../output/progress.ts'
import type { Terminal } from '../terminal.ts'
import { expectTransfer } from '../../client/transfer/bulk-buffers.ts'
import { PartFile } from '../../client/transfer/part-file.ts'
import { readBody, untilComplete } from '../../client/transfer/reconnect.ts'

export type FileRequest = (input: {
  headers?: Record<string, string>
  signal: AbortSignal
}) => Promise<Response>

/** Listing the directory for each of many small files would be slow. */
const cleanUpFromBytes = 1024 ** 2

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
  const download = async (signal: AbortSignal) => {
    const first = await request({ signal })
    const version = first.headers.get('etag')
    const total = Number(first.headers.get('content-length') ?? NaN)
    expectTransfer(total)
    let isResumable = version !== null && total >= 0
    const partPath = await partOf(target, isResumable ? `${version} ${total}` : randomUUID(), total)
    const part = new PartFile(partPath, 0o666)
    const take = (chunk: Uint8Array) => {
      part.append(chunk)
      progress.update(part.size, total)
    }
    const unread = part.size ? [] : [first]
    const fetchRest = async () => {
      const response = unread.pop() ?? (await request({ headers: { range: `bytes=${part.size}-` }, signal }))
      if (!(isResumable = response.headers.get('etag') === version)) throw replaced
      if (response.status !== 206) part.restart()
      await readBody(response, take)
    }
    try {
      if (part.size || total === 0) await first.body?.cancel()
      const all = isResumable
        ? untilComplete(() => total - part.size, fetchRest, signal)
        : readBody(first, take)
      await all.finally(() => part.close())
      await rename(partPath, target)
      return part.size
    } finally {
      progress.clear()
      if (!isResumable) await rm(partPath, { force: true })
    }
  }
  return orInterrupt(download, 'Download interrupted. Run the same command to resume.')
}

/** Returns the temporary path of one version of a file, and deletes those of other versions. */
async function partOf(target: string, version: string, bytes: number): Promise<string> {
  const directory = path.dirname(target)
  const prefix = `.submarine-${hash('sha256', path.basename(target)).slice(0, 16)}-`
  const name = `${prefix}${hash('sha256', version).slice(0, 12)}.part`
  for (const old of bytes >= cleanUpFromBytes ? await readdir(directory).catch(() => []) : [])
    if (old.startsWith(prefix) && old !== name) await rm(path.join(directory, old), { force: true })
  return path.join(directory, name)
}
