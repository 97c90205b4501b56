import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pino } from 'pino'
import { expect, onTestFinished, test, vi } from 'vitest'
import { sandboxImage } from '../../../contract/data/sql.ts'
import type { Prefetch } from '../../../contract/index.ts'
import { cluster, type Replica } from '../../cluster/testing/replica.ts'
import { Rig } from '../../store/testing/rig.ts'
import { saveTree } from '../../store/trees/save.ts'
import { TreeView } from '../../store/trees/view.ts'
import { AttemptFolders } from '../attempt/folders.ts'
import { TreeCache } from '../host/cache/tree-cache.ts'
import { DoubleCluster } from '../testing/cluster.ts'
import { ItemFetch } from './item-fetch.ts'
import { Prefetcher } from './prefetcher.ts'

const MiB = 1024 ** 2
const model = randomBytes(2 * MiB)
const { signal } = new AbortController()
const task = 'next-worker-0'
const patiently = { timeout: 30_000, interval: 10 }

/** node-1 stores the outputs of the job `first`. The pending job `next` reads them, and is expected on node-2. */
async function setUp(owner = 'admin', names = ['model']) {
  const rig = await Rig.start('node-1', 'node-2')
  onTestFinished(() => rig.stop())
  const from = path.join(rig.agent('node-1').data, 'files')
  await mkdir(path.join(from, 'output'), { recursive: true })
  for (const name of names) await writeFile(path.join(from, 'output', name), model)
  await writeFile(path.join(from, 'output/config'), 'small')
  const saved = await saveTree(from, {
    ...rig.agent('node-1'),
    scratch: path.dirname(from),
    budget: Infinity,
    stableMs: 0,
    signal,
  })
  const artifacts = { ...saved.tree, holders: ['node-1'] }
  const replica = cluster([1, 1])
  replica.do({ type: 'user.create', name: 'eve', role: 'member', password_hash: 'hash' })
  replica.submit('first', { owner: 'admin' })
  replica.run('first', 'node-1')
  replica.report('first-worker-0', 'Succeeded', { finished_at: replica.at, artifacts })
  replica.submit('next', { owner, inputs: [{ experiment: 'first', target: '/in' }] })
  replica.do({ type: 'node.upcoming', node: 'node-2', tasks: [task] })
  const agent = rig.agent('node-2')
  const trees = new TreeCache(agent.data, { all: async () => [] }, agent.space, agent.blobs.files)
  const disk = { device: 1, free: 100 * MiB, floor: 0 }
  const prefetches = new Map<string, Prefetch>()
  const view = await TreeView.ofOutputs(agent.blobs, artifacts)
  const cached = trees.pathOf(view, '')
  const pulled: string[] = []
  async function prefetch(image: string) {
    pulled.push(image)
    return { isUnused: () => true, drop: async () => undefined }
  }
  async function start() {
    const prefetcher = new Prefetcher({
      ...agent,
      trees,
      prefetches,
      cluster: Object.assign(new DoubleCluster(), { state: () => replica.state }),
      folders: new AttemptFolders(agent.data),
      log: pino({ level: 'silent' }),
      diskOf: () => disk,
      images: { engine: { prefetch } },
      imageDirectory: async () => agent.data,
    })
    onTestFinished(() => prefetcher.stop())
    await prefetcher.start()
    prefetcher.reconcile()
    return prefetcher
  }
  return {
    agent,
    replica,
    trees,
    disk,
    cached,
    artifacts,
    prefetches,
    pulled,
    start,
    reaches: (state: string | undefined, id = task) =>
      expect.poll(() => prefetches.get(id)?.state, patiently).toBe(state),
    mount: (prefetcher: Prefetcher) => prefetcher.use(cached, () => trees.fill(view, '', agent, signal)),
    hasModel: async () => model.equals(await readFile(path.join(cached, 'model'))),
    storedBlobs: async () => (await Array.fromAsync(agent.blobs.local.list())).length,
  }
}

/** Starts a prefetch whose first transfer never ends by itself. */
async function stalled() {
  const site = await setUp()
  const fetch = vi
    .spyOn(site.agent.blobs, 'fetch')
    .mockImplementationOnce(async (_blob, _holders, options) => {
      await once(options?.signal ?? signal, 'abort')
      throw new Error('aborted')
    })
  const prefetcher = await site.start()
  await expect.poll(() => fetch.mock.calls.length, patiently).toBe(1)
  return { ...site, fetch, prefetcher }
}

