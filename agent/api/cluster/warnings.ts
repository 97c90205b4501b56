import { message } from '../../../contract/messages/cluster.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { isClockAhead } from '../../cluster-interface/clock-check.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { withoutCertificate } from '../../state/nodes/ca.ts'
import { type NodeRow, type State, theCluster } from '../../state/state.ts'
import { deviceFaults } from '../../state/nodes/devices.ts'
import { pathFaults } from '../../state/scheduling/host-paths.ts'
import { livenessOf } from '../views.ts'
import { publicAccessOf } from '../../state/settings/public-access.ts'
import { type Actor, isFinal, permits } from '../../../contract/index.ts'
import { missingStoreOf } from '../../store/data-directory/missing-stores.ts'
import { unsavedOf } from '../../state/tasks/unsaved.ts'
import { clusterNotifications, emailErrors, statusOf } from '../../state/settings/notify.ts'
import { openWarnings } from '../../state/nodes/warnings.ts'
import { mayRead } from '../access/authorize.ts'
import { diskHolders } from '../warnings/disk-holders.ts'
import { checkBackups } from '../warnings/checks.ts'
import { unhealthyText } from '../../state/nodes/node-health.ts'

/** Warnings about the cluster's health, the most serious first. Some are only for admins. */
export function warningsOf(cluster: Cluster, isAdmin: boolean): Message[] {
  const nodes = [...cluster.state().nodes.values()].toSorted((a, b) => a.member - b.member)
  return [
    ...aboutLeader(cluster, nodes),
    ...nodes.flatMap((node) => missingStoreOf(cluster.peers, node) ?? []),
    ...aboutSize(cluster, nodes),
    ...aboutNodes(cluster, nodes),
    ...(isAdmin ? aboutLowDisks(cluster, nodes) : []),
    ...(isAdmin ? aboutUnsaved(cluster.state()) : []),
    ...(isAdmin ? aboutLeaderClock(cluster, nodes) : []),
    ...caWarnings(cluster),
    ...(isAdmin ? aboutDisksAndBackups(cluster.state()) : []),
    ...aboutCertificate(cluster),
  ]
}

const aboutDisksAndBackups = (state: State): Message[] =>
  [
    ...openWarnings(state).filter(({ kind }) => kind === 'disk_filling'),
    ...checkBackups(state, Date.now()),
  ].map(({ text }) => text)

/** Warns of the stalled jobs that the actor may read. */
export const aboutStalledJobs = (state: State, actor: Actor): Message[] =>
  openWarnings(state).flatMap(({ kind, id, text }) => {
    const row = kind === 'stalled' ? state.workloads.get(id) : undefined
    return row?.state === 'Running' && mayRead(state, actor, row) ? text : []
  })

/** Warns an admin whose own subscription to these warnings does not work, because silence looks like health. */
export function aboutNotifications(state: State, actor: Actor): Message[] {
  if (actor.kind !== 'user' || !permits(actor, 'cluster:admin')) return []
  const emailError = state.notificationSettings.get(theCluster)?.settings.smtp
    ? !state.users.get(actor.name)?.email && emailErrors.address
    : emailErrors.server
  return clusterNotifications(state).flatMap((row) => {
    const error = (row.spec.type === 'email' && emailError) || statusOf(row).last_delivery?.error
    return error && row.owner === actor.name ? message('warning.undeliverable', { name: row.id, error }) : []
  })
}

/** Warns if the admin's own certificate expires within two weeks. */
export function aboutCertificate(cluster: Cluster): Message[] {
  const end = publicAccessOf(cluster.state()).certificate?.expires_at
  const isDue = end && Date.parse(end) < Date.now() + 14 * 86_400_000
  return isDue ? [message('warning.certificate', { date: end.slice(0, 10) })] : []
}

/** Says whose files hold the space of each node that is low on it. */
const aboutLowDisks = (cluster: Cluster, nodes: readonly NodeRow[]): Message[] =>
  nodes
    .filter(({ id }) => livenessOf(cluster, id).usage?.disk_low)
    .flatMap((node) => diskHolders(cluster.state(), node))

