import { describe, expect, test } from 'vitest'
import { admin } from '../../api/testing/world.ts'
import { Simulation } from './testing/simulation.ts'

const v2 = { environment: { image: 'v2' } }
const broken = { command: 'broken' }

async function serving(fields: object = {}, nodes = 1): Promise<Simulation> {
  const sim = await Simulation.create(nodes)
  await sim.serve('chat', fields)
  sim.run(5)
  return sim
}
const live = (sim: Simulation) =>
  sim.view('chat').replicas.filter(({ state }) => ['pending', 'starting', 'ready'].includes(state))

test('shows the shortest context that the replicas in use have reported, also after they stop', async () => {
  const sim = await Simulation.create()
  async function contextAfter(fields: object, reported: number) {
    sim.reportedContext = reported
    await sim.serve('chat', fields)
    sim.run(10)
    return sim.view('chat').context_tokens
  }
  expect(await contextAfter({}, 8000)).toBe(8000)
  expect(await contextAfter({ min_replicas: 2 }, 9000)).toBe(8000)
  expect(await contextAfter({ stopped: true }, 9000)).toBe(8000)
  expect(await contextAfter({}, 9000)).toBe(9000)
  expect(await contextAfter({ ...v2, canary_percent: 10 }, 4000)).toBe(4000)
  expect(await contextAfter(broken, 9000)).toBe(9000)
})

describe('rollouts', () => {
  test('updates a serving endpoint one replica at a time without reducing its ready replicas', async () => {
    const sim = await serving({ min_replicas: 3 })
    await sim.serve('chat', v2)
    sim.until(
      () => sim.view('chat').stable_revision === 2,
      () => {
        expect(sim.serving('chat').length).toBeGreaterThanOrEqual(3)
        expect(live(sim).length).toBeLessThanOrEqual(4)
      },
    )
    expect(sim.serving('chat')).toEqual([2, 2, 2])
  })

  test("replaces no replicas when only a serving endpoint's settings change", async () => {
    const sim = await serving()
    const before = live(sim)
    await sim.serve('chat', { concurrency: 9 })
    sim.run(5)
    expect([sim.view('chat').revision, live(sim)]).toEqual([1, before])
  })

  test("keeps an endpoint's old revision serving after a failed rollout until a user redeploys", async () => {
    const sim = await serving()
    await sim.serve('chat', broken)
    sim.requests.set('chat', 1)
    sim.run(60, () => expect(sim.serving('chat')).toEqual([1]))
    expect(sim.view('chat')).toMatchObject({ state: 'ready', reason: { code: 'update_failed' } })
    expect(sim.row('chat').status.created).toBe(2)
    await sim.serve('chat', broken)
    sim.run(5)
    expect(sim.row('chat').status.created).toBe(3)
  })

  test("stops an endpoint's old replica to free a GPU for an update, and rolls back on failure", async () => {
    const gpu = { resources: 'gpu=1' }
    const sim = await serving(gpu)
    await sim.serve('chat', { ...gpu, ...v2 })
    expect(sim.until(() => sim.view('chat').stable_revision === 2)).toBeLessThan(10)
    await sim.serve('chat', { ...gpu, ...broken })
    sim.run(15)
    expect([sim.serving('chat'), sim.view('chat').reason?.code]).toEqual([[2], 'update_failed'])
  })

  test("splits an endpoint's traffic with a canary until the canary is promoted or rolled back", async () => {
    const sim = await serving()
    await sim.serve('chat', { ...v2, canary_percent: 10 })
    sim.run(60)
    const split = () => sim.view('chat').revisions.map(({ traffic_percent }) => traffic_percent)
    expect([split(), sim.serving('chat')]).toEqual([
      [10, 90],
      [2, 1],
    ])
    await sim.service.change(admin, 'chat', { type: 'endpoint.rollback' })
    sim.run(2)
    expect([split(), sim.serving('chat')]).toEqual([[0, 100], [1]])
    await sim.serve('chat', { ...v2, canary_percent: 10 })
    sim.run(5)
    await sim.service.change(admin, 'chat', { type: 'endpoint.edit', patch: { canary_percent: 100 } })
    sim.run(2)
    expect([sim.view('chat').stable_revision, sim.serving('chat')]).toEqual([3, [3]])
  })

  test('redeploys an endpoint when its model alias moves, unless the user rolled the endpoint back', async () => {
    const sim = await Simulation.create()
    const register = (digest: string) => {
      const tree = { sha256: digest, files: 1, bytes: 1, stored: 1, holders: ['node-1'], as_of: '' }
      const content = { tree, digest, format: 'other', file: null, source: { kind: 'upload' } } as const
      sim.propose({ type: 'model.register', id: 'admin/net', content, fields: { aliases: ['best'] } }, admin)
      sim.run(5)
    }
    const served = () =>
      sim.view('chat').revisions.find(({ revision }) => revision === sim.serving('chat')[0])?.model
    register('a')
    await sim.serve('chat', { model: 'net@best' })
    sim.run(5)
    register('b')
    expect(served()).toBe('admin/net@2')
    await sim.service.change(admin, 'chat', { type: 'endpoint.rollback' })
    register('c')
    expect([served(), sim.view('chat').model]).toEqual(['admin/net@1', 'admin/net@1'])
  })

  test('rolls an endpoint back to its last working revision, even after many failed revisions', async () => {
    const sim = await serving()
    for (const fields of [v2, ...[1, 2, 3, 4, 5, 6].map((n) => ({ command: `broken ${n}` }))]) {
      await sim.serve('chat', fields)
      sim.run(5)
    }
    for (const image of ['v2', 'v1']) {
      const endpoint = await sim.service.change(admin, 'chat', { type: 'endpoint.rollback' })
      expect(endpoint).toMatchObject({ command: 'serve', environment: { image } })
      sim.run(5)
    }
    expect(sim.serving('chat')).toEqual([1])
    await expect(sim.service.change(admin, 'chat', { type: 'endpoint.rollback' })).rejects.toThrow(
      'no earlier',
    )
  })
})