/** Replaces the inputs of a job with packages, which are the outputs of `build`. */
function usePackages(replica: Replica, id: string, build: string, awaits: string | null = null) {
  const row = replica.state.workloads.get(id)!
  const worker = { ...row.spec.roles['worker']!, kernels: [{ name: 'torch', build }] }
  const spec = { ...row.spec, inputs: [], roles: { worker } }
  replica.state = { ...replica.state, workloads: replica.state.workloads.set(id, { ...row, spec, awaits }) }
}

test.for([
  ["pulls a pending job's image", 'python:3.12', ['python:3.12']],
  ["asks no registry for the image of the doctor's jobs", sandboxImage, []],
] as const)('%s', async ([, image, expected]) => {
  const { start, reaches, replica, pulled } = await setUp()
  const { workloads, nodes } = replica.state
  const row = workloads.get('next')!
  const node = nodes.get('node-2')!
  const spec = { ...row.spec, roles: { worker: { ...row.spec.roles['worker']!, image } } }
  replica.state = {
    ...replica.state,
    workloads: workloads.set('next', { ...row, spec }),
    nodes: nodes.set('node-2', { ...node, inventory: { ...node.inventory!, runtimes: ['docker'] } }),
  }
  await start()
  await reaches('ready')
  expect(pulled).toEqual(expected)
})

test('prefetches packages once they are built, and drops them while they are unused', async () => {
  const { start, reaches, replica, artifacts, trees, disk, storedBlobs } = await setUp()
  replica.submit('build', { owner: 'admin' })
  replica.run('build', 'node-1')
  usePackages(replica, 'next', 'build', 'build')
  const prefetcher = await start()
  await reaches('ready')
  replica.report('build-worker-0', 'Succeeded', { finished_at: replica.at, artifacts })
  usePackages(replica, 'next', 'build')
  prefetcher.reconcile()
  await reaches('ready')
  const kernel = trees.kernelPath('build', artifacts)
  expect(model.equals(await readFile(path.join(kernel, 'model')))).toBe(true)
  expect(await readFile(path.join(kernel, 'config'), 'utf8')).toBe('small')
  await prefetcher.stop()
  disk.free = 0
  await prefetcher.reclaim()
  expect([existsSync(kernel), await storedBlobs()]).toEqual([false, 0])
})

test.for([
  [8.2, 'ready'],
  [7.9, 'no_space'],
] as const)(
  "beside a stalled prefetch and with %d MiB free, another user's ends as %s",
  async ([free, state]) => {
    const { prefetcher, replica, reaches, prefetches, fetch, disk } = await stalled()
    disk.free = free * MiB
    replica.submit('own', { owner: 'admin' })
    replica.submit('other', { owner: 'eve' })
    usePackages(replica, 'other', 'first')
    replica.do({ type: 'node.upcoming', node: 'node-2', tasks: [task, 'own-worker-0', 'other-worker-0'] })
    prefetcher.reconcile()
    expect([...prefetches.keys()]).toEqual([task])
    const now = performance.now.bind(performance)
    using _ = vi.spyOn(performance, 'now').mockImplementation(() => now() + 60_000)
    prefetcher.reconcile()
    await reaches(state, 'other-worker-0')
    expect([...prefetches.keys()]).toEqual([task, 'other-worker-0'])
    expect(fetch.mock.calls[0]?.[2]?.signal?.aborted).toBe(false)
  },
)

test('prefetches an input, and no longer drops it once a task has mounted it', async () => {
  const { start, reaches, mount, hasModel, disk } = await setUp()
  const prefetcher = await start()
  await reaches('ready')
  expect(await hasModel()).toBe(true)
  await mount(prefetcher)
  disk.free = 0
  await prefetcher.reclaim()
  expect(await hasModel()).toBe(true)
})

test("prefetches nothing that the job's owner may not read", async () => {
  const { start, reaches, cached } = await setUp('eve')
  await start()
  await reaches('failed')
  expect(existsSync(cached)).toBe(false)
})

