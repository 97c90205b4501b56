import type { RuntimeName } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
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
export function whyNoRuntime(node: NodeRow, role: Image): Message {
  const { image, image_arch: supported = [] } = role
  if (!image) return message('fit.no_image')
  return isForNode(node, role)
    ? message('fit.no_docker')
    : message('fit.arch', { arch: node.inventory?.arch ?? '', image, supported })
}