describe('replica failures', () => {
  test('restarts a serving replica that exits, with back-off if it exits repeatedly', async () => {
    const sim = await serving()
    const downtimes = [1, 2, 3, 4].map(() => {
      sim.exit(live(sim)[0]?.id ?? '', 'Succeeded')
      return sim.until(() => sim.view('chat').state === 'ready')
    })
    expect(downtimes).toEqual([3, 8, 13, 23])
  })

  test('retries a failed first deployment only when a user starts or calls the endpoint', async () => {
    const sim = await serving(broken)
    sim.run(60)
    expect([sim.view('chat').state, sim.row('chat').status.created]).toEqual(['failed', 1])
    await sim.service.change(admin, 'chat', { type: 'endpoint.edit', patch: { stopped: false } })
    sim.run(60)
    expect([sim.view('chat').state, sim.row('chat').status.created]).toEqual(['failed', 2])
    sim.requests.set('chat', 1)
    sim.run(1)
    expect(sim.view('chat').state).toBe('starting')
  })

  test('reports and retries a failure to create a serving replica', async () => {
    const sim = await serving()
    const queue = (open: boolean) =>
      sim.propose({ type: 'queue.put', name: 'default', change: { open } }, admin)
    queue(false)
    sim.exit(live(sim)[0]?.id ?? '', 'Failed')
    sim.run(30)
    expect(sim.view('chat').reason?.message).toContain('queue default is closed')
    queue(true)
    sim.until(() => sim.view('chat').state === 'ready')
  })
})

describe('autoscaling', () => {
  const elastic = { min_replicas: 0, max_replicas: 4, concurrency: 2, idle_seconds: 60 }

  test('scales a serving endpoint up to max_replicas under load, and down to zero when idle', async () => {
    const sim = await serving(elastic)
    for (const [requests, replicas] of [
      [2, 1],
      [5, 3],
      [100, 4],
    ] as const) {
      sim.requests.set('chat', requests)
      sim.run(30)
      expect(sim.serving('chat')).toHaveLength(replicas)
    }
    sim.requests.set('chat', 0)
    expect(sim.until(() => sim.serving('chat').length < 4)).toBe(60)
    sim.run(2)
    expect(sim.view('chat').state).toBe('idle')
    sim.requests.set('chat', 1)
    expect(sim.until(() => sim.view('chat').state === 'ready')).toBe(3)
    sim.requests.set('chat', 0)
    expect(sim.until(() => !sim.serving('chat').length)).toBe(60)
  })

  test('waits a full idle period after a Raft leader change before scaling an endpoint to zero', async () => {
    const sim = await serving(elastic)
    sim.run(50)
    sim.changeLeader()
    expect(sim.until(() => !sim.serving('chat').length)).toBeGreaterThanOrEqual(60)
  })

  test('does not wake a stopped endpoint, and removes all replicas of a deleted one', async () => {
    const sim = await serving()
    await sim.service.change(admin, 'chat', { type: 'endpoint.edit', patch: { stopped: true } })
    sim.requests.set('chat', 1)
    sim.run(5)
    expect(live(sim)).toEqual([])
    await sim.serve('chat')
    sim.until(() => sim.view('chat').state === 'ready')
    await sim.service.delete(admin, 'chat')
    sim.run(2)
    expect(sim.state.workloads.size).toBe(0)
  })
})
