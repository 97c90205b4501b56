import {
  type Actor,
  type AllowedMount,
  type ContainerPolicy,
  mountRulesFor,
} from '../../../contract/index.ts'
import { pathKey } from '../../state/scheduling/host-paths.ts'
import { policyOf } from '../../state/settings/policy.ts'
import type { State } from '../../state/state.ts'
import { teamsOf } from '../../state/users/user-ids.ts'
import { authorize } from '../access/authorize.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { checkSubjectExists } from '../users/subjects.ts'
import { imageActions } from '../../../contract/cluster/policy.ts'

export function createPolicy({ cluster }: ServiceDeps) {
  return {
    async get(actor: Actor, { consistency }: ReadQuery): Promise<ContainerPolicy> {
      authorize(actor, 'policy:read')
      await awaitConsistency(cluster, consistency)
      return policyOf(cluster.state())
    },
    /** Lists the host directories that the caller may mount. */
    async mounts(actor: Actor, { consistency }: ReadQuery): Promise<{ items: AllowedMount[] }> {
      authorize(actor, 'policy:read')
      await awaitConsistency(cluster, consistency)
      return { items: actor.kind === 'user' ? allowedMounts(cluster.state(), actor.name) : [] }
    },
    /** Replaces the policy. Anything that it does not list is denied. */
    async set(actor: Actor, policy: ContainerPolicy): Promise<ContainerPolicy> {
      authorize(actor, 'policy:admin')
      await cluster.barrier()
      checkHolders(cluster.state(), policy)
      await cluster.propose({ type: 'policy.set', policy }, actor)
      return policy
    },
  }
}

function allowedMounts(state: State, name: string): AllowedMount[] {
  return mountRulesFor(policyOf(state), { name, teams: teamsOf(state, name) }).map(({ path, read_only }) => {
    const nodes = [...state.nodes.values()].filter(({ paths }) => paths?.[pathKey(path)] === 'found')
    return { path, read_only, nodes: nodes.map((node) => node.name).toSorted() }
  })
}

/** Checks that newly added users and teams exist. Deleted ones that are already listed do not block a change. */
function checkHolders(state: State, policy: ContainerPolicy): void {
  const before = new Set([...holdersOf(policyOf(state))].map(([subject]) => subject))
  for (const [subject, pointer] of holdersOf(policy))
    if (!before.has(subject)) checkSubjectExists(state, subject, pointer)
}

function* holdersOf(policy: ContainerPolicy): Generator<[subject: string, pointer: string]> {
  for (const part of ['host_network', 'root', ...imageActions] as const)
    for (const [at, subject] of policy[part]?.entries() ?? []) yield [subject, `/${part}/${at}`]
  for (const part of ['mounts', 'devices', 'capabilities'] as const)
    for (const [row, allowed] of policy[part].entries())
      for (const [at, subject] of allowed.for.entries()) yield [subject, `/${part}/${row}/for/${at}`]
}
