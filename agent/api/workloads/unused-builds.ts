import { type Actor, failedWith, isFinal } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { buildsOf, descendantsOf } from '../../state/core/references.ts'
import { isBuildInUse } from '../../state/images/kernels.ts'

/** Stops the builds that only a stopped experiment has waited for. Those of an environment or a session will be used again. */
export async function stopUnusedBuilds(cluster: Cluster, actor: Actor, id: string): Promise<void> {
  const stopped = cluster.state().workloads.get(id)
  if (!stopped || stopped.session) return
  for (const { owner, spec } of [stopped, ...descendantsOf(cluster.state(), id)])
    // A build uses those below it.
    for (const build of buildsOf(spec).toReversed()) {
      const row = cluster.state().workloads.get(build)
      const isPrivate = row?.owner === owner && row.build?.environment === null
      if (!isPrivate || isFinal(row.state) || row.stop_requested || isBuildInUse(cluster.state(), build))
        continue
      await cluster.propose({ type: 'workload.stop', id: build }, actor).catch((error: unknown) => {
        // It has just finished.
        if (!failedWith(error, 'conflict')) throw error
      })
    }
}
