import { afterEach, beforeEach, expect, it } from 'vitest'
import { type Actor, ExperimentPatch } from '../../../contract/index.ts'
import { ClusterIndex } from '../../scheduler/cluster-index.ts'
import { before } from '../../scheduler/lanes.ts'
import { Planner } from '../../plan-loop/planner.ts'
import { calm } from '../../scheduler/surroundings.ts'
import { type Command, system } from '../../state/commands.ts'
import { admin, World } from '../testing/world.ts'
import { createExperiments, type ExperimentService } from './experiments.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const bob = { ...ana, name: 'bob' }
let world: World
let experiments: ExperimentService

beforeEach(async () => {
  world = await World.create(1)
  world.log.liveness.set('node-1', { liveness: 'ready', silent_ms: 0, usage: null })
  for (const { name } of [ana, bob]) world.addUser(name)
  world.log.propose({ type: 'queue.put', name: 'short', change: { max_runtime_seconds: 3600 } }, admin)
  experiments = createExperiments(world.deps())
})
afterEach(() => world.close())

async function submit(more: object = {}, actor: Actor = ana): Promise<string> {
  const spec = { name: 'job', command: 'true', timeout: '1h', resources: { cpu: 2 }, ...more }
  return (await experiments.create(actor, spec, { dryRun: false })).id
}
const edit = (id: string, patch: object, actor: Actor = ana) =>
  experiments.edit(actor, id, ExperimentPatch.parse(patch))

function isAhead(first: string, second: string): boolean {
  const { lanes } = ClusterIndex.of(world.log.state)
  return before(lanes.entry(first)!, lanes.entry(second)!)
}

function startFirstTask(id: string): void {
  const task = world.log.state.workloads.get(id)?.tasks[0] ?? ''
  const placements = [{ task, attempt: 1, node: 'node-1', runtime: 'docker', gpus: [] }] as const
  world.log.propose({ type: 'workload.place', id, placements }, system)
}

/** Runs `race` just before the next command of this type is applied. */
function justBefore(type: Command['type'], race: () => unknown): void {
  const { cluster } = world
  const propose = cluster.propose.bind(cluster)
  cluster.propose = async (command, actor) => {
    if (command.type === type) {
      cluster.propose = propose
      await race()
    }
    return propose(command, actor)
  }
}

it.each([
  [{ resources: { cpu: 1 }, timeout: '30m', priority: 'low' }, 'kept'],
  [{ queue: 'default', priority: 'normal' }, 'kept'],
  [{ resources: { cpu: 1, memory: '2Gi' } }, 'reset'],
  [{ timeout: '2h' }, 'reset'],
  [{ priority: 'high' }, 'reset'],
  [{ queue: 'short' }, 'reset'],
])('edits a pending job with %j, and its queue position is %s', async (patch, position) => {
  const id = await submit()
  const later = await submit()
  expect((await edit(id, patch)).queue_position).toBe(position)
  expect(isAhead(id, later)).toBe(position === 'kept')
})

it('resets the queue position of an extended job, and releases the capacity that was freed for it', async () => {
  const id = await submit()
  const later = await submit()
  const { state } = world.log
  const nominee = {
    ...state.workloads.get(id)!,
    nominated: { until: '2030-01-01T00:00:00.000Z', places: [] },
  }
  world.log.state = { ...state, workloads: state.workloads.set(id, nominee) }
  expect((await experiments.extend(ana, id, 60)).queue_position).toBe('reset')
  expect(isAhead(later, id)).toBe(true)
  expect(world.log.state.workloads.get(id)?.nominated).toBeNull()
})

it('lets only the owner or an admin edit a request, under the checks of a submission', async () => {
  await experiments.stop(ana, await submit())
  const id = await submit()
  const shares = [{ with: 'user:bob', level: 'write' as const }]
  world.log.propose({ type: 'workload.share', id, sharing: { visibility: 'private', shares } }, ana)
  for (const [patch, actor, code] of [
    [{ timeout: '5m' }, bob, 'forbidden'],
    [{ timeout: '5m' }, { ...ana, scopes: ['experiment:edit'] }, 'forbidden'],
    [{ resources: { cpu: 9 } }, ana, 'never_fits'],
    [{ queue: 'short', timeout: '2h' }, ana, 'invalid_spec'],
  ] as const)
    await expect(edit(id, { ...patch, description: 'new' }, actor)).rejects.toMatchObject({ code })
  expect(await edit(id, { timeout: '5m' }, admin)).toMatchObject({ limit_seconds: 300, description: '' })
  expect(await edit('job', { timeout: '1m', description: 'new' })).toMatchObject({ id, description: 'new' })
})

it('leaves an edited job waiting for its dependency', async () => {
  const id = await submit({ after: await submit(), inputs: ['job/final:/model'] })
  const edited = await edit(id, { resources: { cpu: 4 } })
  expect([edited.reason?.code, edited.queue_position]).toEqual(['dependency', undefined])
})

it('edits the pending tasks of an array, but gives its running tasks no advantage', async () => {
  const id = await submit({ array: '1-2%1', priority: 'low' })
  startFirstTask(id)
  const { tasks } = await edit(id, { resources: { cpu: 3 }, timeout: '61m' })
  expect(tasks.map(({ resources }) => resources.cpu)).toEqual([2, 3])
  for (const patch of [{ timeout: '5m' }, { priority: 'normal' }])
    await expect(edit(id, patch)).rejects.toThrow('while some of its tasks are running')
  await submit({ resources: { cpu: 8 } }, bob)
  await expect(edit(id, { timeout: '2d' })).rejects.toThrow('a job of bob is waiting')
  const task = tasks[0]?.id ?? ''
  const reason = { code: 'rank_port_taken', text: { key: 'gang.restarted' } }
  world.log.propose(
    { type: 'task.report', task, attempt: 1, node: 'node-1', state: 'Failed', reason },
    system,
  )
  expect(world.log.state.tasks.get(task)).toMatchObject({ state: 'Queued', resources: { cpu: 3 } })
})

it('refuses an edit or extension that a start or another change has overtaken', async () => {
  const id = await submit()
  justBefore('workload.edit', () => experiments.extend(ana, id, 60))
  await expect(edit(id, { priority: 'low' })).rejects.toThrow('has just been changed')
  justBefore('workload.edit', () => startFirstTask(id))
  await expect(edit(id, { timeout: '2d' })).rejects.toThrow('has already started')
  await submit({ resources: { cpu: 8 } }, bob)
  const other = await submit()
  justBefore('workload.extend', () => startFirstTask(other))
  await expect(experiments.extend(ana, other, 86_400)).rejects.toThrow('a job of bob is waiting')
})

it('plans a job again if an edit has overtaken its placement', async ({ onTestFinished }) => {
  const id = await submit()
  justBefore('workload.place', () => edit(id, { timeout: '2d' }))
  const refused: object[] = []
  const log = { warn: (fields: object) => refused.push(fields) }
  const planner = new Planner({ cluster: world.cluster, surroundings: () => calm(world.now), log })
  onTestFinished(() => planner.stop())
  await expect.poll(() => world.log.state.workloads.get(id)?.state, { timeout: 20_000 }).toBe('Starting')
  expect(refused).toMatchObject([{ command: 'workload.place' }])
})