test.for([
  [3.9, 0, 'no_space'],
  [4.1, 0, 'ready'],
  [100, 49, 'no_space'],
] as const)(
  'a prefetch of 2 MiB with %d MiB free and a floor of %d MiB ends as %s',
  async ([free, floor, state]) => {
    const { start, reaches, cached, disk } = await setUp()
    Object.assign(disk, { free: free * MiB, floor: floor * MiB })
    await start()
    await reaches(state)
    expect(existsSync(cached)).toBe(state === 'ready')
  },
)

test('counts the copies of a stored file that an input repeats', async () => {
  const { start, reaches, agent, disk } = await setUp('admin', ['model', 'second'])
  await agent.blobs.put(Readable.from([model]))
  disk.free = 3 * MiB
  await start()
  await reaches('no_space')
})

test('drops a prefetched input and its blobs when other data takes the space, also after a restart', async () => {
  const { start, reaches, cached, disk, replica, storedBlobs } = await setUp()
  const first = await start()
  await reaches('ready')
  await first.stop()
  replica.do({ type: 'workload.stop', id: 'next' })
  disk.free = MiB
  await (await start()).reclaim()
  expect([existsSync(cached), await storedBlobs()]).toEqual([false, 0])
})

test('evicts a prefetched input before an older cache entry', async () => {
  const { start, reaches, cached, trees, agent, replica } = await setUp()
  const older = trees.datasetPath('a', '1')
  await trees.produce(older, (content) => writeFile(content, ''), signal)
  await start()
  await reaches('ready')
  replica.do({ type: 'workload.stop', id: 'next' })
  vi.spyOn(agent.space, 'check').mockImplementation(() => {
    if (existsSync(cached)) throw new Error('Not enough disk space.')
  })
  await trees.evict()
  expect([existsSync(cached), existsSync(older)]).toEqual([false, true])
})

test.for([false, true])(
  'a starting task joins its prefetch at foreground priority (it fails: %s)',
  async (fails) => {
    const { prefetcher, fetch, replica, mount, hasModel } = await stalled()
    if (fails) fetch.mockRejectedValueOnce(new Error('connection reset'))
    replica.place('next', [[task, 'node-2']])
    prefetcher.reconcile()
    await mount(prefetcher)
    expect(await hasModel()).toBe(true)
    const priorities = fetch.mock.calls.map(([, , options]) => options?.priority)
    expect(priorities).toEqual(['sync', 'foreground', ...(fails ? [undefined] : [])])
  },
)

test('stops the prefetch of a cancelled job, and deletes its partial file', async () => {
  const { agent, fetch, replica, reaches } = await stalled()
  const partial = path.join(agent.blobs.local.incoming, fetch.mock.calls[0]?.[0] ?? '')
  await writeFile(partial, model.subarray(0, MiB))
  replica.do({ type: 'workload.stop', id: 'next' })
  await reaches(undefined)
  expect(fetch.mock.calls[0]?.[2]?.signal?.aborted).toBe(true)
  await expect.poll(() => existsSync(partial), patiently).toBe(false)
})

test('prefetches the outputs of the previous attempt for a retry', async () => {
  const { start, reaches, replica, artifacts, storedBlobs } = await setUp()
  const { tasks, workloads } = replica.state
  const row = workloads.get('next')!
  const past = [{ ...tasks.get('first-worker-0')!, finished_at: replica.at, artifacts }]
  replica.state = {
    ...replica.state,
    tasks: tasks.set(task, { ...tasks.get(task)!, past }),
    workloads: workloads.set('next', { ...row, spec: { ...row.spec, inputs: [] } }),
  }
  await start()
  await reaches('ready')
  expect(await storedBlobs()).toBe(2)
})

test('continues a slow read of a prefetch where it was when a task joins', async () => {
  const { agent, artifacts } = await setUp()
  const range = { start: 0, end: 99 }
  const whole = await buffer((await agent.blobs.open(artifacts.sha256, ['node-1'], range)).body)
  const slow = new Readable({ read: () => undefined })
  slow.push(whole.subarray(0, 10))
  vi.spyOn(agent.blobs, 'open').mockResolvedValueOnce({ bytes: 100, body: slow })
  const fetch = new ItemFetch('input')
  const { body } = await fetch.prioritized(agent.blobs).open(artifacts.sha256, ['node-1'], range)
  await once(body, 'readable')
  fetch.join()
  expect(await buffer(body)).toEqual(whole)
})
