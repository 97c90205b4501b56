import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { Timeline } from '../../../../contract/cluster/timeline.ts'
import { type Actor, type NodeLoad, ProblemError } from '../../../../contract/index.ts'
import { day, hour, submission } from '../../../cluster/testing/replica.ts'
import { GpuLab } from '../../testing/gpu-lab.ts'
import { admin, World } from '../../testing/world.ts'
import { eventView } from '../../views.ts'
import { usageReport } from '../usage.ts'
import type { ShownAllocation } from './allocations.ts'
import { BarRow } from './bars.ts'
import { createTimeline } from './service.ts'

let world: World
let lab: GpuLab
let history: NodeLoad
beforeEach(async () => {
  world = await World.create(2)
  lab = new GpuLab(world)
  history = { every_seconds: 60, points: [] }
  for (const user of ['ana', 'bo']) world.addUser(user)
})
afterEach(() => world.close())

const bo: Actor = { kind: 'user', name: 'bo', role: 'member' }
async function load(_: Actor, node: string) {
  if (node === 'node-2') throw new ProblemError('node_unreachable')
  return history
}
const read = async (actor = admin, from = '2026-03-01T00:00:00Z', to?: string) =>
  Timeline.parse(await createTimeline(world.deps(), { load })(actor, { from, to }))
const barsOf = ({ nodes }: Timeline, gpu: number, node = 0) => nodes[node]!.gpus[gpu]!.bars
const charged = () => usageReport(world.log.state, { by: 'user' }, world.now).total.gpu_hours

