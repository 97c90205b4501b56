import { randomBytes } from 'node:crypto'
import { openApi, ProblemError } from '../../../contract/index.ts'
import type {
  Actor,
  Authority,
  BackupRequest,
  Cluster as ClusterView,
  JoinRequest,
  JoinToken,
  Version,
} from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { fingerprint } from '../../pki/crypto/ca.ts'
import { encodeJoinToken } from '../../pki/join-token.ts'
import { sha256Of } from '../../pki/crypto/seal.ts'
import { memoize } from '../../state/core/memoize.ts'
import { withoutCertificate } from '../../state/nodes/ca.ts'
import { type ClusterRow, type State, theCluster } from '../../state/state.ts'
import { authorize } from '../access/authorize.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { livenessOf, roleOf } from '../views.ts'
import { permits } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { aboutNotifications, aboutStalledJobs, warningsOf } from './warnings.ts'
import type { Replication } from '../../../contract/cluster/data.ts'
import { bearerTokenOf } from '../access/actors.ts'
import { occupantsOf } from '../../state/scheduling/allocations.ts'
import { failureCosts } from './failure-costs.ts'
import { summaryOf } from './summary.ts'

const joinTokenMs = 24 * 3600 * 1000

export type ClusterService = ReturnType<typeof createClusterService>

export function createClusterService(deps: ServiceDeps) {
  const { cluster, space, admit, backups, now = Date.now } = deps
  let document: Record<string, unknown> | undefined

  function own(): ClusterRow {
    const row = cluster.state().cluster.get(theCluster)
    if (!row) throw new ProblemError('busy', 'This agent has not received the cluster state yet.')
    return row
  }

  const addresses = () => [...cluster.state().nodes.values()].map((node) => node.address)

  return {
    version: () => versionOf(deps, own()),
    openApi: (): Record<string, unknown> => (document ??= Object.freeze(openApi(deps.version))),
    /** Returns the CA certificate in PEM format. */
    ca: (): string => own().ca,
    async get(actor: Actor, { consistency }: ReadQuery): Promise<ClusterView> {
      authorize(actor, 'cluster:read')
      await awaitConsistency(cluster, consistency)
      return clusterView(deps, own(), actor)
    },
    async replication(actor: Actor, { consistency }: ReadQuery): Promise<Replication> {
      authorize(actor, 'cluster:read')
      await awaitConsistency(cluster, consistency)
      const isAdmin = permits(actor, 'node:admin')
      const status = await deps.replication.read({ exact: isAdmin && consistency === 'strong' })
      return isAdmin ? status : { ...status, unavailable_examples: [] }
    },
    async createJoinToken(actor: Actor): Promise<JoinToken> {
      authorize(actor, 'cluster:admin')
      const secret = randomBytes(32).toString('base64url')
      const expires_at = new Date(now() + joinTokenMs).toISOString()
      await cluster.propose({ type: 'joinToken.create', sha256: sha256Of(secret), expires_at }, actor)
      const { ca } = own()
      const ticket = { addresses: addresses().slice(0, 16), secret }
      return { token: encodeJoinToken({ ...ticket, ca_sha256: fingerprint(ca) }), expires_at }
    },
    /** Returns the HOST:PORT of every node. */
    addresses,
    /** Returns this node's name and its host's DNS names. */
    ownNames: (): string[] => {
      const node = cluster.state().nodes.get(cluster.self.node)
      return node ? [node.name, ...(node.inventory?.dns_names ?? [])] : []
    },
    join: (request: JoinRequest) => admit(request),
    async backup(actor: Actor, request: BackupRequest): Promise<AsyncIterable<Uint8Array>> {
      authorize(actor, 'cluster:admin')
      return backups.make(request, bearerTokenOf(actor))
    },
    async rotateKey(actor: Actor): Promise<void> {
      authorize(actor, 'cluster:admin')
      await deps.rotateKey(actor)
    },
    async authority(actor: Actor, { consistency }: ReadQuery): Promise<Authority> {
      authorize(actor, 'cluster:admin')
      await awaitConsistency(cluster, consistency)
      return caOf(cluster.state(), own())
    },
    async rotateCa(actor: Actor): Promise<Authority> {
      authorize(actor, 'cluster:admin')
      await deps.authority.rotate(actor)
      return caOf(cluster.state(), own())
    },
    async finishCa(actor: Actor): Promise<Authority> {
      authorize(actor, 'cluster:admin')
      await deps.authority.finish(actor)
      return caOf(cluster.state(), own())
    },
    /** Returns the CA fingerprint if the CA has been rotated, for clients that trust an older one. */
    replacedCa: () => (cluster.state().cluster.has(theCluster) ? replacedCa(own()) : undefined),
    /** Returns the index of the last entry that this agent applied. */
    appliedIndex: (): number => cluster.status().applied,
    /**
     * Returns the seconds since this agent was last known to be up to date, or null if it has not been since it started.
     */
    copyAge: () => copyAge(cluster),
    hasLeader: (): boolean => cluster.status().leader !== null,
    /** Reports whether this agent can accept work: it has a leader and enough disk space. */
    ready(): { ready: boolean; leader: string | null; disk_low: boolean } {
      const { leader } = cluster.status()
      const disk_low = space.low()
      return { ready: leader !== null && !disk_low, leader, disk_low }
    },
  }
}

