import { stateLevel } from '../../../daemon/version.ts'
import type { RoleSpec } from '../../../../contract/index.ts'
import type { Deployment } from '../../../../contract/kinds/endpoint.ts'
import { render } from '../../../../contract/messages/cluster.ts'
import { admin, type World } from '../../../api/testing/world.ts'
import type { ModelProfile } from '../../model/inspect/profile.ts'
import { planOf } from '../template.ts'

/** Gives the first node shareable GPUs with these sizes in MiB. null is a GPU that uses the host's memory. */
export function equip(
  world: World,
  sizes: (number | null)[],
  memoryGiB = 256,
  state_level = stateLevel,
): void {
  const gpus = sizes.map((size, index) => ({
    uuid: `GPU-${index}`,
    index,
    vendor: 'nvidia' as const,
    model: 'RTX',
    memory: size && size * 2 ** 20,
    shared: true as const,
  }))
  const allocatable = { cpu: 32, memory: memoryGiB * 2 ** 30, gpu: gpus.length, disk: 2 ** 40 }
  world.report('node-1', {
    state_level,
    runtimes: ['docker'],
    gpus,
    gpuIds: gpus.map(({ uuid }) => uuid),
    allocatable,
  })
}

/** Plans a replica of a model that is not registered. */
export function planFor(world: World, profile: ModelProfile, source: Deployment) {
  const format = profile.tensors ? ('gguf' as const) : ('transformers' as const)
  const model = { id: 'admin/m', version: 1, format, file: profile.file, bytes: profile.bytes, profile }
  const { spec, context, estimate } = planOf(world.log.state, admin, {
    id: 'admin/chat',
    owner: 'admin',
    team: null,
    source,
    model,
  })
  const notes = estimate?.notes.map((note) => render(note)).join(' ')
  return { role: spec.roles['server'] as RoleSpec, context, ...estimate?.memory, notes }
}