describe('the GPU timeline', () => {
  it('has the charged hours of shared GPUs, deleted jobs, removed nodes and more attempts than a task lists', async () => {
    for (let attempt = 0; attempt < 25; attempt++) {
      lab.start('retried', 'node-1', [0], {
        retries: { limit: 24, backoff_seconds: 0, max_backoff_seconds: 0 },
      })
      world.now += hour
      lab.end('retried', { state: 'Failed' })
    }
    lab.do({ type: 'workloads.archive', ids: ['retried'] })
    lab.start('deleted', 'node-1', [1, 2])
    lab.start('lost', 'node-2', [5])
    lab.start('half', 'node-1', [7], { share: 0.5 })
    lab.start('quarter', 'node-1', [7], { share: 0.25 })
    world.now += 2 * hour
    lab.end('deleted')
    lab.end('half')
    lab.do({ type: 'workload.delete', id: 'deleted' })
    lab.do({ type: 'node.remove', node: 'node-2', force: true })

    const timeline = await read()
    expect(charged()).toBe(25 + 4 + 2 + 1 + 0.5)
    expect(timeline).toMatchObject({ gpu_hours: charged(), missing_gpu_hours: 0 })
    expect(barsOf(timeline, 0).map(({ job }) => job?.id)).toEqual(Array(25).fill('retried'))
    expect(barsOf(timeline, 2)).toMatchObject([{ gpu_hours: 2, job: { id: null, name: 'deleted' } }])
    expect(barsOf(timeline, 7)).toMatchObject([{ gpu_hours: 0.5, state: 'running' }, { gpu_hours: 1 }])
    expect(timeline.nodes[1]).toMatchObject({ name: 'host-2', state: 'removed', gpus: [{ label: '5' }] })
    expect(JSON.stringify(world.log.events.map(eventView))).not.toContain('allocation')
  })

  it('ends a bar at the exit of the command, and cuts its hours at the period', async () => {
    lab.start('long', 'node-1', [0])
    world.now += 3 * day
    lab.end('long', { early: true, saving: true })
    world.now += hour
    expect(barsOf(await read(), 0)).toMatchObject([{ state: 'ended', gpu_hours: 72 }])
    lab.end('long')
    expect(barsOf(await read(), 0)).toMatchObject([{ gpu_hours: charged() }])
    expect(await read(admin, '30h', '28h')).toMatchObject({ gpu_hours: 2, missing_gpu_hours: 0 })
  })

  it('shows jobs without recorded allocations, and reports the hours of those that are gone', async () => {
    const ids = ['live', 'archived', 'deleted', 'new']
    for (const [gpu, id] of ids.entries()) lab.start(id, 'node-1', [gpu])
    world.now += hour
    for (const id of ids.slice(0, 3)) lab.end(id)
    world.log.events.length = 0
    lab.end('new')
    lab.do({ type: 'workloads.archive', ids: ['archived'] })
    lab.do({ type: 'workload.delete', id: 'deleted' })
    expect(await read()).toMatchObject({ gpu_hours: 3, missing_gpu_hours: 1 })
  })

  it('shows a member only the names and owners that other reads show', async () => {
    for (const [gpu, id] of ['secret-1', 'secret-2', 'secret-3', 'shared'].entries())
      lab.start(id, 'node-1', [gpu])
    lab.start('own', 'node-1', [4], { owner: 'bo' })
    lab.do({ type: 'workload.share', id: 'secret-2', sharing: { visibility: 'everyone', shares: [] } })
    world.now += hour
    for (const id of ['secret-2', 'secret-3', 'shared', 'own']) lab.end(id)
    lab.do({ type: 'workload.share', id: 'secret-2', sharing: { visibility: 'private', shares: [] } })
    lab.do({ type: 'workload.share', id: 'shared', sharing: { visibility: 'everyone', shares: [] } })
    lab.do({ type: 'workloads.archive', ids: ['secret-2', 'shared'] })

    const timeline = await read(bo)
    expect(JSON.stringify(timeline)).not.toContain('secret')
    const bars = timeline.nodes[0]!.gpus.flatMap((gpu) => gpu.bars)
    expect(bars.map(({ user }) => user)).toEqual(['ana', null, null, 'ana', 'bo'])
    expect(bars.flatMap(({ job }) => job?.id ?? [])).toEqual(['shared', 'own'])
    expect(timeline.users).toEqual([
      { user: null, gpu_hours: 4 },
      { user: 'bo', gpu_hours: 1 },
    ])
    await expect(read({ ...bo, scopes: ['usage:read'] })).rejects.toThrow(/node:read/)
  })

  it('hides a compute cluster that is not shared with a member, except for their own jobs', async () => {
    lab.start('remote', 'node-1', [0])
    const { state } = world.log
    world.log.state = {
      ...state,
      tasks: state.tasks.map((task) => ({ ...task, gpus: [] })),
      workloads: state.workloads.map((row) => ({ ...row, spec: { ...row.spec, cluster: 'secret' } })),
    }
    world.now += hour
    expect(JSON.stringify(await read(bo))).not.toMatch(/secret|ana/)
    for (const actor of [admin, { ...bo, name: 'ana' }])
      expect((await read(actor)).nodes.at(-1)).toMatchObject({ name: 'secret', state: 'compute' })
  })

  it('shows time limits, announced starts and reservations in a future period', async () => {
    const now = world.now / 1000
    lab.reserve('course', ['node-2'], 0, 48)
    lab.start('first', 'node-1', [0, 1, 2, 3], { timeout_seconds: 7200, grace_seconds: 0 })
    lab.do(submission('next', { gpu: 8, timeout_seconds: 3600 }))
    const timeline = await read(admin, '2026-03-01T09:00:00Z', '2026-03-02T00:00:00Z')
    expect(barsOf(timeline, 0)).toMatchObject([
      { state: 'running', limit: now + 7200, gpu_hours: 0 },
      { state: 'announced', start: now + 7200, end: now + 10_800, job: { id: 'next' }, gpu_hours: 0 },
    ])
    expect(timeline.nodes[1]).toMatchObject({
      state: 'unreachable',
      reservations: [{ name: 'course', start: now }],
    })
  })

  it('stretches or averages the load, and keeps its gaps', async () => {
    const points = [150, 149, 147].map((ago): NodeLoad['points'][number] => [
      world.now / 1000 - ago * 60,
      0,
      0,
      0,
    ])
    history = { every_seconds: 60, points, gpus: { 'node-1/0': [20, 40, 0] } }
    const loadIn = async (to?: string) => (await read(admin, '150m', to)).nodes[0]!.gpus[0]!.load
    expect(await loadIn()).toEqual([20, 20, 40, 40, null, null, 0, 0])
    expect(await loadIn('2026-03-01T15:30:00Z')).toEqual([30, 0])
  })

  it.each([['41d'], ['1h', '2h'], ['91d', '89d']])(
    'refuses the period from %s',
    async (from, to?: string) => {
      await expect(read(admin, from, to)).rejects.toMatchObject({ errors: [{ pointer: '/query/from' }] })
    },
  )

  it.each([
    [120_000, 101],
    [day, 301],
  ])('merges a month of attempts of %i ms into at most %i bars', (ms, most) => {
    const row = new BarRow({ start: 0, end: 30 * day }, 100)
    for (let start = 0; start < 30 * day; start += 120_000)
      row.add({ start, end: start + ms, job: { id: String(start) } } as ShownAllocation, 'ana', 1)
    expect(row.bars().length).toBeLessThanOrEqual(most)
    expect(row.bars().reduce((sum, { usage }) => sum + usage.get('ana')!, 0)).toBe(21_600)
    expect(row.bars().filter(({ attempts, source }) => attempts > 1 && source)).toEqual([])
  })
})
