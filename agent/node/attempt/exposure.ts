// A task can pass descriptors to another one through a Unix socket. See docs/decisions/0087-linked-files.md.
import { type ContainerAsks, policyFaults } from '../../../contract/cluster/policy.ts'
import { policyOf } from '../../state/rules/policy.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import { teamsOf, uidOf } from '../../state/user-ids.ts'
import type { RunnerContext } from './context.ts'
import type { AttemptRecord, Exposure } from './records.ts'

type Context = Pick<RunnerContext, 'cluster' | 'records'>
type Ended = Pick<AttemptRecord, 'task' | 'attempt'> & Partial<AttemptRecord>

export const reachesHost = ({ spec }: WorkloadRow): boolean => !!spec.mounts?.length || !!spec.network

/** Whether the container policy allows this to a user. */
export const isAllowed = (state: State, name: string, asks: ContainerAsks): boolean =>
  !policyFaults(asks, policyOf(state), { name, teams: teamsOf(state, name) }).length

/** Returns who may hold descriptors of an ended attempt's files. A task that starts later can get one only from those. */
export async function exposureOf(
  workload: WorkloadRow,
  ended: Ended,
  { cluster, records }: Context,
): Promise<Exposure> {
  // A build has no cache and no volumes.
  if ((workload.build && !reachesHost(workload)) || ended.runtime === 'remote') return 'none'
  const state = cluster.state()
  const running = (await records.all()).filter(
    ({ task, attempt, phase, runtime }) =>
      runtime === 'docker' &&
      ['starting', 'running'].includes(phase) &&
      (task !== ended.task || attempt !== ended.attempt),
  )
  const reachesOthers = (one: Ended, row = state.workloads.get(one.workload ?? '')) =>
    !row || reachesHost(row) || !!row.spec.volumes?.length || !!one.volumes?.length
  const own = running.filter(({ owner }) => owner === workload.owner)
  const isShared = reachesOthers(ended, workload) || own.some((one) => reachesOthers(one))
  const holders = [...own, ...running.filter((one) => isShared && reachesOthers(one))]
  if (!holders.length) return reachesHost(workload) ? 'users' : 'none'
  const mayOwnFiles = (row: WorkloadRow | undefined) =>
    !row ||
    row.spec.user === 'root' ||
    isAllowed(state, row.owner, { user: 'root' }) ||
    uidOf(state, row.owner) === process.getuid?.()
  return [workload, ...holders.map((one) => state.workloads.get(one.workload))].some(mayOwnFiles)
    ? 'root'
    : 'users'
}

/** Returns a test for the paths in an ended attempt's tree that no task can reopen for writing once the agent owns them. */
export async function linkablePaths(
  workload: WorkloadRow,
  ended: Ended,
  context: Context,
): Promise<(path: string) => boolean> {
  const known = [ended.exposure, await exposureOf(workload, ended, context)]
  if (known.includes('none')) return () => true
  // An overlay mount remembers the former owner of a file in the container's layer.
  const mounted = ended.layer && !ended.layer.home ? /^(code|output|home)\// : /^(code|output)\//
  return (path) => known.includes('users') && mounted.test(path)
}