/** The files of a replaced attempt get no warning, because its job went on without them. */
function aboutUnsaved({ tasks, nodes, workloads }: State): Message[] {
  const all = [...tasks.values()]
    .filter((task) => task.unsaved && isFinal(task.state) && !workloads.get(task.workload)?.trashed)
    .flatMap((task) =>
      unsavedOf(task).flatMap((one) => (one.attempt === task.attempt ? { ...one, id: task.workload } : [])),
    )
    .sort((a, b) => b.bytes - a.bytes)
  return [...Map.groupBy(all, ({ node }) => node)].map(([node, some]) => {
    const ids = [...new Set(some.map(({ id }) => id))]
    return message('warning.unsaved', {
      node: nodes.get(node)?.name ?? node,
      bytes: some.reduce((sum, { bytes }) => sum + bytes, 0),
      ids: ids.length > 3 ? [...ids.slice(0, 3), '…'] : ids,
    })
  })
}

function caWarnings(cluster: Cluster): Message[] {
  const state = cluster.state()
  if (state.cluster.get(theCluster)?.former_ca === undefined) return []
  return [message('members.ca_rotation', { nodes: withoutCertificate(state) })]
}

function aboutLeader(cluster: Cluster, nodes: readonly NodeRow[]): Message[] {
  const { leader, voters } = cluster.status()
  const need = Math.floor(voters.length / 2) + 1
  if (leader === null) return [message('members.no_leader', { need, voters: voters.length })]
  const unreachable = nodes.filter(
    ({ id, member }) => voters.includes(member) && livenessOf(cluster, id).liveness === 'unreachable',
  )
  const spare = voters.length - unreachable.length - need
  if (!unreachable.length || spare > 0) return []
  return [message('members.no_spare', { nodes: names(unreachable), need, voters: voters.length })]
}

/** Warns while nothing expires, because the disks would fill without an explanation. */
function aboutLeaderClock(cluster: Cluster, nodes: readonly NodeRow[]): Message[] {
  const leader = nodes.find(({ id }) => id === cluster.status().leader)
  const at = leader && livenessOf(cluster, leader.id).usage?.at
  const isAhead = at && isClockAhead(cluster, leader.id, Date.parse(at))
  return isAhead ? [message('warning.clock_ahead', { name: leader.name })] : []
}

/** Warns if the cluster has a single voter, whose failure would stop it. */
function aboutSize(cluster: Cluster, nodes: readonly NodeRow[]): Message[] {
  const { voters } = cluster.status()
  const only = nodes.find((node) => voters.includes(node.member))
  if (voters.length !== 1 || !only) return []
  const others = nodes.filter((node) => node !== only && !node.tie_breaker)
  if (!others.length) return [message('warning.one_node', { name: only.name })]
  // The advice cannot be followed while a node is down.
  if (nodes.some(({ id }) => livenessOf(cluster, id).liveness === 'unreachable')) return []
  return [message('members.one_voter', { name: only.name, nodes: names(others) })]
}

/** Returns one warning per cause, covering all affected nodes. */
function aboutNodes(cluster: Cluster, nodes: readonly NodeRow[]): Message[] {
  const low = nodes.filter(({ id }) => livenessOf(cluster, id).usage?.disk_low)
  const gpus = nodes.flatMap((node) => {
    const faults = [
      ...deviceFaults(cluster.state(), node),
      ...pathFaults(node),
      ...(livenessOf(cluster, node.id).usage?.warning_texts ?? []),
    ]
    return faults.map((fault) => message('about', { name: node.name, text: fault }))
  })
  const open = nodes.filter(({ inventory }) => inventory?.runtimes.includes('process'))
  return [
    ...nodes.flatMap(({ name, state_differs: cause }) =>
      cause ? [message('warning.replica', { name, cause })] : [],
    ),
    ...nodes.flatMap((node) => unhealthyText(node) ?? []),
    ...(low.length ? [message('warning.disk_low', { nodes: names(low) })] : []),
    ...gpus,
    ...(open.length ? [message('warning.no_isolation', { nodes: names(open) })] : []),
  ]
}

const names = (nodes: readonly NodeRow[]) => nodes.map(({ name }) => name)
