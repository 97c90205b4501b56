import { type Actor, type Explanation, type ExperimentSpec, isWithin } from '../../../contract/index.ts'
import { message, reasonView } from '../../../contract/messages/cluster.ts'
import { isUpcomingOn } from '../../state/scheduling/prefetch.ts'
import { parsePathKey, pathKey, pathKeysOf } from '../../state/scheduling/host-paths.ts'
import { policyOf } from '../../state/settings/policy.ts'
import type { State } from '../../state/state.ts'
import { explainSteps } from '../../scheduler/explain.ts'
import { withSubmission } from '../../scheduler/feasible.ts'
import { inSlices } from '../../plan-loop/slices.ts'
import { prefetchesOf, surroundingsOf } from '../../scheduler/surroundings.ts'
import { experimentFor } from '../access/authorize.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { explanationFor } from '../access/redact.ts'
import { firstActive } from '../../state/workloads/awaited.ts'
import { waitSummary } from './wait-summary.ts'

export function createExplanations(deps: ServiceDeps) {
  return {
    /** Returns the pending reason, the estimated start and suggestions. Any agent can compute them. */
    async get(actor: Actor, ref: string, { consistency }: ReadQuery): Promise<Explanation> {
      await awaitConsistency(deps.cluster, consistency)
      const row = await experimentFor(deps.cluster, actor, 'experiment:read', ref)
      const state = deps.cluster.state()
      const explanation = await explain(deps, actor, state, row.id)
      const prefetch = prefetchProgress(deps, state, row.tasks)
      return prefetch.length ? { ...explanation, prefetch } : explanation
    },
  }
}

/** Returns one line per node. Tasks on the same node share most inputs, so an unfinished one stands for all. */
function prefetchProgress({ cluster }: ServiceDeps, state: State, tasks: readonly string[]) {
  const byTask = prefetchesOf(cluster)
  const current = tasks
    .flatMap((id) => state.tasks.get(id) ?? [])
    .flatMap((task) => byTask.get(task.id)?.filter(({ node }) => isUpcomingOn(state, node, task)) ?? [])
    .sort((a, b) => Number(b.state === 'ready') - Number(a.state === 'ready'))
  return [...new Map(current.map((one) => [one.node, one]))].map(([id, { state: step, bytes, total }]) => {
    const text = message(`prefetch.${step}`, { node: state.nodes.get(id)?.name ?? id, bytes, total })
    return reasonView({ code: `prefetch_${step}`, text })
  })
}

/** Explains how a spec would be scheduled if it were submitted now. */
export async function explainSpec(
  deps: ServiceDeps,
  actor: Actor,
  { id, spec, owner }: { readonly id: string; readonly spec: ExperimentSpec; readonly owner: string },
): Promise<Explanation> {
  const now = (deps.now ?? Date.now)()
  const state = assumePaths(deps.cluster.state(), pathKeysOf({ spec, owner }))
  const planned = firstActive(state, spec) ? spec : { ...spec, after: [], resume: undefined }
  return explain(deps, actor, withSubmission(state, id, planned, owner, now), id)
}

/** Nodes check a host path only after the submission, so a dry run assumes the status of its allowed directory. */
function assumePaths(state: State, keys: readonly string[]): State {
  if (!keys.length) return state
  const allowed = policyOf(state).mounts.map(({ path }) => path)
  const nodes = state.nodes.map((row) => {
    const paths = { ...row.paths }
    for (const key of keys) {
      const root = allowed.find((one) => isWithin(parsePathKey(key).path, one)) ?? ''
      const status = paths[pathKey(root)] ?? 'missing'
      // A server that squashes root may still admit the user.
      paths[key] ??= status === 'denied' ? 'found' : status
    }
    return { ...row, paths }
  })
  return { ...state, nodes }
}

async function explain(
  { cluster, now = Date.now }: ServiceDeps,
  actor: Actor,
  state: State,
  id: string,
): Promise<Explanation> {
  const why = await inSlices(explainSteps(state, surroundingsOf(cluster, now), id))
  const summary = waitSummary(actor, state, why)
  return { ...explanationFor(actor, state, why), ...(summary && { summary }) }
}
