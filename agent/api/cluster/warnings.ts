import { render } from '../../../contract/messages/cluster.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { withoutCertificate } from '../../state/rules/ca.ts'
import { type NodeRow, type State, theCluster } from '../../state/state.ts'
import { deviceFaults } from '../../state/rules/devices.ts'
import { livenessOf } from '../views.ts'

/** Warnings about the cluster's health, the most serious first. Only admins get the errors of others' tasks. */
export function warningsOf(cluster: Cluster, isAdmin: boolean): string[] {
  const nodes = [...cluster.state().nodes.values()].toSorted((a, b) => a.member - b.member)
  return [
    ...aboutLeader(cluster, nodes),
    ...aboutSize(cluster, nodes),
    ...aboutNodes(cluster, nodes, isAdmin),
    ...aboutAuthority(cluster),
  ]
}

function aboutAuthority(cluster: Cluster): string[] {
  const state = cluster.state()
  if (state.cluster.get(theCluster)?.former_ca === undefined) return []
  const late = withoutCertificate(state).join(', ')
  return [
    `The certificate authority is being replaced, and the old one still counts: ${late} ` +
      'will have a new certificate when the agent there runs. `submarine cluster rotate-ca --finish` ends it before that.',
  ]
}

function aboutLeader(cluster: Cluster, nodes: readonly NodeRow[]): string[] {
  const { leader, voters } = cluster.status()
  const need = Math.floor(voters.length / 2) + 1
  if (leader === null)
    return [
      `There is no leader: nothing can be changed until ${need} of the ${voters.length} voters reach each other. ` +
        'Running tasks go on.',
    ]
  const silent = nodes.filter(
    ({ id, member }) => voters.includes(member) && livenessOf(cluster, id).liveness === 'unreachable',
  )
  const spare = voters.length - silent.length - need
  if (!silent.length || spare > 0) return []
  return [
    `${nameAll(silent)} cannot be reached: no further voter may fail, or nothing can be changed until ${need} of the ` +
      `${voters.length} voters run.`,
  ]
}

/** Below three voters one failure is enough to stop the cluster; say whose. */
function aboutSize(cluster: Cluster, nodes: readonly NodeRow[]): string[] {
  const { voters } = cluster.status()
  const only = nodes.find((node) => voters.includes(node.member))
  if (voters.length !== 1 || !only) return []
  const others = nodes.filter((node) => node !== only)
  if (!others.length)
    return [
      `${only.name} is the only host: it may not fail, and everything is kept in one copy. Add two more hosts.`,
    ]
  return [
    `${only.name} is the only voter and may not fail: without it nothing can be changed, though running tasks go on. ` +
      `${nameAll(others)} ${others.length > 1 ? 'keep' : 'keeps'} a full copy of the state, from which the cluster ` +
      'can be recovered. With a third host there are three voters, and any one may fail.',
  ]
}

/** One sentence for each cause, however many nodes it is about. */
function aboutNodes(cluster: Cluster, nodes: readonly NodeRow[], isAdmin: boolean): string[] {
  const low = nodes.filter(({ id }) => livenessOf(cluster, id).usage?.disk_low)
  const different = nodes.filter((node) => node.state_differs)
  const gpus = nodes.flatMap((node) => {
    const faults = [
      ...deviceFaults(cluster.state(), node),
      ...(livenessOf(cluster, node.id).usage?.warnings ?? []),
    ]
    return faults.map((fault) => `${node.name}: ${fault}`)
  })
  const open = nodes.filter(({ inventory }) => inventory?.runtimes.includes('process'))
  return [
    ...different.map(
      ({ name, state_differs }) =>
        `The copy of the state on ${name} is not to be trusted: ${state_differs && render(state_differs)}`,
    ),
    ...(low.length
      ? [
          `The ${low.length > 1 ? 'disks' : 'disk'} of ${nameAll(low)} ${low.length > 1 ? 'are' : 'is'} nearly full: no new work goes there.`,
        ]
      : []),
    ...gpus,
    ...nodes.flatMap(({ id, name }) => {
      const why = startFaults(cluster.state()).get(id)
      return why === undefined
        ? []
        : [
            `${name} could not start the last ${mostFailed} experiments that went there${isAdmin ? `: ${why}` : '.'}`,
          ]
    }),
    ...(open.length
      ? [
          `${nameAll(open)} may run tasks as plain processes, without isolation from the host and from each other.`,
        ]
      : []),
  ]
}

const mostFailed = 3
const known = new WeakMap<State['tasks'], ReadonlyMap<string, string>>()

/** Nodes whose last attempts, of several experiments, could not even be started, and what the newest of them said. */
function startFaults({ tasks }: State): ReadonlyMap<string, string> {
  const before = known.get(tasks)
  if (before) return before
  const ended: { node: string; workload: string; at: string; why: string | null }[] = []
  for (const task of tasks.values())
    for (const { node, reason, started_at, finished_at } of task.past ? [...task.past, task] : [task]) {
      const why = started_at === null && reason?.code === 'start_failed' ? reason.message : null
      const at = started_at ?? finished_at
      if (node !== null && at !== null && (why !== null || started_at !== null))
        ended.push({ node, workload: task.workload, at, why })
    }
  const faults = new Map<string, string>()
  for (const [node, all] of Map.groupBy(ended, (one) => one.node)) {
    const newest = all.toSorted((a, b) => (a.at < b.at ? 1 : -1))
    const well = newest.findIndex(({ why }) => why === null)
    const failed = well < 0 ? newest : newest.slice(0, well)
    if (failed[0]?.why && new Set(failed.map(({ workload }) => workload)).size >= mostFailed)
      faults.set(node, failed[0].why)
  }
  known.set(tasks, faults)
  return faults
}

function nameAll(nodes: readonly NodeRow[]): string {
  const names = nodes.map((node) => node.name)
  return names.length > 1 ? `${names.slice(0, -1).join(', ')} and ${names.at(-1)}` : (names[0] ?? '')
}
