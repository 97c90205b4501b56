import type { Cluster } from '../cluster-interface/cluster.ts'
import { type Chore, startChore } from '../cluster-interface/leader-chore.ts'
import type { Log } from '../daemon/log.ts'
import { type Command, system } from '../state/commands.ts'
import { allEndpoints, replicasOf, trafficOf } from '../state/resources/endpoints.ts'
import { hasImage } from '../state/images/queries.ts'
import { isPending, isUpcomingOn, upcomingImage } from '../state/scheduling/prefetch.ts'
import { buildsOf } from '../state/core/references.ts'
import { continuedFrom } from '../state/tasks/attempts.ts'
import { meets } from '../state/scheduling/constraints.ts'
import type { State, TaskRow } from '../state/state.ts'
import { workloadOf } from '../state/workloads/queries.ts'
import { period } from '../time/time-scale.ts'
import { forecastSteps } from '../scheduler/forecast.ts'
import { inSlices } from './slices.ts'
import { type Surroundings, surroundingsOf } from '../scheduler/surroundings.ts'

const maxTasksPerNode = 8

/** Tells each node, while this agent is the leader, for which pending tasks it should fetch inputs. */
export function startForecaster(cluster: Cluster, log: Log): Chore {
  return startChore(cluster, log, {
    failure: 'failed to choose the inputs to prefetch',
    expectsRefusals: true,
    everyMs: period(2000),
    // A forecast reads the whole state, so it gets a fiftieth of the time.
    spacingMs: (_, planningMs: number = 0) => Math.min(30_000, 50 * planningMs),
    async work() {
      const began = performance.now()
      const commands = await inSlices(upcomingSteps(cluster.state(), surroundingsOf(cluster, Date.now)))
      const planningMs = performance.now() - began
      await Promise.all(commands.map((command) => cluster.propose(command, system)))
      return planningMs
    },
  })
}

/** Returns a command for each node whose upcoming tasks have changed. Tasks with nothing to fetch cost no log entries. */
export function* upcomingSteps(state: State, surroundings: Surroundings): Generator<void, Command[], void> {
  const forecast = state.tasks.some(isPending) ? yield* forecastSteps(state, surroundings) : undefined
  const updates = forecast ? pendingUpdates(state) : []
  return [...state.nodes.values()].flatMap(({ id: node, upcoming = [] }) => {
    const first = updates.flatMap((update) => (update.node === node ? update.task : []))
    const tasks = [...new Set([...first, ...(forecast?.get(node) ?? [])])]
      .filter((task) => isUpcomingOn(state, node, task) || hasInputs(state, node, task))
      .slice(0, maxTasksPerNode)
      .map(({ id }) => id)
    return tasks.join() === upcoming.join() ? [] : [{ type: 'node.upcoming' as const, node, tasks }]
  })
}

/** An endpoint's update can take the place of its old replica, whatever the order of the queue. */
function pendingUpdates(state: State): { node: string; task: TaskRow }[] {
  return allEndpoints(state).flatMap((row) => {
    const replicas = replicasOf(state, row.id)
    const next = replicas.find((one) => one.state === 'pending' && trafficOf(row, one.revision) === 100)
    const workload = next && workloadOf(state, next.workload.id)
    if (!workload || workload.cluster) return []
    return replicas
      .filter((old) => old.state === 'ready' && old.revision !== next.revision)
      .flatMap((old) => state.nodes.get(old.task.node ?? '') ?? [])
      .filter((node) => workload.constraints.every((constraint) => meets(node, constraint)))
      .map(({ id }) => ({ node: id, task: next.task }))
  })
}

function hasInputs(state: State, node: string, task: TaskRow): boolean {
  const { spec, awaits } = state.workloads.get(task.workload) ?? {}
  // The planner may be about to start a task that it has not queued.
  if (!spec || (task.state !== 'Queued' && !awaits)) return false
  const lists = [
    spec.inputs,
    spec.models,
    spec.datasets,
    spec.localize_artifacts,
    awaits ? [] : buildsOf(spec),
  ]
  if (lists.some((list) => list?.length) || continuedFrom(task.past)) return true
  const image = upcomingImage(state, node, task)
  return image !== undefined && !hasImage(state, node, image.replace(/^.*@/, ''))
}
