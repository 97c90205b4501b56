import { portRanges } from '../../../contract/cluster/ports.ts'
import type { TaskRow } from '../state.ts'

const firstPort = portRanges.ranks.first
const portCount = portRanges.ranks.last - firstPort + 1

/**
 * Returns a port for the next attempt of a rank. The search starts at a hash of the attempt, so that a retry, or an
 * agent that shares the host, gets another port. If all are taken, the node refuses the start.
 */
export function leasePort({ id, attempt }: TaskRow, taken: ReadonlySet<number | undefined>): number {
  let offset = 0
  for (const character of `${attempt}:${id}`) offset = (offset * 131 + character.charCodeAt(0)) % 1_000_003
  const portAt = (step: number) => firstPort + ((offset + step) % portCount)
  let step = 0
  while (step < portCount && taken.has(portAt(step))) step++
  return portAt(step)
}
