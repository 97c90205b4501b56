import type { Node } from '../../../contract/cluster/nodes.ts'
import { t } from '../../messages/overview.ts'
import { words } from '../../messages/words.ts'
import { bytes, cores, share, unknown } from '../../ui/format.ts'

export interface Total {
  readonly name: string
  readonly reserved: string
  readonly of: string
  readonly value: number | null
}

/** Sums the allocated and allocatable resources of all reachable nodes. */
export function totals(nodes: readonly Node[]): Total[] {
  const there = nodes.filter((node) => node.allocatable && node.liveness !== 'unreachable')
  const sum = (of: (node: Node) => number) => there.reduce((all, node) => all + of(node), 0)
  const total = (name: string, show: (value: number) => string, key: 'cpu' | 'memory' | 'gpu'): Total => {
    if (!there.length) return { name, reserved: unknown, of: unknown, value: null }
    const reserved = sum((node) => node.allocated[key])
    const whole = sum((node) => node.allocatable?.[key] ?? 0)
    return { name, reserved: show(reserved), of: show(whole), value: share(reserved, whole) }
  }
  return [total(words.cpu, cores, 'cpu'), total(words.memory, bytes, 'memory'), total(t.gpus, String, 'gpu')]
}
