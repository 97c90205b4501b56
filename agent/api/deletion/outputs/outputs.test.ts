import { hash } from 'node:crypto'
import { mkdir, readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { pino } from 'pino'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { DeletionRequest, type DeletionTarget } from '../../../../contract/data/deletion.ts'
import { type Actor, ProblemError, type Usage } from '../../../../contract/index.ts'
import { createServices, type Services } from '../../../compose/services.ts'
import { ControllerRunner } from '../../../controllers/runner.ts'
import type { Command } from '../../../state/commands.ts'
import { storageHolder } from '../../../state/storage/output-storage.ts'
import type { StoredOutput } from '../../../state/state.ts'
import { Rig } from '../../../store/testing/rig.ts'
import { TreeWriter } from '../../../store/trees/writer.ts'
import { blobsOfTree, readManifest } from '../../../store/trees/manifest.ts'
import { finishTree } from '../../../store/trees/stored-tree.ts'
import { DeletedOutputs } from '../../../store/upkeep/deleted-outputs.ts'
import { RepairAndGc } from '../../../store/upkeep/repair-and-gc.ts'
import { skipTime } from '../../../store/testing/monotonic-clock.ts'
import type { ServiceDeps } from '../../context.ts'
import { admin, World } from '../../testing/world.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const bob = { ...ana, name: 'bob' }
const a = 'node-1'
const b = 'node-2'
const c = 'node-3'
const task = 'job-worker-0'
const log = pino({ level: 'silent' })
const trainer = {
  'checkpoint-1/config.json': 'config 1',
  'checkpoint-1/model.pt': 'model 1',
  'checkpoint-1/optimizer.pt': 'optimizer 1',
  'checkpoint-2/config.json': 'config 2',
  'checkpoint-2/optimizer.pt': 'optimizer 2',
}
let world: World
let deps: ServiceDeps
let services: Services

beforeEach(async () => {
  world = await World.create(3)
  for (const { name } of [ana, bob]) world.addUser(name)
  deps = world.deps()
  services = createServices(deps)
})
afterEach(async () => {
  vi.restoreAllMocks()
  await services.close()
  await world.close()
})

const state = () => world.log.state
const propose = (command: Command) => world.log.propose(command, admin)
const treeNow = () => state().tasks.get(task)!.artifacts!
const send = (target: DeletionTarget, options = {}, actor: Actor = ana) =>
  services.deletions.create(actor, DeletionRequest.parse({ targets: [target], ...options }))
const remove = (paths: string, options = {}, target: Partial<DeletionTarget> = {}, actor?: Actor) =>
  send({ kind: 'outputs', ref: 'job', paths: paths.split(' '), ...target }, options, actor)
const restore = ({ trash }: { trash: string[] }) => services.trash.restore(ana, trash[0]!, {})
const emptyTrash = () => send({ kind: 'trash', ref: 'user:ana' })
const files = async (ref = 'job') =>
  (await services.artifacts.list(ana, ref, { page_size: 100 })).items.map((one) => one.path)
const read = async (file: string) =>
  text(await (await services.artifacts.file(ana, 'job', task, file)).open())
const archiveAll = () => propose({ type: 'workloads.archive', ids: [...state().workloads.keys()] })
const submit = (document: object) =>
  services.experiments.create(ana, { name: 'job', ...document }, { dryRun: false })
const setTask = (fields: object) =>
  (world.log.state = {
    ...state(),
    tasks: state().tasks.set(task, { ...state().tasks.get(task)!, ...fields }),
  })

function finished(artifacts = world.keep(trainer), replicas = 1): StoredOutput {
  const tasks = world.submit('job', { owner: 'ana', replicas })
  world.run('job')
  for (const one of tasks) world.finish(one, { artifacts })
  return artifacts
}

it('deletes the planned files in every task of an archived experiment', async () => {
  finished(undefined, 2)
  archiveAll()
  const { objects, digest } = await remove('checkpoint-1 checkpoint-*/optimizer.pt', { dry_run: true })
  expect(objects.map(({ name, count, bytes }) => [name, count, bytes])).toEqual(
    [0, 1].flatMap((at) => [
      [`job/worker-${at}/checkpoint-1`, 3, 26],
      [`job/worker-${at}/checkpoint-2/optimizer.pt`, 1, 11],
    ]),
  )
  expect(state().workloads.size).toBe(0)
  await remove('checkpoint-1 checkpoint-*/optimizer.pt', { digest })
  expect(await files()).toEqual(Array(2).fill('checkpoint-2/config.json'))
  await remove('*', {}, { task: 'worker-1' })
  expect(await files()).toHaveLength(1)
})

it.each(['oldest', 'newest'])('restores nested deletions, the %s first', async (first) => {
  const { sha256, files, bytes } = finished()
  const done = [await remove('*/optimizer.pt'), await remove('checkpoint-1'), await remove('*')]
  archiveAll()
  for (const one of first === 'oldest' ? done : done.toReversed()) await restore(one)
  expect(treeNow()).toMatchObject({ sha256, files, bytes })
  expect(state().trash.size).toBe(0)
})

it('deletes from earlier attempts and syncs, and restores after they were dropped', async () => {
  const tree = finished()
  const old = world.keep({ 'checkpoint-0/optimizer.pt': 'old', log: '' })
  setTask({ artifacts: { ...tree, previous: old }, past: [{ attempt: 0, gpus: [], artifacts: old }] })
  const done = await remove('checkpoint-*')
  expect(state().tasks.get(task)).toMatchObject({
    artifacts: { files: 0, previous: { files: 1 } },
    past: [{ artifacts: { files: 1 } }],
  })
  setTask({ past: [] })
  await restore(done)
  expect(treeNow()).toMatchObject({ sha256: tree.sha256, previous: { sha256: old.sha256 } })
})

it('takes an existing name literally, and warns of a symlink that loses its target', async () => {
  finished(
    world.keep({
      'm[1].pt': '',
      'm1.pt': '',
      'epoch=1-step=2.ckpt': 'x',
      'last.ckpt': '-> /output/epoch=1-step=2.ckpt',
    }),
  )
  expect((await remove('m[1].pt epoch=*.ckpt')).dependants).toMatchObject([
    { name: 'job/last.ckpt', target: 'epoch=1-step=2.ckpt', blocks: false },
  ])
  await remove('last.ckpt')
  expect(await files()).toEqual(['m1.pt'])
})

it('changes nothing for an unmatched pattern, a changed plan or a reader', async () => {
  finished()
  const { digest } = await remove('checkpoint-1', { dry_run: true })
  await remove('*/model.pt')
  const before = treeNow()
  await expect(remove('checkpoint-1', { digest })).rejects.toMatchObject({ code: 'precondition_failed' })
  await expect(remove('checkpoint-1 *.pt')).rejects.toThrow('matches "*.pt"')
  await expect(remove('', {}, { paths: [] })).rejects.toThrow('at least one path')
  await expect(remove('*', {}, { keep_best: 1 })).rejects.toThrow('not a sweep')
  await expect(remove('*', {}, {}, bob)).rejects.toMatchObject({ code: 'not_found' })
  propose({ type: 'workload.share', id: 'job', sharing: { visibility: 'everyone', shares: [] } })
  await expect(remove('*', {}, {}, bob)).rejects.toMatchObject({ code: 'forbidden' })
  expect(treeNow()).toBe(before)
})

it('needs force for outputs that are pinned or in use, and then fails the reader', async () => {
  finished()
  const { id } = await submit({
    name: 'eval',
    command: 'true',
    inputs: [{ experiment: 'job', target: '/in' }],
  })
  await services.experiments.edit(ana, 'job', { pinned: true })
  await expect(remove('*')).rejects.toThrow(/job is pinned and it is in use by experiment eval/)
  await remove('*', { force: true })
  expect(state().workloads.get(id)).toMatchObject({ state: 'Failed', reason: { code: 'dependency_deleted' } })
})

const reading = (path: string) =>
  submit({ name: 'eval', command: 'true', inputs: [{ experiment: 'job', path, target: '/in' }] })

it('leaves a pending or running job alone that reads other files, but not a starting one', async () => {
  finished(world.keep({ ...trainer, 'final/model.pt': 'final' }))
  const { id } = await reading('final')
  await remove('checkpoint-1')
  world.run(id)
  expect((await remove('*/config.json', { force: true })).dependants).toEqual([])
  const reader = state().tasks.get(`${id}-worker-0`)!
  expect(reader.state).toBe('Running')
  vi.spyOn(world.blobs, 'put').mockImplementationOnce((body) => {
    world.log.state = { ...state(), tasks: state().tasks.set(reader.id, { ...reader, state: 'Starting' }) }
    return world.blobs.put(body)
  })
  await expect(remove('checkpoint-2')).rejects.toThrow('is starting')
  await expect(remove('checkpoint-2')).rejects.toThrow('in use by experiment eval')
})

it.each(['a', 'a/b', 'a/b/c', 'last', 'last/c', 'final'])(
  'protects a/b while a job reads %s',
  async (input) => {
    finished(world.keep({ 'a/b/c': '1', last: '-> a/b', 'final/c': '-> ../a/b/c' }))
    await reading(input)
    await expect(remove('a/b')).rejects.toThrow('in use by experiment eval')
  },
)

it('lets the remaining outputs expire only when the trash has none of their files', async () => {
  const { sha256 } = finished()
  const expire = () => propose({ type: 'workload.expire', id: 'job', kind: 'outputs', lineage: [] })
  const done = await remove('checkpoint-1')
  expire()
  await restore(done)
  expect(treeNow().sha256).toBe(sha256)
  expire()
  expect(treeNow()).toBeNull()
})

it('lists checkpoints in the order of their numbers', async () => {
  finished(world.keep({ 'step-3000': '', 'step-500': '' }))
  expect((await remove('*')).objects.map(({ name }) => name)).toEqual(['job/step-500', 'job/step-3000'])
})

it.each<[string, () => unknown]>([
  ['another deletion', () => remove('checkpoint-2')],
  ['a pin', () => services.experiments.edit(ana, 'job', { pinned: true })],
  ['a repair', () => setTask({ artifacts: { ...treeNow(), holders: [a, c] } })],
])('refuses a deletion that %s has overtaken', async (_, overtake) => {
  finished()
  vi.spyOn(world.blobs, 'put').mockImplementationOnce(async (body) => {
    await overtake()
    return world.blobs.put(body)
  })
  await expect(remove('checkpoint-1')).rejects.toThrow('have just been')
  expect(await read('checkpoint-1/model.pt')).toBe('model 1')
})

it('refuses to restore onto a taken path, or into a deleted experiment', async () => {
  finished()
  const done = await remove('checkpoint-1')
  setTask({ artifacts: world.keep({ 'checkpoint-1/model.pt': 'saved later' }) })
  await expect(restore(done)).rejects.toThrow('another checkpoint-1/model.pt')
  await services.experiments.delete(ana, 'job')
  await expect(restore(done)).rejects.toThrow('experiment job has been deleted')
})

describe('sweeps and pipelines', () => {
  beforeEach(() => {
    const runner = new ControllerRunner({
      cluster: world.cluster,
      controllers: [services.flowController],
      log,
    })
    return () => runner.stop()
  })

  async function complete(name: string, value = 0) {
    const row = () => state().workloads.find((one) => one.name === `job.${name}`)
    const patience = { timeout: 30_000, interval: 5 }
    const { id } = await vi.waitUntil(row, patience)
    world.run(id)
    await expect(remove('*', {}, { ref: id })).rejects.toThrow('still active')
    await services.metrics.log(ana, id, { points: [{ key: 'score', value, step: 1 }] })
    await deps.tracking.spool.flush(`${id}-worker-0`, AbortSignal.timeout(30_000))
    world.finish(`${id}-worker-0`, { artifacts: world.keep({ 'model.pt': name }) })
    await vi.waitUntil(() => row()?.child?.checked, patience)
  }

  it.each([
    ['minimize', [1, 0, 1]],
    ['maximize', [1, 1, 0]],
  ])('keeps the best trials of a sweep that is to %s', async (goal, left) => {
    const sweep = { algorithm: 'grid', parameters: { x: 'int:0:3' }, parallel: 4, [goal]: 'score' }
    await submit({ command: 'train {{x}}', sweep })
    for (const [trial, value] of [5, 10, -1].entries()) await complete(String(trial), value)
    const counts = () => Array.fromAsync([0, 1, 2], async (trial) => (await files(`job.${trial}`)).length)
    const first = await remove('*.pt', {}, { keep_best: 2 })
    expect(await counts()).toEqual(left)
    await complete('3')
    await services.experiments.edit(ana, 'job', { pinned: true })
    await vi.waitUntil(() => state().workloads.every((row) => row.state === 'Succeeded'), 30_000)
    archiveAll()
    await expect(remove('*.pt', {}, { ref: 'job.0' })).rejects.toThrow('job is pinned')
    const second = await remove('*.pt', { force: true })
    expect(await counts()).toEqual([0, 0, 0])
    archiveAll()
    for (const one of [first, second]) await restore(one)
    expect(await counts()).toEqual([1, 1, 1])
  })

  it('protects the finished steps of an active pipeline', async () => {
    await submit({ steps: ['a', 'b'].map((name) => ({ name, command: 'true', needs: [] })) })
    await complete('a')
    await expect(remove('model.pt')).rejects.toThrow('in use by experiment job')
  })
})

describe('on the disks of three nodes', () => {
  let rig: Rig
  beforeEach(async () => {
    rig = await Rig.start(a, b, c)
    await services.close()
    deps = { ...deps, blobs: rig.agent(a).blobs }
    services = createServices(deps)
    // The JSON files share a pack, and the node that gets the requests has no replica.
    const { blobs, data } = rig.agent(b)
    const writer = await TreeWriter.open(blobs, data)
    for await (const entry of readManifest(world.blobs, world.keep(trainer))) {
      const content = entry.sha256 && (await text(world.blobs.read(entry.sha256)))
      if (entry.path.endsWith('.pt')) await blobs.put(Readable.from([content]))
      await writer.add(entry, entry.path.endsWith('.json') ? Buffer.from(content!) : undefined)
    }
    const saved = await finishTree(writer, blobs, '2026-03-01T09:00:00.000Z').finally(() => writer.close())
    for (const [blob] of saved.blobs) await blobs.copyTo(blob, [c])
    finished({ ...saved.tree, holders: [b, c] })
    return () => rig.stop()
  })

  const nodesWith = (sha256: string) => [a, b, c].filter((node) => rig.agent(node).blobs.local.has(sha256))
  async function collect() {
    const collectors = world.agents.map(
      (cluster) =>
        new RepairAndGc({ ...rig.agent(cluster.self.node), cluster, tracking: deps.tracking, log }),
    )
    skipTime(60_000)
    for (const collector of collectors) await collector.collect().finally(() => collector.stop())
  }

  it('frees purged files, except those of models, datasets and runs', async () => {
    await services.models.register(ana, 'model', {
      from: { experiment: 'job', path: 'checkpoint-1/model.pt' },
    })
    await services.datasets.put(ana, 'data', {
      from: { experiment: 'job', path: 'checkpoint-1/config.json' },
    })
    const run = await services.runs.create(ana, { project: 'p' })
    await services.runFiles.upload(ana, run.id, 'o.pt', Readable.from([Buffer.from('optimizer 2')]))
    await remove('checkpoint-*')
    await collect()
    expect(nodesWith(hash('sha256', 'optimizer 1'))).toEqual([b, c])
    await emptyTrash()
    await collect()
    expect(nodesWith(hash('sha256', 'optimizer 1'))).toEqual([])
    const downloads = [
      await services.models.download(ana, { model: 'model', version: '1' }, 'model.pt'),
      await services.datasets.download(ana, 'data', 'config.json'),
      await services.runFiles.download(ana, run.id, 'o.pt'),
    ]
    expect(await Array.fromAsync(downloads, async (one) => text(await one.open()))).toEqual([
      'model 1',
      'config 1',
      'optimizer 2',
    ])
  })

  it('deletes over the quota and on low disks, and retains a pack that is still needed', async () => {
    propose({ type: 'quota.put', subject: 'user:ana', change: { limits: { storage: 1 } } })
    for (const { space } of rig.agents.values())
      space.check = (share = 1) => {
        if (share > 0.25) throw new ProblemError('disk_low')
      }
    const { freed } = await remove('checkpoint-1', { dry_run: true }, {}, admin)
    expect(freed).toMatchObject({ quota: [{ user: 'ana', bytes: 18 }], disk: 36 })
    await remove('checkpoint-1', { permanent: true })
    expect(nodesWith(treeNow().sha256)).toEqual([a, b, c])
    await collect()
    const { local } = rig.agent(c).blobs
    const sizes = await Array.fromAsync(local.list(), async (blob) => (await local.size(blob)) ?? 0)
    expect(sizes.reduce((sum, bytes) => sum + bytes)).toBe(treeNow().stored)
    expect(await read('checkpoint-2/config.json')).toBe('config 2')
  })

  it('deletes while a holder is down, but not if no holder stores the manifests', async () => {
    await rig.agent(c).peers.kill()
    rig.agent(b).space.full = true
    await expect(remove('checkpoint-1')).rejects.toThrow('on host-2 and host-3')
    rig.agent(b).space.full = false
    const done = await remove('checkpoint-1')
    await rig.agent(c).peers.start()
    await collect()
    await rig.agent(b).peers.kill()
    await restore(done)
    expect(await read('checkpoint-1/model.pt')).toBe('model 1')
  })

  it('registers a model on low disks, but not if no holder stores its manifest', async () => {
    const register = () => services.models.register(ana, 'model', { from: { experiment: 'job' } })
    for (const node of [b, c]) {
      const usage = { disk_low: true } as Usage
      world.log.liveness.set(node, { liveness: 'ready', silent_ms: 0, usage })
      rig.agent(node).space.full = true
    }
    await expect(register()).rejects.toThrow('Could not store the list of files')
    for (const node of [b, c])
      rig.agent(node).space.check = (share = 1) => {
        if (share > 0.25) throw new ProblemError('disk_low')
      }
    await register()
    await collect()
    const download = await services.models.download(
      ana,
      { model: 'model', version: '1' },
      'checkpoint-1/model.pt',
    )
    expect(await text(await download.open())).toBe('model 1')
  })

  it('restores files that a repair has moved to other nodes', async () => {
    const done = await remove('checkpoint-1')
    const { id, trees } = state().trash.first()!
    setTask({ artifacts: { ...treeNow(), holders: [b] } })
    propose({
      type: 'holders.update',
      changes: [{ source: 'trash', id, sha256: trees[0]!.sha256, from: [b, c], to: [c] }],
    })
    await restore(done)
    expect(treeNow().holders).toEqual([a])
    for (const node of [b, c]) await rig.agent(node).peers.kill()
    expect(await Array.fromAsync(Object.keys(trainer), read)).toEqual(Object.values(trainer))
  })

  it('deletes, restores and frees outputs on a storage', async () => {
    const { outputStorage, blobs } = deps
    const share = path.join(rig.agent(a).data, 'share')
    const target = {
      url: 'nfs://nfs/o',
      storage: 'admin/nfs',
      spec: { type: 'nfs', url: share },
      key: 'o',
      user: 'admin',
    } as const
    const holder = storageHolder(0, task)
    const { sha256 } = treeNow()
    await mkdir(share)
    propose({ type: 'outputs.storage', target })
    for (const blob of [sha256, ...(await Array.fromAsync(blobsOfTree(blobs, treeNow()), ([one]) => one))])
      await outputStorage.put(holder, blob, rig.agent(b).blobs.read(blob))
    propose({ type: 'task.moved', task, sha256, target: 0 })
    vi.spyOn(blobs, 'open').mockImplementation((blob, _, range) => outputStorage.open(holder, blob, range))
    const deleted = new DeletedOutputs(world.cluster, blobs)
    const left = async () => {
      await deleted.collect(task, holder, (name) => rm(path.join(share, 'o', task, name), { force: true }))
      const names = await readdir(path.join(share, 'o', task))
      return Object.values(trainer).filter((content) => names.includes(hash('sha256', content)))
    }
    await services.models.register(ana, 'model', {
      from: { experiment: 'job', path: 'checkpoint-1/model.pt' },
    })
    await remove('checkpoint-1')
    await restore(await remove('checkpoint-2'))
    expect(await left()).toHaveLength(3)
    await emptyTrash()
    archiveAll()
    expect(await left()).toEqual(['model 1', 'optimizer 2'])
    expect(await read('checkpoint-2/config.json')).toBe('config 2')
  })
})
