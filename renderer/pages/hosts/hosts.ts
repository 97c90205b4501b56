import type { HostCheck, HostsView, HostView } from '../../../main/bridge/hosts.ts'

/** Matches `[user@]host[:port]`. */
const address = /^([^@\s]+@)?(\[[0-9a-fA-F:.%\w]+\]|[^@\s:[\]-][^@\s:[\]]*)(:\d{1,5})?$/

/** Parses a list of SSH addresses. `wrong` is the first invalid one. */
export function addressesIn(text: string): { targets: string[]; wrong: string | undefined } {
  // Users often paste a whole ssh command.
  const words = text
    .replace(/^\s*ssh\s+/, '')
    .split(/[\s,;]+/)
    .filter(Boolean)
  return { targets: [...new Set(words)], wrong: words.find((word) => !address.test(word)) }
}

export const isBlocked = ({ checks, ignored }: HostView): boolean =>
  checks.some(({ id, state }) => state === 'failed' && !ignored.includes(id))

/** The checks that cannot be ignored, because the installation or the agent would fail. */
const needed = ['sudo', 'system', 'architecture', 'port', 'agent']
export const mayIgnore = ({ id, state }: HostCheck): boolean => state === 'failed' && !needed.includes(id)

/**
 * Returns whether the host has an unfinished installation that is safe to remove. Returns false for the host
 * that created the cluster and for hosts that already joined, because they may hold the only copy of the
 * cluster's data.
 */
export const isPartlyInstalled = (
  { phase, steps, target, cluster }: HostView,
  founder: string | null,
): boolean =>
  phase !== 'done' &&
  steps.length > 0 &&
  !(target === founder && cluster) &&
  !steps.some(({ id, state }) => id === 'member' && state === 'done')

/**
 * Returns how many failures a cluster of this size tolerates. It has 1 voter below three nodes, 3 below five
 * nodes, and otherwise 5.
 */
export const mayFail = (nodes: number): number => (nodes < 3 ? 0 : nodes < 5 ? 1 : 2)

/** A node as the cluster lists it. */
export interface ClusterNode {
  readonly name: string
  readonly address: string
}

/**
 * Counts the nodes that are not among `hosts`. A joining host is listed as a node before its installation
 * finishes.
 */
export const othersThan = (
  hosts: readonly Pick<HostView, 'target' | 'node'>[],
  nodes: readonly ClusterNode[],
): number => {
  const bare = (address: string) => address.replace(/^.*@/, '').replace(/:\d+$/, '')
  const here = new Set(hosts.flatMap(({ target, node }) => [bare(target), node]))
  return nodes.filter(({ name, address }) => !here.has(name) && !here.has(bare(address))).length
}

export interface HostCounts {
  /** Hosts that the next click installs on. */
  readonly ready: number
  /** Hosts that are neither ready nor on their way. */
  readonly open: number
  readonly working: number
  readonly done: number
}

export function countHosts({ hosts }: Pick<HostsView, 'hosts'>): HostCounts {
  const count = (test: (host: HostView) => boolean) => hosts.filter(test).length
  const ready = count((host) => host.phase === 'ready' && !isBlocked(host))
  const working = count(({ phase }) => phase === 'installing' || phase === 'waiting')
  const done = count(({ phase }) => phase === 'done')
  return { ready, working, done, open: hosts.length - ready - working - done }
}
