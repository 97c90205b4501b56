import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { type WorkloadSpec, ProblemError, type Usage } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { admin, GiB, World } from '../../api/testing/world.ts'
import type { Chore } from '../../cluster-interface/leader-chore.ts'
import { startNodeWatch } from './watch.ts'

const minute = 60_000
let world: World
let watch: Chore
let now: number
beforeEach(async () => {
  world = await World.create(1)
  world.report('node-1', { gpuIds: ['GPU-a', 'GPU-b'] })
  watch = newWatch()
  now = 0
})
afterEach(async () => {
  watch.stop()
  await world.close()
})

const newWatch = () =>
  startNodeWatch({
    cluster: world.cluster,
    log: { warn: (_, message) => expect.unreachable(message) },
    sinceRenewed: async () => Infinity,
    clock: () => now,
  })

const system = { kind: 'system' } as const
/** Starts a task on the given GPUs. */
function run(gpus: string[], more: Partial<WorkloadSpec> = {}, attempt = 1): void {
  const resources = { cpu: 1, memory: GiB, gpu: gpus.length, disk: 0 }
  const roles = { worker: { replicas: 1, resources, command: ['true'], env: {} } }
  const spec: WorkloadSpec = { name: 'e', type: 'script', tags: [], roles, ...more }
  if (attempt === 1)
    world.log.propose({ type: 'workload.create', kind: 'experiment', id: 'e', spec, owner: 'admin' }, admin)
  const at = { task: 'e-worker-0', attempt, node: 'node-1' }
  world.log.propose(
    { type: 'workload.place', id: 'e', placements: [{ ...at, runtime: 'docker', gpus }] },
    system,
  )
  const started_at = '2026-03-01T08:00:00.000Z'
  world.log.propose(
    { type: 'task.report', ...at, state: 'Running', started_at },
    { kind: 'node', node: 'node-1' },
  )
}

/**
 * Sends a heartbeat with GPU utilization after `minutes`, and returns the new idle events. If `used` is undefined,
 * the node is unreachable.
 */
async function after(
  minutes: number,
  used: Record<string, number | null> | undefined,
  tasks: NonNullable<Usage['tasks']> = [],
): Promise<string[]> {
  now += minutes * minute
  const gpus = Object.entries(used ?? {}).map(([uuid, utilization_percent]) => ({
    uuid,
    utilization_percent,
    memory_used: null,
    temperature_c: null,
    power_w: null,
  }))
  const usage = { gpus, tasks } as unknown as Usage
  const liveness = used ? ('ready' as const) : ('unreachable' as const)
  world.log.liveness.set('node-1', { liveness, silent_ms: 0, usage: used ? usage : null })
  const before = idleEvents().length
  await watch.reconcile()
  return idleEvents().slice(before)
}
const idleEvents = (): string[] =>
  world.log.events.filter(({ code }) => code === 'task.idle').map(({ text }) => render(text))
const task = () => world.log.state.tasks.get('e-worker-0')

