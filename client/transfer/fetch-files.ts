import { createHash } from 'node:crypto'
import { rmSync } from 'node:fs'
import pMap from 'p-map'
import type { Client } from '../../contract/api/client.ts'
import type { Artifact } from '../../contract/api/objects.ts'
import { largestPackedFile } from '../../contract/trees/entry.ts'
import { expectTransfer } from './bulk-buffers.ts'
import type { Destination } from './destination.ts'
import { NotSaved } from './local-files.ts'
import { type Advance, PartFile } from './part-file.ts'
import { readBody, untilComplete } from './reconnect.ts'
import type { FileRequest } from './save-file.ts'

const parallelRequests = 4
const batchLimit = { files: 1000, bytes: 16 * 1024 ** 2, pathCharacters: 200_000 }

/** An entry whose `path` is relative to the destination. `source` is its path in the cluster. */
export type RemoteFile = Omit<Artifact, 'task' | 'attempt' | 'copies'> &
  Partial<Pick<Artifact, 'task' | 'attempt'>> & { readonly source: string }

export interface FileRequests {
  readonly file: (file: RemoteFile, input: Parameters<FileRequest>[0]) => Promise<Response>
  /** Requests the contents of several small files as one response. */
  readonly batch?: (files: readonly RemoteFile[], signal: AbortSignal) => Promise<Response>
}

/** Returns the requests for the outputs of an experiment. */
export const outputRequests = (client: Client, experiment: string): FileRequests => ({
  file: ({ task = '', source, unsaved, attempt, sha256 }, input) =>
    client.raw('experiments.artifact', {
      ...input,
      params: { experiment, task, path: source },
      query: unsaved ? { unsaved: attempt } : { sha256 },
    }),
  batch: (batch, signal) =>
    client.raw(
      'experiments.artifact_batch',
      { params: { experiment }, headers: { 'content-type': 'application/json' }, signal },
      JSON.stringify({
        task: batch[0]?.task,
        files: batch.map(({ source, sha256 }) => ({ path: source, sha256 })),
      }),
    ),
})

export interface FetchContext {
  readonly requests: FileRequests
  readonly destination: Destination
  readonly signal: AbortSignal
  readonly advance: Advance
  readonly onSaved: (file: RemoteFile) => void
  /** Records that one file cannot be saved, or throws if the error concerns the whole download. */
  readonly onFailed: (file: RemoteFile, error: unknown) => void
}

/** Downloads and verifies files. Throws ProblemError `conflict` if a newer sync has replaced one of them. */
export async function fetchFiles(files: readonly RemoteFile[], context: FetchContext): Promise<void> {
  expectTransfer(files.reduce((sum, { bytes }) => sum + bytes, 0))
  const stop = new AbortController()
  const shared = { ...context, signal: AbortSignal.any([context.signal, stop.signal]) }
  const fetchGroup = async (group: RemoteFile[]) => {
    shared.signal.throwIfAborted()
    for (const file of group.length > 1 ? await fetchBatch(group, shared) : group)
      await fetchFile(file, shared).catch((error: unknown) => context.onFailed(file, error))
  }
  // Every request must have ended before the caller starts over, or two would write to the same file.
  const groups = context.requests.batch ? groupsOf(files) : files.map((file) => [file])
  await pMap(groups, (group) => fetchGroup(group).catch((error: unknown) => stop.abort(error)), {
    concurrency: parallelRequests,
  })
  stop.signal.throwIfAborted()
}

/** Groups the small files of each task. A large file is a group of its own. */
function* groupsOf(files: readonly RemoteFile[]): Generator<RemoteFile[]> {
  let batch: RemoteFile[] = []
  let bytes = 0
  let characters = 0
  for (const file of files) {
    if (file.bytes > largestPackedFile || file.bytes === 0 || file.unsaved) {
      yield [file]
      continue
    }
    const isFull =
      batch.length >= batchLimit.files || bytes >= batchLimit.bytes || characters >= batchLimit.pathCharacters
    if (batch[0] && (isFull || batch[0].task !== file.task)) {
      yield batch
      ;[batch, bytes, characters] = [[], 0, 0]
    }
    batch.push(file)
    bytes += file.bytes
    characters += file.source.length
  }
  if (batch.length) yield batch
}

