import { formatBytes, type Resources, type RuntimeName } from '../../contract/index.ts'
import type { NodeRow } from '../state/state.ts'
import type { WorkloadRole } from '../state/workloads.ts'

type Image = Pick<WorkloadRole, 'image' | 'image_arch'>

/** Which runtime of a node could run a role: Docker when there is an image to run, processes only when none is asked for. */
export function runtimeFor(node: NodeRow, role: Image): RuntimeName | undefined {
  const { runtimes = [], default_image } = node.inventory ?? {}
  if (runtimes.includes('docker') && (role.image ?? default_image))
    return isForNode(node, role) ? 'docker' : undefined
  return runtimes.includes('process') && !role.image ? 'process' : undefined
}

const isForNode = ({ inventory }: NodeRow, { image_arch }: Image): boolean =>
  !image_arch || !inventory || image_arch.includes(inventory.arch)

/** Why a node has no runtime for a role. */
export function whyNoRuntime(node: NodeRow, role: Image): string {
  if (!role.image) return 'has no default image; name one'
  return isForNode(node, role)
    ? 'has no Docker Engine'
    : `is ${node.inventory?.arch ?? ''}, and ${role.image} is for ${role.image_arch?.join(' and ') ?? ''}`
}

/** `3 cores`, `20 GiB of memory`, `2 GPUs`. */
export function amount(kind: keyof Resources, of: Resources): string {
  const value = Math.max(0, of[kind])
  if (kind === 'cpu') return `${value} ${value === 1 ? 'core' : 'cores'}`
  if (kind === 'gpu') return `${value} ${value === 1 ? 'GPU' : 'GPUs'}`
  return `${formatBytes(value)} of ${kind}`
}
