import { parseAddress } from '../net/host-port.ts'
import type { NodeRow, State } from '../state/state.ts'

/** A node reports these names itself, so their number and form are limited here. */
const reportedBy = ({ inventory }: NodeRow): string[] =>
  [inventory?.hostname ?? '', ...(inventory?.dns_names ?? []).slice(0, 4)]
    .map((name) => name.toLowerCase())
    .filter((name) => /^(?![\d.]+$)[a-z0-9][a-z0-9._-]{0,252}$/.test(name))

/** Returns a node's host name and full DNS names, except those that also mean another node. */
export function hostNamesOf({ nodes }: Pick<State, 'nodes'>, id: string): string[] {
  const node = nodes.get(id)
  if (!node) return []
  const taken = [...nodes.delete(id).values()]
    .flatMap((other) => [other.name, parseAddress(other.address)?.host ?? '', ...reportedBy(other)])
    .map((name) => name.toLowerCase())
  return [...new Set(reportedBy(node))].filter((name) => !taken.includes(name))
}