/** Downloads small files in one response. Returns those that must be requested singly. */
async function fetchBatch(batch: readonly RemoteFile[], context: FetchContext): Promise<RemoteFile[]> {
  const { requests, signal } = context
  const requestBatch = requests.batch
  if (!requestBatch) return [...batch]
  const damaged: RemoteFile[] = []
  let next = 0
  const request = async () => {
    const response = await requestBatch(batch.slice(next), signal)
    let pieces: Uint8Array[] = []
    let received = 0
    await readBody(response, (chunk) => {
      for (let file = batch[next]; file && chunk.length > 0; file = batch[next]) {
        const piece = chunk.subarray(0, file.bytes - received)
        chunk = chunk.subarray(piece.length)
        pieces.push(piece)
        received += piece.length
        if (received < file.bytes) return
        if (!saveSmallFile(file, pieces, context)) damaged.push(file)
        ;[pieces, received, next] = [[], 0, next + 1]
      }
    })
  }
  await untilComplete(() => batch.length - next, request, signal)
  return damaged
}

/** Returns false if the content does not match the file's digest. */
function saveSmallFile(file: RemoteFile, pieces: readonly Uint8Array[], context: FetchContext): boolean {
  try {
    const path = context.destination.partOf(file)
    const part = new PartFile(path, 0o600)
    try {
      part.restart()
      for (const piece of pieces) part.append(piece)
    } finally {
      part.close()
    }
    const digest = pieces.reduce((hash, piece) => hash.update(piece), createHash('sha256')).digest('hex')
    if (!commitIfIntact(file, path, digest === file.sha256, context)) return false
  } catch (error) {
    context.onFailed(file, error)
  }
  context.advance(file.bytes)
  return true
}

/** Downloads one file with Range requests, continuing any earlier download. */
async function fetchFile(file: RemoteFile, context: FetchContext): Promise<void> {
  const path = context.destination.partOf(file)
  for (let tries = 0; tries < 2; tries++) {
    const part = new PartFile(path, 0o600)
    const download = () =>
      untilComplete(
        () => file.bytes - part.size,
        () => fetchRest(file, part, context),
        context.signal,
      )
    let isIntact: boolean
    try {
      context.advance(part.size)
      isIntact = file.unsaved
        ? await download().then(() => part.size === file.bytes)
        : (await part.digestAfter(download, file.bytes, context.signal)) === file.sha256
      // Another entry can have the temporary name, and its content must not get this file's name.
      if (!part.isAt(path)) throw new NotSaved('its temporary file was replaced during the download')
    } finally {
      part.close()
    }
    if (commitIfIntact(file, path, isIntact, context)) return
    context.advance(-part.size)
  }
  throw new NotSaved('the download failed twice: SHA-256 checksum mismatch')
}

async function fetchRest(file: RemoteFile, part: PartFile, context: FetchContext): Promise<void> {
  const { requests, signal, advance } = context
  const response = await requests.file(file, {
    ...(part.size > 0 ? { headers: { range: `bytes=${part.size}-` } } : {}),
    signal,
  })
  // A proxy may answer a range with the whole file.
  if (response.status !== 206) {
    advance(-part.size)
    part.restart()
  }
  await readBody(response, (chunk) => {
    if (part.size + chunk.length > file.bytes) throw new NotSaved('the agent sent more data than it listed')
    part.append(chunk)
    advance(chunk.length)
  })
}

function commitIfIntact(file: RemoteFile, path: Buffer, isIntact: boolean, context: FetchContext): boolean {
  if (!isIntact) {
    rmSync(path, { force: true })
    return false
  }
  context.destination.commit(file, path)
  context.onSaved(file)
  return true
}
