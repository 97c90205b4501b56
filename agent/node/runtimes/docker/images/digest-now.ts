import { parseImage } from '../../../../../contract/index.ts'
import { refuseLinkLocal } from '../../../../external-storage/network.ts'
import { within } from '../../../host/deadline.ts'
import type { DockerEngine } from '../../../host/docker-engine.ts'
import type { Upstream } from './upstream.ts'

export interface DigestNowOptions {
  readonly engine: Pick<DockerEngine, 'client'>
  readonly upstream: Pick<Upstream, 'path' | 'digestOf'>
  /** The timeout of a lookup. It is short, because a user is waiting. */
  readonly patienceMs?: number
  /** How long an unresponsive registry is skipped, so that an offline cluster does not wait every time. */
  readonly restMs?: number
}

/**
 * Returns a function that resolves a tag to its current digest in the registry. That gives undefined if the registry
 * does not respond, or the name already has a digest.
 */
export function digestNow({ engine, upstream, patienceMs = 3000, restMs = 300_000 }: DigestNowOptions) {
  /** The time until which each unresponsive registry is skipped. */
  const unreachable = new Map<string | undefined, number>()
  return async (name: string): Promise<string | undefined> => {
    const parsed = parseImage(name)
    const began = performance.now()
    if (!parsed || parsed.digest !== undefined || (unreachable.get(parsed.registry) ?? 0) > began)
      return undefined
    const ask = async () => {
      if (upstream.path(parsed)) return upstream.digestOf(parsed, AbortSignal.timeout(patienceMs))
      await refuseLinkLocal(parsed.registry)
      const docker = await engine.client()
      return (await docker.getImage(name).distribution()).Descriptor.digest
    }
    const digest = await within(patienceMs, ask(), 'the registry').catch(() => undefined)
    const now = performance.now()
    if (digest === undefined && now - began > patienceMs / 2) unreachable.set(parsed.registry, now + restMs)
    return digest?.startsWith('sha256:') ? digest : undefined
  }
}
