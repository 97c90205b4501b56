import type { Controller } from '../../controllers/controller.ts'
import { mayBeFenced, volumePatienceMs } from '../../state/volumes/volume-use.ts'
import { allVolumes, volumeOf } from '../../state/volumes/queries.ts'

/** Fences the volumes of an unreachable node that no lost task fences. The IDs are node IDs. */
export const volumeController: Controller = {
  name: 'volume',
  all: ({ nodes }) => nodes.filter(({ unreachable_since }) => !!unreachable_since).keys(),
  affected({ changed }, state) {
    const volumes = [...(changed.get('resources') ?? [])].filter((key) => key.startsWith('volume:'))
    const nodes = volumes.flatMap((key) => volumeOf(state, key.slice('volume:'.length))?.status.node ?? [])
    return [...(changed.get('nodes') ?? []), ...nodes].filter((id) => state.nodes.get(id)?.unreachable_since)
  },
  reconcile(state, node, now) {
    const since = state.nodes.get(node)?.unreachable_since
    if (!since || !allVolumes(state).some(({ status }) => status.node === node && mayBeFenced(status)))
      return {}
    const due = Date.parse(since) + volumePatienceMs
    return now < due ? { runAt: due } : { commands: [{ type: 'volumes.fence', node, since }] }
  },
}
