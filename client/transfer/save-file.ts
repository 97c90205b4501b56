import { hash, randomUUID } from 'node:crypto'
import { readdir, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { ProblemError } from '../../contract/api/problem.ts'
import { expectTransfer } from './bulk-buffers.ts'
import { PartFile } from './part-file.ts'
import { readBody, untilComplete } from './reconnect.ts'

export type FileRequest = (input: {
  headers?: Record<string, string>
  signal: AbortSignal
}) => Promise<Response>

interface SaveOptions {
  readonly signal: AbortSignal
  /** `total` is NaN if the size is not known. */
  readonly onProgress: (bytes: number, total: number) => void
  /** The error to throw if the version changes during the download. */
  readonly replaced: ProblemError
}

/** Listing the directory for each of many small files would be slow. */
const cleanUpFromBytes = 1024 ** 2

/**
 * Saves a response as the file `target`, and returns its size. An interrupted download of the same version continues, also
 * in a later call. Throws ProblemError if the content does not match the response's `Repr-Digest` (RFC 9530).
 */
export async function saveFile(
  target: string,
  request: FileRequest,
  { signal, onProgress, replaced }: SaveOptions,
): Promise<number> {
  const first = await request({ signal })
  const version = first.headers.get('etag')
  const digest = /sha-256=:([\w+/]{43}=):/.exec(first.headers.get('repr-digest') ?? '')?.[1]
  const total = Number(first.headers.get('content-length') ?? NaN)
  expectTransfer(total)
  let isResumable = version !== null && total >= 0
  const partPath = await partOf(target, isResumable ? `${version} ${total}` : randomUUID(), total)
  const part = new PartFile(partPath, 0o666)
  const take = (chunk: Uint8Array) => {
    part.append(chunk)
    onProgress(part.size, total)
  }
  const unread = part.size ? [] : [first]
  const fetchRest = async () => {
    const response = unread.pop() ?? (await request({ headers: { range: `bytes=${part.size}-` }, signal }))
    if (!(isResumable = response.headers.get('etag') === version)) throw replaced
    if (response.status !== 206) part.restart()
    await readBody(response, take)
  }
  const fetchAll = () =>
    isResumable ? untilComplete(() => total - part.size, fetchRest, signal) : readBody(first, take)
  const fetchVerified = async (expected: string) => {
    if ((await part.digestAfter(fetchAll, total, signal)) === expected) return
    isResumable = false
    throw new ProblemError('conflict', 'The download is damaged: SHA-256 checksum mismatch.', {
      hint: 'Download the file again.',
    })
  }
  try {
    if (part.size || total === 0) await first.body?.cancel()
    const all = digest ? fetchVerified(Buffer.from(digest, 'base64').toString('hex')) : fetchAll()
    await all.finally(() => part.close())
    await rename(partPath, target)
    return part.size
  } finally {
    if (!isResumable) await rm(partPath, { force: true })
  }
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
