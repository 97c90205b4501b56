import type { Actor, Sharing } from '../../../contract/index.ts'
import { sharingOf } from '../../state/resources/visibility.ts'
import { experimentFor } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'

export function createSharing({ cluster }: ServiceDeps) {
  return {
    /** Sets who besides its owner sees an experiment. */
    async shareExperiment(actor: Actor, ref: string, sharing: Sharing, ifVersion?: number): Promise<Sharing> {
      const row = await experimentFor(cluster, actor, 'experiment:share', ref)
      await cluster.propose({ type: 'workload.share', id: row.id, sharing, if_version: ifVersion }, actor)
      return sharingOf(cluster.state().workloads.get(row.id) ?? row)
    },
  }
}
