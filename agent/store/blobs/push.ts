import { failedWith, ProblemError } from '../../../contract/index.ts'
import { chunksOf, discard, type Group, pause, send } from '../peer-io.ts'
import type { Priority } from '../store.ts'
import type { FetchReport } from './blob-handler.ts'
import { Damaged } from './block-sums.ts'
import { type LocalBlobs, smallBlobBytes } from './local-blobs.ts'
import type { Bandwidth } from './transfer/bandwidth.ts'

export interface PushOptions {
  readonly group: Group
  readonly local: LocalBlobs
  readonly bandwidth: Bandwidth
  readonly sha256: string
  readonly bytes: number
  readonly priority: Priority
  readonly idleMs: number
  readonly retryMs: number
  readonly signal: AbortSignal
  readonly belowFloor?: boolean
  /** Called with the bytes that the node has, whenever they change. */
  readonly onArrived?: (bytes: number) => void
}

/** A node that has a part of a file is awaited for two minutes, or as long as the part took. A small part is not worth that. */
const resumeMs = (bytes: number, spentMs: number) => Math.min(bytes / 256, Math.max(120_000, spentMs))

/** Gives a node a local file, and returns the outcome. Throws Damaged, because another node would not help. */
export async function push(node: string, options: PushOptions): Promise<'stored' | 'full' | 'failed'> {
  const { bytes, retryMs, signal } = options
  const began = performance.now()
  let arrived = 0
  let arrivedAt = began
  const onArrived = (now: number) => {
    if (now <= arrived) return
    ;[arrived, arrivedAt] = [now, performance.now()]
    options.onArrived?.(now)
  }
  do
    try {
      const deliver = bytes > smallBlobBytes && !options.belowFloor ? askToFetch : put
      await deliver(node, { ...options, onArrived })
      return 'stored'
    } catch (error) {
      if (failedWith(error, 'data_damaged')) throw error
      if (failedWith(error, 'disk_low')) return 'full'
      if (error instanceof ProblemError && error.code !== 'node_unreachable') break
    }
  while (
    options.group.nodes().includes(node) &&
    performance.now() - arrivedAt < resumeMs(arrived, arrivedAt - began) &&
    (await pause(retryMs, signal))
  )
  return 'failed'
}

async function askToFetch(
  node: string,
  { group, sha256, priority, idleMs, signal, onArrived }: PushOptions,
): Promise<void> {
  const request = {
    method: 'POST',
    path: `/blobs/${sha256}`,
    headers: { 'x-priority': priority },
    signal,
  } as const
  const response = await group.peers.request(node, request)
  let rest: string = ''
  let last: FetchReport = { bytes: 0 }
  for await (const chunk of chunksOf(response.body, idleMs, signal)) {
    const lines = (rest + chunk.toString()).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) last = JSON.parse(line) as FetchReport
    onArrived?.(last.bytes)
  }
  if (!last.stored) throw new ProblemError(last.problem?.code ?? 'node_unreachable', last.problem?.detail)
}

async function put(node: string, options: PushOptions): Promise<void> {
  const { group, local, bandwidth, sha256, bytes, priority, signal, onArrived } = options
  const path = `/blobs/${sha256}`
  const head = await group.peers.request(node, { method: 'HEAD', path, signal }).catch((error: unknown) => {
    if (!failedWith(error, 'not_found')) throw error
  })
  if (head) discard(head)
  if (Number(head?.headers['x-size']) === bytes) return
  let damage: Damaged | undefined
  async function* chunks() {
    const all = local.chunks(sha256)
    let sent = 0
    try {
      for await (const chunk of bytes > smallBlobBytes ? bandwidth.paced(priority, all, signal) : all) {
        yield chunk
        onArrived?.((sent += chunk.length))
      }
    } catch (error) {
      if (error instanceof Damaged) damage = error
      throw error
    }
  }
  await send(group, node, options.belowFloor ? `${path}?below-floor` : path, chunks(), options).then(
    discard,
    (error: Error) => Promise.reject(damage ?? error),
  )
}
