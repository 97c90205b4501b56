import type { State } from '../../../agent/state/state.ts'
import { ClusterIndex, finish } from '../../../agent/scheduler/cluster-index.ts'
import { explainSteps } from '../../../agent/scheduler/explain.ts'
import { checkFeasible, withSubmission } from '../../../agent/scheduler/feasible.ts'
import { plan } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import {
  type Constraint,
  type ExperimentSpec,
  type Explanation,
  ProblemError,
} from '../../../contract/index.ts'
import { subjectName } from '../../../contract/messages/format.ts'
import { Rng } from '../../../raft/testing/rng.ts'
import { type Job, specOf } from '../jobs.ts'
import { Lab } from '../lab.ts'
import { planner } from '../policies.ts'
import { Simulation } from '../simulation.ts'
import { checkAdvice } from './advice.ts'
import type { Check } from './check.ts'
import { crowdOf } from './few-hosts.ts'

/** Removes the quotas, reservations and workloads that an explanation names as blockers. */
function withoutNamed(state: State, explanation: Explanation): State {
  const { code = '', message = '' } = explanation.reason ?? {}
  if (code === 'over_quota' || code === 'budget_used') {
    const quotas = state.quotas.filter((_, subject) => !message.includes(subjectName(subject)))
    return quotas.size === state.quotas.size ? state : { ...state, quotas }
  }
  const named = new Set([
    ...explanation.ahead.map(({ workload }) => workload),
    ...explanation.victims.map(({ workload }) => workload),
    ...explanation.nodes.flatMap(({ holders }) => holders.map(({ workload }) => workload)),
  ])
  const reservations = state.reservations.filter(({ name }) => !message.includes(`reservation ${name}`))
  const workloads = state.workloads.filter(({ id }) => id === explanation.workload || !named.has(id))
  if (reservations.size === state.reservations.size && workloads.size === state.workloads.size) return state
  return {
    ...state,
    reservations,
    workloads,
    tasks: state.tasks.filter((task) => workloads.has(task.workload)),
  }
}

/** Removing one blocker can reveal another, such as a second quota or a job that takes the freed capacity. */
const maxBlockerRounds = 12

/** Checks that repeatedly removing the named blockers makes the workload placeable. */
function checkNamed(state: State, now: number, first: Explanation): void {
  let left = state
  let explanation = first
  for (let round = 0; round < maxBlockerRounds && !explanation.placeable; round++) {
    const next = withoutNamed(left, explanation)
    if (next === left) break
    left = next
    explanation = finish(explainSteps(left, calm(now), first.workload))
  }
  if (!explanation.placeable)
    throw new Error(
      `${first.workload} is not placed with all gone that was named: ${first.reason?.message}; then ${explanation.reason?.message}`,
    )
}

/** Checks that a submission is rejected if and only if it does not fit on an empty cluster. */
function checkSubmission({ state, now }: Lab, rng: Rng): void {
  const [any] = crowdOf(rng.int(1e9), { jobs: 1, classes: ['normal'], cpuOnly: 0.1 }).jobs
  if (!any) return
  const spec = constrainedSpec({
    ...any,
    id: `asked-${rng.int(9)}`,
    tasks: any.tasks + rng.int(2),
    cpus: any.cpus * (1 + rng.int(3)),
  })
  const empty = {
    ...state,
    tasks: state.tasks.clear(),
    workloads: state.workloads.clear(),
    reservations: state.reservations.clear(),
  }
  const fits = plan(withSubmission(empty, 'asked', spec, 'ana', now), calm(now)).place.length > 0
  let refused: string | undefined
  try {
    checkFeasible(state, spec, 'ana', Date.now())
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    refused = error.message
  }
  if (fits === (refused !== undefined))
    throw new Error(refused ?? `${JSON.stringify(spec.roles)} was taken, and never fits`)
}

const fast: Constraint = { attribute: 'label.disk', operator: '=', values: ['fast'] }

