// The nodes and GPUs that a replica could get, whether or not they are free.
import { resourceOf } from '../../../../contract/grammar/resources.ts'
import { defaultOf, suitableNodes } from '../../../api/workloads/default-resources.ts'
import { codeConstraints } from '../../../state/scheduling/gpu-code.ts'
import { versionOf } from '../../../state/resources/models.ts'
import { subjectsOf } from '../../../state/quotas/billing.ts'
import { usableGpu } from '../../../state/scheduling/constraints.ts'
import { quotaOf } from '../../../state/quotas/fair-share.ts'
import { GiB, type Sizing } from './estimator.ts'
import { payersFor } from '../../../state/quotas/quota-team.ts'

const constraintsOf = ({ state, spec, role }: Sizing) => [
  ...(spec.constraints ?? []),
  ...codeConstraints(state, { ...spec, roles: { server: role } }),
]

function nodesOf(sizing: Sizing, gpu = sizing.role.resources.gpu) {
  const { state, role } = sizing
  const spec = { ...sizing.spec, constraints: constraintsOf(sizing) }
  return spec.cluster ? [] : suitableNodes(state, spec, { ...role, resources: { ...role.resources, gpu } })
}

const quotaFor = ({ state, spec, owner }: Sizing, kind: 'cpu' | 'memory') =>
  Math.min(
    ...subjectsOf(payersFor(state, { owner, spec })).map(
      (one) => quotaOf(state, one)?.limits[kind] ?? Infinity,
    ),
  )

/** Returns the suitable GPUs, smallest first. `count` GPUs of the same node are at least as large. 0 bytes: unknown. */
export function devicesOf(sizing: Sizing) {
  return nodesOf(sizing, 1)
    .flatMap(({ name: node, gpus, inventory }) =>
      (inventory?.gpus ?? [])
        .filter((gpu) => gpus.includes(gpu.uuid) && usableGpu(gpu, sizing.role.gpu, constraintsOf(sizing)))
        .sort((a, b) => (b.memory ?? 0) - (a.memory ?? 0))
        .map((gpu, at) => ({ ...gpu, node, bytes: gpu.memory ?? 0, count: at + 1 })),
    )
    .sort((a, b) => a.bytes - b.bytes)
}

/** Describes the host memory of a replica, in bytes. */
export function hostMemoryOf(sizing: Sizing) {
  const {
    role,
    source: { resources },
  } = sizing
  const keys = typeof resources === 'string' ? resources.split(/[,=]/) : Object.keys(resources ?? {})
  const given = keys.some((key) => resourceOf(key.trim()) === 'memory') ? role.resources.memory : undefined
  const nodes = nodesOf(sizing).sort((a, b) => (b.allocatable?.memory ?? 0) - (a.allocatable?.memory ?? 0))
  const [node] = nodes
  const largest = node?.allocatable?.memory
  // A host path may exist only on the node where it was registered, so the caches must not exclude that node.
  const origin = versionOf(sizing.state, `${sizing.model.id}@${sizing.model.version}`)?.source
  const home =
    nodes.find(({ name }) => origin?.kind === 'host' && name === origin.node)?.allocatable?.memory ?? 0
  // During an update, the old and the new replica run side by side. A node's other GPUs need memory too.
  const part = Math.min(0.5, role.resources.gpu / (node?.gpus.length || 1) || 1)
  return {
    given,
    node: node?.name,
    limit: given ?? largest ?? Infinity,
    /** Returns how much a replica may take with its caches, if it cannot run with less than `needed`. */
    budget(needed: number): number {
      if (given !== undefined) return given
      if (!largest) return needed + 2 * GiB
      const whole = Math.min(home > needed ? home : largest, quotaFor(sizing, 'memory'))
      // A replica gets its GPUs' part of the node's memory whether or not it uses it.
      const granted = role.resources.gpu ? defaultOf(sizing, role, 'memory') : 0
      return Math.max(granted, whole * part > needed ? whole * part : needed + (whole - needed) * part)
    },
  }
}

/** A neural network gets 4 CPUs, or 8 if it is large, but at most half of a node or of a quota. */
export function defaultCpus(sizing: Sizing, memory: number): number {
  const { role, model } = sizing
  if (!model.profile || role.resources.gpu || !role.defaulted?.includes('cpu')) return role.resources.cpu
  const sizes = nodesOf(sizing).map(({ allocatable }) =>
    allocatable && allocatable.memory >= memory ? allocatable.cpu : 0,
  )
  const half = Math.floor(Math.min(Math.max(0, ...sizes), quotaFor(sizing, 'cpu')) / 2)
  return Math.max(role.resources.cpu, Math.min(model.bytes > 2 * GiB ? 8 : 4, half))
}
