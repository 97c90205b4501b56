import { failedWith, ProblemError } from '../../../contract/index.ts'
import { chunksOf, discard, type Group, living, othersOf } from '../peer-io.ts'
import type { StreamKey } from '../store.ts'
import { type LocalStreams, streamName } from './local-streams.ts'

/** A sealed stream's digest and replica nodes. */
export interface Wanted {
  readonly sha256: string
  readonly holders: readonly string[]
}

/** Copies a sealed stream to this node from its replicas, or from any other node that still has it. */
export async function fetchStream(
  local: LocalStreams,
  group: Group,
  key: StreamKey,
  { sha256, holders }: Wanted,
  { signal, idleMs }: { readonly signal: AbortSignal; readonly idleMs: number },
): Promise<void> {
  const others = othersOf(group)
  const named = others.filter((node) => holders.includes(node))
  let problem: unknown = new ProblemError('not_found', `Stream ${streamName(key)} not found on any agent.`)
  for (const node of new Set([...living(group, named), ...living(group, others)]))
    try {
      const path = `/streams/${streamName(key)}?from=0`
      const response = await group.peers.request(node, { method: 'GET', path, signal })
      if (response.headers['x-sealed'] === sha256)
        return await local.receive(key, chunksOf(response.body, idleMs, signal), sha256)
      discard(response)
    } catch (error) {
      signal.throwIfAborted()
      if (!failedWith(error, 'not_found')) problem = error
    }
  throw problem
}