function caOf(state: State, { ca, former_ca }: ClusterRow): Authority {
  return {
    ca_sha256: fingerprint(ca),
    former_sha256: former_ca === undefined ? null : fingerprint(former_ca),
    waiting: former_ca === undefined ? [] : withoutCertificate(state),
  }
}

/** Cached, because every response needs it. */
const replacedCa = memoize(({ ca, ca_links }: ClusterRow) => (ca_links?.length ? fingerprint(ca) : undefined))

/** The age is rounded up, so that the state never appears fresher than it is. */
function copyAge(cluster: Cluster): number | null {
  const ms = cluster.staleMs()
  return ms === null ? null : Math.ceil(ms / 1000)
}

function versionOf({ cluster, version, demo }: ServiceDeps, { id, name, ca }: ClusterRow): Version {
  const { node } = cluster.self
  return {
    product: 'submarine-docker-cluster',
    version,
    api: 'v2',
    cluster: { id, name },
    node: { id: node, name: cluster.state().nodes.get(node)?.name ?? node },
    ca_sha256: fingerprint(ca),
    demo,
  }
}

function clusterView(
  { cluster, version, now = Date.now }: ServiceDeps,
  { id, name, created_at }: ClusterRow,
  actor: Actor,
): ClusterView {
  const { leader, term, commit, applied, voters } = cluster.status()
  const reachable = { ready: true, suspect: true, unreachable: false, unknown: null }
  const members = [...cluster.state().nodes.values()].map((row) => ({
    member: row.member,
    node: row.id,
    name: row.name,
    address: row.address,
    role: roleOf(cluster, row.member),
    ...(row.tie_breaker && { tie_breaker: row.tie_breaker }),
    leader: row.id === leader,
    reachable:
      row.id === leader ||
      (reachable[livenessOf(cluster, row.id).liveness] ??
        cluster.peers.liveness().get(row.id)?.answers ??
        null),
  }))
  members.sort((a, b) => a.member - b.member)
  const waived = (name: string) =>
    occupantsOf(cluster.state(), members.find((one) => one.name === name)?.node ?? '').filter(
      ({ lease_waived }) => lease_waived,
    ).length
  const costs = leader === null ? [] : failureCosts(members, waived)
  const unreachable = members.filter(
    ({ member, reachable }) => voters.includes(member) && reachable === false,
  ).length
  return {
    id,
    name,
    created_at,
    leader,
    term,
    commit_index: commit,
    applied_index: applied,
    voters: voters.length,
    // This counts failures in addition to the voters that are already unreachable.
    may_fail: Math.max(0, Math.floor((voters.length - 1) / 2) - unreachable),
    members,
    failure_costs: costs.map((text) => render(text)),
    failure_cost_texts: costs,
    ...warningsView([
      ...warningsOf(cluster, permits(actor, 'node:admin')),
      ...aboutNotifications(cluster.state(), actor),
      ...aboutStalledJobs(cluster.state(), actor),
    ]),
    summary: summaryOf(cluster, version, now()),
    copy_age: copyAge(cluster),
  }
}

const warningsView = (texts: Message[]) => ({
  warnings: texts.map((text) => render(text)),
  warning_texts: texts,
})
