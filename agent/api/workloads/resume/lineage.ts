import type { JobLineage } from '../../../../contract/api/routes/resume.ts'
import type { Actor } from '../../../../contract/index.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { workloadRefs } from '../../../state/core/references.ts'
import type { WorkloadRow } from '../../../state/state.ts'
import { findExperiment, mayRead } from '../../access/authorize.ts'
import { awaitConsistency, type Consistency } from '../../context.ts'
import { stateWith } from '../archive.ts'

/** In each direction. */
const maxJobs = 50

/** Returns the chain of resumed jobs around one. The chain ends at a job that is deleted, or that the actor may not see. */
export async function lineage(
  cluster: Cluster,
  actor: Actor,
  ref: string,
  consistency: Consistency,
): Promise<JobLineage> {
  await awaitConsistency(cluster, consistency)
  const { row } = await findExperiment(cluster, actor, 'experiment:read', ref, consistency)
  const earlier: WorkloadRow[] = []
  for (let id = row.spec.resume; id && earlier.length < maxJobs; id = earlier[0]?.spec.resume) {
    const one = (await stateWith(cluster, [id])).workloads.get(id)
    if (!one || !mayRead(cluster.state(), actor, one)) break
    earlier.unshift(one)
  }
  const later = [row]
  // The loop also visits the jobs that it adds.
  for (const { id } of later) {
    if (later.length > maxJobs) break
    const live = workloadRefs.find(cluster.state().workloads, `resumes:${id}`)
    const archived = await cluster.archive().find('resume', id, maxJobs)
    later.push(
      ...[...archived.map(({ workload }) => workload), ...live].filter((one) =>
        mayRead(cluster.state(), actor, one),
      ),
    )
  }
  const isFull = earlier.length === maxJobs || later.length > maxJobs
  return {
    earlier: earlier.map(linkOf),
    later: later.slice(1, maxJobs + 1).map(linkOf),
    ...(isFull && { truncated: true }),
  }
}

const linkOf = ({ id, name, owner, state, created_at, spec }: WorkloadRow) => ({
  id,
  name,
  owner,
  state,
  created_at,
  resume: spec.resume ?? null,
})