/** Adds a node constraint to every third job. */
const constrainedSpec = (job: Job): ExperimentSpec => ({
  ...specOf(job),
  ...(Number(job.id.slice(-2).replace('-', '')) % 3 ? {} : { constraints: [fast] }),
})

/** Adds a node label, and random quotas and reservations. */
function restrict(lab: Lab, rng: Rng, gpus: number): void {
  lab.must({ type: 'node.label', node: 'node-1', labels: { disk: 'fast' } })
  for (const subject of ['user:ana', 'user:bob', 'cluster']) {
    const limits = { gpu: 1 + rng.int(2 * gpus), ...(rng.chance(0.3) ? { running: 1 + rng.int(4) } : {}) }
    if (rng.chance(0.5)) lab.must({ type: 'quota.put', subject, change: { limits } })
  }
  for (const name of ['paper', 'course']) {
    if (rng.chance(0.5)) continue
    const from = lab.now + rng.int(120) * 60_000
    // The second reservation is rejected if it overlaps the first.
    lab.propose({
      type: 'reservation.create',
      id: name,
      name,
      holders: [rng.pick(['user:ana', 'user:eve'])],
      nodes: [rng.pick(['node-1', 'node-2'])],
      gpus: rng.chance(0.5) ? null : 1,
      over_running: true,
      starts_at: new Date(from).toISOString(),
      ends_at: new Date(from + (1 + rng.int(120)) * 60_000).toISOString(),
    })
  }
}

/** Drops the jobs that a real submission would reject as unschedulable. */
function feasible(jobs: readonly Job[], { state }: Lab): Job[] {
  return jobs.filter((job) => {
    try {
      checkFeasible(state, constrainedSpec(job), job.owner, Date.now())
      return true
    } catch (error) {
      if (error instanceof ProblemError) return false
      throw error
    }
  })
}

function run(seed: number): number {
  const rng = new Rng(seed, 1)
  let explained = 0
  const { hosts, jobs } = crowdOf(seed, {
    jobs: 30,
    classes: ['low', 'normal', 'normal', 'high'],
    cpuOnly: 0.1,
  })
  const isRestricted = seed % 2 === 0
  const restrictions = rng.int(1e9)
  const restricted = (lab: Lab) => {
    if (isRestricted) restrict(lab, new Rng(restrictions), hosts[0]?.gpus ?? 1)
    return lab
  }
  const owned = jobs.map((job) => ({
    ...job,
    owner: isRestricted ? rng.pick(['ana', 'bob', 'eve']) : job.owner,
  }))
  const simulation = new Simulation({
    hosts,
    jobs: isRestricted ? feasible(owned, restricted(new Lab(hosts))) : owned,
    ...(isRestricted ? { spec: constrainedSpec } : {}),
    policy: (lab) => {
      const { state, now } = lab
      if (lab.index.lanes.size && rng.chance(0.3)) {
        const placed = new Set(plan(state, calm(now)).place.map(({ workload }) => workload))
        for (const { members } of ClusterIndex.of(state).lanes.byKey.values())
          for (const { workload } of members) {
            const explanation = finish(explainSteps(state, calm(now), workload.id))
            if (explanation.placeable !== placed.has(workload.id))
              throw new Error(`${workload.id} is said to be ${explanation.placeable ? '' : 'not '}placeable`)
            if (!explanation.placeable && !explanation.rules.length)
              throw new Error(`nothing is said of why ${workload.id} waits`)
            checkNamed(state, now, explanation)
            // Suggestions assume the current free capacity, so check them only if this pass places nothing.
            if (!placed.size) checkAdvice(state, now, explanation)
            explained++
          }
        checkSubmission(lab, rng)
      }
      return planner(lab)
    },
  })
  restricted(simulation.lab)
  simulation.run()
  return explained
}

/** Checks that explanations match the planner's next decision, and that only unschedulable jobs are rejected. */
export const explain: Check = {
  name: 'explain',
  cases: 'pending workloads',
  many: 100_000,
  few: 300,
  run,
}
