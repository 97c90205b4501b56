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

const parallelRequests = 4
const batchLimit = { files: 1000, bytes: 16 * 1024 ** 2, pathCharacters: 200_000 }

/** An output whose `path` is relative to the destination. `source` is its path in the task's outputs. */
export type Output = Artifact & { readonly source: string }

export interface FetchContext {
  readonly client: Client
  readonly experiment: string
  readonly destination: Destination
  readonly signal: AbortSignal
  readonly advance: Advance
  readonly onSaved: (file: Output) => void
  /** Records that one file cannot be saved, or throws if the error concerns the whole download. */
  readonly onFailed: (file: Output, error: unknown) => void
}

/** Downloads and verifies files. Throws ProblemError `conflict` if a newer sync has replaced one of them. */
export async function fetchFiles(files: readonly Output[], context: FetchContext): Promise<void> {
  expectTransfer(files.reduce((sum, { bytes }) => sum + bytes, 0))
  const stop = new AbortController()
  const shared = { ...context, signal: AbortSignal.any([context.signal, stop.signal]) }
  const fetchGroup = async (group: Output[]) => {
    shared.signal.throwIfAborted()
    for (const file of group.length > 1 ? await fetchBatch(group, shared) : group)
      await fetchFile(file, shared).catch((error: unknown) => context.onFailed(file, error))
  }
  // Every request must have ended before the caller starts over, or two would write to the same file.
  await pMap(groupsOf(files), (group) => fetchGroup(group).catch((error: unknown) => stop.abort(error)), {
    concurrency: parallelRequests,
  })
  stop.signal.throwIfAborted()
}

/** Groups the small files of each task. A large file is a group of its own. */
function* groupsOf(files: readonly Output[]): Generator<Output[]> {
  let batch: Output[] = []
  let [bytes, characters] = [0, 0]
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

/** Downloads small files in one response. Returns those that arrived damaged. */
async function fetchBatch(batch: readonly Output[], context: FetchContext): Promise<Output[]> {
  const { client, experiment, signal } = context
  const damaged: Output[] = []
  let next = 0
  const request = async () => {
    const files = batch.slice(next).map(({ source, sha256 }) => ({ path: source, sha256 }))
    const response = await client.raw(
      'experiments.artifact_batch',
      { params: { experiment }, headers: { 'content-type': 'application/json' }, signal },
      JSON.stringify({ task: batch[0]?.task, files }),
    )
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
function saveSmallFile(file: Output, pieces: readonly Uint8Array[], context: FetchContext): boolean {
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
async function fetchFile(file: Output, context: FetchContext): Promise<void> {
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
    } finally {
      part.close()
    }
    if (commitIfIntact(file, path, isIntact, context)) return
    context.advance(-part.size)
  }
  throw new NotSaved('the download failed twice: SHA-256 checksum mismatch')
}

async function fetchRest(file: Output, part: PartFile, context: FetchContext): Promise<void> {
  const { client, experiment, signal, advance } = context
  const response = await client.raw('experiments.artifact', {
    params: { experiment, task: file.task, path: file.source },
    query: file.unsaved ? { unsaved: file.attempt } : { sha256: file.sha256 },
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

function commitIfIntact(file: Output, path: Buffer, isIntact: boolean, context: FetchContext): boolean {
  if (!isIntact) {
    rmSync(path, { force: true })
    return false
  }
  context.destination.commit(file, path)
  context.onSaved(file)
  return true
}
