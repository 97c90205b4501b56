// Stores downloads by checksum, so that an interrupted command continues and a repeated one downloads nothing.
import { createHash, randomUUID } from 'node:crypto'
import { constants, createReadStream, existsSync, statSync } from 'node:fs'
import { open, readdir, rename, rm, stat, utimes } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { ProblemError } from '../../contract/api/problem.ts'
import { retryDelay } from '../../contract/api/retry-delay.ts'
import { UsageError } from '../failure.ts'

const retentionMs = 7 * 86_400_000
const mostFailures = 4

export interface RemoteFile {
  readonly name: string
  readonly bytes?: number | undefined
  /** A SHA-256, or the SHA-1 of a git blob, in hex. */
  readonly checksum?: string | undefined
  /** Yields the content from an offset. */
  readonly read: (start: number) => AsyncIterable<Uint8Array>
}

export interface StoredFile {
  readonly location: string
  /** Where the content starts, if `location` is an archive. */
  readonly offset?: number
  readonly bytes: number
  readonly sha256: string
}

export async function* readStored({
  location,
  offset = 0,
  bytes,
}: Omit<StoredFile, 'sha256'>): AsyncGenerator<Buffer> {
  if (bytes)
    yield* createReadStream(location, { start: offset, end: offset + bytes - 1, highWaterMark: 1 << 20 })
}

export async function digestOf(content: AsyncIterable<Buffer>, hash = createHash('sha256')): Promise<string> {
  for await (const chunk of content) hash.update(chunk)
  return hash.digest('hex')
}

export async function describeFile(location: string): Promise<StoredFile> {
  const { size: bytes } = await stat(location)
  return { location, bytes, sha256: await digestOf(readStored({ location, bytes })) }
}

/** Deletes the entries that no command has used for a week. */
export async function pruneCache(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    const { mtimeMs = Infinity } = (await stat(path.join(directory, name)).catch(() => undefined)) ?? {}
    if (Date.now() - mtimeMs > retentionMs)
      await rm(path.join(directory, name), { recursive: true, force: true })
  }
}

/** Returns a verified copy of a file in the cache `directory`. `onBytes` gets the bytes that are there so far. */
export async function cachedDownload(
  directory: string,
  file: RemoteFile,
  onBytes: (bytes: number) => void = () => undefined,
): Promise<StoredFile> {
  const { checksum, name } = file
  if (checksum && !/^[0-9a-f]{40,64}$/.test(checksum)) throw new Error(`${name} has an invalid checksum.`)
  const location = path.join(directory, checksum ?? randomUUID())
  if (!existsSync(location)) {
    await download(`${location}.part`, file, onBytes)
    // Another command may have finished the same download meanwhile.
    await rename(`${location}.part`, location).catch(() => stat(location))
  }
  await utimes(location, new Date(), new Date())
  const stored = await describeFile(location)
  onBytes(stored.bytes)
  const gitHash = createHash('sha1').update(`blob ${stored.bytes}\0`)
  const actual = checksum?.length === 40 ? await digestOf(readStored(stored), gitHash) : stored.sha256
  if (!checksum || checksum === actual) return stored
  await rm(location, { force: true })
  throw new Error(`${name} does not have the checksum that its source lists. Run the command again.`)
}

/** Writes at explicit positions, so that two commands can download the same file at once. */
async function download(part: string, file: RemoteFile, onBytes: (bytes: number) => void): Promise<void> {
  const handle = await open(part, constants.O_WRONLY | constants.O_CREAT, 0o600)
  let { size: at } = await handle.stat()
  const attempt = async () => {
    if (at >= (file.bytes ?? Infinity)) return
    for await (const chunk of file.read(at)) {
      const { bytesWritten } = await handle.write(chunk, 0, chunk.length, at)
      onBytes((at += bytesWritten))
      if (bytesWritten < chunk.length) throw new Error('the disk is full')
      if (at > (file.bytes ?? Infinity)) return
    }
    if (at < (file.bytes ?? 0)) throw new Error('the response is incomplete')
  }
  try {
    for (let failures = 0, before = at; ; failures = at > before ? 0 : failures + 1, before = at)
      try {
        return await attempt()
      } catch (error) {
        if (error instanceof UsageError || (error instanceof ProblemError && error.code !== 'hub_failed'))
          throw error
        const { message, cause } = error as Error & { cause?: Error }
        if (failures === mostFailures)
          throw new Error(
            `Cannot download ${file.name}: ${cause?.message ?? message}\nRun the command again to resume.`,
            { cause: error },
          )
        await delay(retryDelay(failures, { first: 250 }))
      }
  } finally {
    await handle.close()
  }
}

export function bytesToDownload(directory: string, { checksum = '-', bytes = 0 }: RemoteFile): number {
  const sizeOf = (name: string) => statSync(path.join(directory, name), { throwIfNoEntry: false })?.size
  return bytes - (sizeOf(checksum) ?? sizeOf(`${checksum}.part`) ?? 0)
}
