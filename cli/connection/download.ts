import { createHash, type Hash } from 'node:crypto'
import { constants, createReadStream } from 'node:fs'
import { type FileHandle, lstat, mkdir, open, realpath, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../contract/api/client.ts'
import type { Artifact } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { isInside } from '../../contract/grammar/text.ts'
import { makeDirectory } from './directory.ts'

/**
 * Returns the path at which to save `name`, and creates its parent directories. Throws ProblemError if the name or
 * a symlink leads outside the directory.
 */
export async function openTarget(folder: string, name: string): Promise<string> {
  if (!isInside(name) || path.isAbsolute(name) || /[\u0000-\u001f]/.test(name)) throw unsafePath(name)
  await makeDirectory(folder)
  const root = await realpath(folder)
  let at = root
  for (const part of path
    .dirname(name)
    .split('/')
    .filter((p) => p !== '.')) {
    at = path.join(at, part)
    await mkdir(at).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error
    })
    if (!(await lstat(at)).isDirectory()) throw unsafePath(name)
  }
  return path.join(at, path.basename(name))
}

const unsafePath = (name: string) =>
  new ProblemError('internal', `Refusing to save ${JSON.stringify(name)} outside the download directory.`, {
    hint: 'The agent returned an unsafe file name. Report this to your admin.',
  })

/**
 * Downloads one artifact to a `.part` file, resuming an earlier download, and renames it once its SHA-256 matches.
 * Returns `present` if the target is already up to date.
 */
export async function downloadArtifact(
  client: Client,
  experiment: string,
  artifact: Artifact,
  target: string,
  signal?: AbortSignal,
): Promise<'saved' | 'present'> {
  if (await hasDigest(target, artifact)) return 'present'
  // The digest in the name prevents resuming a partial download of another version.
  const part = `${target}.${artifact.sha256?.slice(0, 12)}.part`
  for (const last of [false, true]) {
    const digest = await fillPart(client, experiment, artifact, part, signal)
    if (digest === artifact.sha256) {
      await rename(part, target)
      return 'saved'
    }
    await rm(part, { force: true })
    if (last) break
  }
  throw new ProblemError(
    'internal',
    `Download of ${artifact.path} failed twice: SHA-256 checksum mismatch.`,
    {
      hint: 'The stored file may be corrupt. Try again later or through another agent.',
    },
  )
}

async function hasDigest(file: string, artifact: Artifact): Promise<boolean> {
  const found = await lstat(file).catch(() => undefined)
  if (!found?.isFile() || found.size !== artifact.bytes) return false
  return (await hashFile(file)).digest('hex') === artifact.sha256
}

async function hashFile(file: string): Promise<Hash> {
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(file)) hash.update(chunk as Buffer)
  return hash
}

/** Downloads the rest of the file, reconnecting as needed, and returns its digest. */
async function fillPart(
  client: Client,
  experiment: string,
  artifact: Artifact,
  part: string,
  signal?: AbortSignal,
): Promise<string> {
  const file = await open(part, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW, 0o644)
  try {
    for (let failures = 0; ;) {
      const from = (await file.stat()).size
      if (from >= artifact.bytes) break
      try {
        await continuePart(client, experiment, artifact, file, from, signal)
      } catch (error) {
        signal?.throwIfAborted()
        if (error instanceof ProblemError || failures > 8) throw error
      }
      failures = (await file.stat()).size > from ? 0 : failures + 1
      if (failures > 8) throw new Error(`Download of ${artifact.path} stalled: no more data was received.`)
      if (failures) await sleep(Math.min(100 * 2 ** failures, 2000))
    }
    if ((await file.stat()).size > artifact.bytes) return 'too long'
  } finally {
    await file.close()
  }
  return (await hashFile(part)).digest('hex')
}

async function continuePart(
  client: Client,
  experiment: string,
  artifact: Artifact,
  file: FileHandle,
  from: number,
  signal?: AbortSignal,
): Promise<void> {
  const response = await client.raw('experiments.artifact', {
    params: { experiment, task: artifact.task, path: artifact.path },
    ...(from > 0 ? { headers: { range: `bytes=${from}-` } } : {}),
    ...(signal ? { signal } : {}),
  })
  // An agent may answer a range with the whole file.
  const start = response.status === 206 ? startOf(response) : 0
  if (start !== from) await file.truncate(start)
  let at = start
  for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) {
    await file.write(chunk, 0, chunk.length, at)
    at += chunk.length
    if (at > artifact.bytes) return void (await response.body?.cancel().catch(() => undefined))
  }
}

function startOf(response: Response): number {
  const match = /^bytes (\d+)-/.exec(response.headers.get('content-range') ?? '')
  return match ? Number(match[1]) : 0
}
