import type { RuntimeName } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import type { NodeRow } from '../state/state.ts'
import type { Workload, WorkloadRole } from '../state/workloads/queries.ts'

type Image = Pick<WorkloadRole, 'image' | 'image_arch'> & Pick<Workload, 'interactive'>

/**
 * Returns the runtime with which a node can run a role: Docker if there is an image, and plain processes only if no
 * image is requested and the task is not interactive.
 */
export function runtimeFor(node: NodeRow, role: Image): RuntimeName | undefined {
  const { runtimes = [], default_image } = node.inventory ?? {}
  if (runtimes.includes('docker') && (role.image ?? default_image))
    return isForNode(node, role) ? 'docker' : undefined
  return runtimes.includes('process') && !role.image && !role.image_arch && !role.interactive
    ? 'process'
    : undefined
}

const isForNode = ({ inventory }: NodeRow, { image_arch }: Image): boolean =>
  !image_arch || !inventory || image_arch.includes(inventory.arch)

/** Returns why a node has no runtime for a role. */
export function whyNoRuntime(node: NodeRow, role: Image): Message {
  const { image, image_arch: supported = [] } = role
  if (!image) return message(role.interactive ? 'fit.no_container' : 'fit.no_image')
  return isForNode(node, role)
    ? message('fit.no_docker')
    : message('fit.arch', { arch: node.inventory?.arch ?? '', image, supported })
}
