import { type Readable, Transform } from 'node:stream'
import { type Actor, actorName, type Blob, formatBytes, limits, ProblemError } from '../../contract/index.ts'
import { waitForSpace } from '../store/space.ts'
import { authorize } from './access/authorize.ts'
import { type ServiceDeps, spacePatienceMs } from './context.ts'
import { UserSlots } from './access/user-slots.ts'

export interface Upload {
  readonly sha256?: string | undefined
  /** The size that the client announced. */
  readonly bytes?: number | undefined
}

export interface BlobService {
  /** Stores an upload. Resolves when it is registered and durable on two nodes (one in a single-node cluster). */
  create(actor: Actor, body: Readable, upload: Upload): Promise<Blob>
}

/** An upload that sends nothing for this long is ended, so that a lost connection frees its slot. */
const idleMs = 5 * 60_000
/** Time for the second copy: a minute, and more for large files, at 4 MB/s. */
const copyMs = (bytes: number) => 60_000 + Math.ceil(bytes / 4000)

export function createBlobs(deps: ServiceDeps): BlobService {
  const { cluster, blobs, space, maxUpload = 64 * 1024 ** 3 } = deps
  const slots = new UserSlots(limits.uploadsPerUser, 'uploads in progress on one agent')

  async function store(actor: Actor, body: Readable, { sha256: promised }: Upload): Promise<Blob> {
    const { sha256, bytes } = await blobs.put(
      limited(body, maxUpload),
      promised === undefined ? {} : { sha256: promised },
    )
    const holders = await copied(deps, sha256, bytes)
    await cluster.propose({ type: 'blob.create', sha256, bytes, holders, by: actorName(actor) }, actor)
    return { sha256, bytes, copies: holders.length }
  }

  return {
    async create(actor, body, upload) {
      authorize(actor, 'blob:create')
      if ((upload.bytes ?? 0) > maxUpload) throw tooLarge(maxUpload)
      checkDailyUploads(deps, actor)
      return slots.run(actor, async () => {
        await waitForSpace(space, spacePatienceMs)
        return store(actor, body, upload)
      })
    },
  }
}

/** Every upload is a row in each agent's memory, however small it is. */
function checkDailyUploads({ cluster, now = Date.now }: ServiceDeps, actor: Actor): void {
  const [since, name] = [new Date(now() - 24 * 3600_000).toISOString(), actorName(actor)]
  const recent = cluster.state().blobs.count((row) => row.created_at > since && row.uploaders?.[0] === name)
  if (recent >= limits.uploadsPerDay)
    throw new ProblemError(
      'limit_exceeded',
      `A user can upload code at most ${limits.uploadsPerDay} times in 24 hours.`,
      {
        hint: 'Submit many runs of the same code as one array (--array), or try again later.',
      },
    )
}

/** Replicates a blob to a second node and returns the nodes that store it. Throws if no second node is available. */
export function copied(deps: ServiceDeps, sha256: string, bytes: number): Promise<string[]> {
  return replicated(deps, sha256, AbortSignal.timeout(copyMs(bytes)))
}

/**
 * Replicates files to the same second node and returns the nodes that store all of them. If a brief outage sends some
 * files to another node, a further round copies the missing ones.
 */
export async function copiedTogether(
  deps: ServiceDeps,
  files: readonly { readonly sha256: string; readonly bytes: number }[],
  together: string,
): Promise<string[]> {
  const signal = AbortSignal.timeout(copyMs(files.reduce((sum, { bytes }) => sum + bytes, 0)))
  for (;;) {
    let common: string[] | undefined
    for (const { sha256 } of files) {
      const now = await replicated(deps, sha256, signal, together)
      common = (common ?? now).filter((node) => now.includes(node))
    }
    const holders = common ?? [deps.cluster.self.node]
    if (holders.length > 1 || deps.cluster.state().nodes.size < 2 || !common) return holders
  }
}

async function replicated(
  { cluster, blobs }: ServiceDeps,
  sha256: string,
  signal: AbortSignal,
  together?: string,
): Promise<string[]> {
  const holders = await blobs.replicate(sha256, signal, together).catch((cause: unknown) => {
    if (cause instanceof ProblemError) throw cause
    throw new ProblemError('node_unreachable', 'Could not replicate the upload to a second node.', { cause })
  })
  if (holders.length < 2 && cluster.state().nodes.size > 1)
    throw new ProblemError('node_unreachable', 'Could not replicate the upload to a second node.')
  return holders
}

export function limited(body: Readable, most: number): Readable {
  let size = 0
  const counter = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      idle.refresh()
      size += chunk.length
      if (size > most) done(tooLarge(most))
      else done(null, chunk)
    },
  })
  const idle = setTimeout(() => counter.destroy(new ProblemError('too_slow')), idleMs).unref()
  counter.once('close', () => clearTimeout(idle))
  body.once('error', (error) => counter.destroy(error))
  // A client that leaves half-way must not leave half a file that looks whole.
  const closed = () => body.readableEnded || counter.destroy(new Error('the upload was interrupted'))
  // The error is thrown to whoever reads the stream, also if that begins later.
  counter.on('error', () => undefined)
  if (body.destroyed) closed()
  else body.once('close', closed)
  return body.pipe(counter)
}

export const tooLarge = (most: number) =>
  new ProblemError('too_large', `The upload is larger than the limit of ${formatBytes(most)}.`)