describe('idle detection', () => {
  it('exempts serving replicas from idle task warnings', async () => {
    run(['GPU-a'])
    const { state } = world.log
    world.log.state = { ...state, workloads: state.workloads.map((row) => ({ ...row, kind: 'replica' })) }
    await after(0, { 'GPU-a': 0 })
    expect(await after(60, { 'GPU-a': 0 })).toEqual([])
  })

  it("stops a session with unused GPUs only under the admin's limit, after a warning", async () => {
    const lab = {
      replicas: 1,
      resources: { cpu: 1, memory: GiB, gpu: 1, disk: 0 },
      command: ['true'],
      env: {},
    }
    const spec: WorkloadSpec = { name: 'lab', type: 'script', tags: [], roles: { lab } }
    world.log.propose({ type: 'session.create', id: 'ses-lab', owner: 'admin', spec, shared: false }, system)
    world.run('ses-lab')
    const session = () => world.log.state.tasks.get('ses-lab-lab-0')
    await after(0, { 'GPU-a': 0 })
    expect(await after(600, { 'GPU-a': 0 })).toEqual([])

    world.log.propose({ type: 'cluster.configure', name: 'session-idle-limit', value: 7200 }, admin)
    await after(0, { 'GPU-a': 0 })
    expect(await after(99, { 'GPU-a': 0 })).toEqual([])
    expect(await after(1, { 'GPU-a': 0 })).toHaveLength(1)
    expect(session()?.evict).toBeFalsy()
    await after(20, { 'GPU-a': 0 })
    expect(session()?.evict).toMatchObject({ cause: 'idle', then: 'stop' })
  })

  it('reports idle GPUs after ten minutes, once for each idle period', async () => {
    run(['GPU-a', 'GPU-b'])
    expect(await after(0, { 'GPU-a': 0, 'GPU-b': 2 })).toEqual([])
    expect(await after(9.9, { 'GPU-a': 1, 'GPU-b': 0 })).toEqual([])
    expect(await after(0.1, { 'GPU-a': 0, 'GPU-b': 0 })).toEqual(['e: GPUs idle for 10m 0s.'])
    expect(await after(60, { 'GPU-a': 0, 'GPU-b': 0 })).toEqual([])
    expect(Date.parse(task()?.idle_since ?? '')).toBeLessThan(Date.now())
    expect(await after(1, { 'GPU-a': 0, 'GPU-b': 3 })).toEqual([])
    expect(task()?.idle_since).toBeNull()
    expect(await after(1, { 'GPU-a': 0, 'GPU-b': 0 })).toEqual([])
    expect(await after(10, { 'GPU-a': 0, 'GPU-b': 0 })).toHaveLength(1)
    expect(task()?.state).toBe('Running')
  })

  it('does not count time without GPU measurements as idle time', async () => {
    run(['GPU-a', 'GPU-b'])
    expect(await after(0, { 'GPU-a': 0, 'GPU-b': 0 })).toEqual([])
    expect(await after(5, { 'GPU-a': 0, 'GPU-b': 0 })).toEqual([])
    const unknown: Parameters<typeof after>[1][] = [undefined, { 'GPU-a': 0, 'GPU-b': null }, { 'GPU-a': 0 }]
    for (const used of unknown) expect(await after(20, used)).toEqual([])
    expect(await after(4, { 'GPU-a': 0, 'GPU-b': 0 })).toEqual([])
    expect(await after(1, { 'GPU-a': 0, 'GPU-b': 0 })).toEqual(['e: GPUs idle for 10m 0s.'])
    // One busy GPU resets the idle time, even if the other has no measurement.
    expect(await after(1, { 'GPU-a': 50, 'GPU-b': null })).toEqual([])
    expect(await after(9, { 'GPU-a': 0, 'GPU-b': 0 })).toEqual([])
  })

  it('stops an idle task after idle_stop_seconds, even before the ten-minute warning', async () => {
    run(['GPU-a'], { idle_stop_seconds: 120 })
    await after(0, { 'GPU-a': 0 })
    expect(await after(1.9, { 'GPU-a': 0 })).toEqual([])
    expect(task()?.evict).toBeFalsy()
    expect(await after(0.1, { 'GPU-a': 0 })).toEqual(['e: GPUs idle for 2m 0s.'])
    expect(task()?.evict).toMatchObject({ cause: 'idle', then: 'stop' })
    expect(await after(60, { 'GPU-a': 0 })).toEqual([])
  })

  it('warns about an idle task after ten minutes, and stops it at idle_stop_seconds', async () => {
    run(['GPU-a'], { idle_stop_seconds: 1800 })
    await after(0, { 'GPU-a': 0 })
    expect(await after(10, { 'GPU-a': 0 })).toHaveLength(1)
    expect(task()?.evict).toBeFalsy()
    expect(await after(20, { 'GPU-a': 0 })).toHaveLength(1)
    expect(task()?.evict).toMatchObject({ cause: 'idle' })
  })

  it('tries again to record that a task is idle after the Raft write fails', async () => {
    run(['GPU-a'], { idle_stop_seconds: 600 })
    await after(0, { 'GPU-a': 0 })
    vi.spyOn(world.cluster, 'propose').mockRejectedValueOnce(new ProblemError('busy'))
    expect(await after(10, { 'GPU-a': 0 })).toEqual([])
    expect(await after(0.1, { 'GPU-a': 0 })).toHaveLength(1)
    expect(task()?.evict).toMatchObject({ cause: 'idle' })
  })

  it('stops a distributed job for idleness only when all its GPUs are idle', async () => {
    const one = (gpu: number) => ({
      replicas: gpu + 1,
      resources: { cpu: 1, memory: GiB, gpu, disk: 0 },
      command: ['true'],
      env: {},
    })
    const roles = { launcher: one(0), worker: one(1) }
    const spec: WorkloadSpec = { name: 'g', type: 'script', tags: [], roles, idle_stop_seconds: 1200 }
    world.log.propose({ type: 'workload.create', kind: 'experiment', id: 'g', spec, owner: 'admin' }, admin)
    const on = { 'g-launcher-0': [], 'g-worker-0': ['GPU-a'], 'g-worker-1': ['GPU-b'] }
    const at = { attempt: 1, node: 'node-1' }
    const placements = Object.entries(on).map(([task, gpus]) => ({
      ...at,
      task,
      gpus,
      runtime: 'docker' as const,
    }))
    world.log.propose({ type: 'workload.place', id: 'g', placements }, system)
    for (const { task } of placements)
      world.log.propose(
        { type: 'task.report', ...at, task, state: 'Running' },
        { kind: 'node', node: 'node-1' },
      )
    const evictedCount = () => [...world.log.state.tasks.values()].filter(({ evict }) => evict).length
    const launcherUsage = [{ task: 'g-launcher-0', cpu: 0, memory: GiB }]
    await after(0, { 'GPU-a': 0, 'GPU-b': 100 }, launcherUsage)
    await after(60, { 'GPU-a': 0, 'GPU-b': 100 }, launcherUsage)
    await after(0, { 'GPU-a': 0, 'GPU-b': 0 }, launcherUsage)
    await after(19, { 'GPU-a': 0, 'GPU-b': 0 }, launcherUsage)
    expect(evictedCount()).toBe(0)
    await after(1, { 'GPU-a': 0, 'GPU-b': 0 }, launcherUsage)
    expect(evictedCount()).toBe(3)
  })

  it('detects an idle task by its CPU usage when its GPU slice reports no utilization', async () => {
    run(['GPU-a'])
    const use = (cpu: number) => [{ task: 'e-worker-0', cpu, memory: GiB }]
    await after(0, { 'GPU-a': null }, use(1))
    expect(await after(60, { 'GPU-a': null }, use(1))).toEqual([])
    await after(0, { 'GPU-a': null }, use(0.001))
    expect(await after(10, { 'GPU-a': null }, use(0.001))).toEqual(['e: GPUs idle for 10m 0s.'])
  })

  it('restarts task idle timers after a leader change, and skips tasks without utilization data', async () => {
    run(['GPU-a'])
    await after(0, { 'GPU-a': 0 })
    await after(9, { 'GPU-a': 0 })
    world.log.setLeader('node-9')
    expect(await after(9, { 'GPU-a': 0 })).toEqual([])
    world.log.setLeader('node-1')
    expect(await after(9, { 'GPU-a': 0 })).toEqual([])
    expect(await after(9, { 'GPU-a': 0 })).toEqual([])
    expect(await after(1, { 'GPU-a': 0 })).toHaveLength(1)
    world.submit('plain')
    world.run('plain')
    expect(await after(600, { 'GPU-a': 50 })).toEqual([])
  })

  it('detects an idle task without GPUs by its CPU usage', async () => {
    const [task = ''] = world.submit('notebook')
    world.run('notebook')
    const use = (cpu: number) => [{ task, cpu, memory: GiB }]
    await after(0, {}, use(0.4))
    expect(await after(60, {}, use(0.4))).toEqual([])
    await after(1, {}, use(0.002))
    expect(await after(10, {}, use(0.002))).toEqual(['notebook: Idle for 10m 0s.'])
    expect(await after(60, {}, use(0.002))).toEqual([])
  })

  it('checks for idle tasks on every heartbeat', async () => {
    run(['GPU-a'])
    await after(0, { 'GPU-a': 0 })
    now += 10 * minute
    world.cluster.peers.beat()
    await expect.poll(() => idleEvents().length).toBe(1)
  })
})
