import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { pino } from 'pino'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { type Actor, limits, ProblemError, type UserActor } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { RunSearch } from '../../../contract/tracking/run.ts'
import { World } from '../../api/testing/world.ts'
import { mlflowRoutes } from '../../compat/mlflow/index.ts'
import type { Context } from '../../compat/mlflow/route.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { allProjects } from '../../state/tracking/projects.ts'
import { batchesAfter } from '../../state/tracking/rules.ts'
import { DiskDatabase } from '../database.ts'
import { TrackingStore } from '../store.ts'
import { Backlog } from './backlog.ts'
import { LevelSpoolFile } from './file.ts'
import { Forwarder } from './forwarder.ts'

const ana: UserActor = { kind: 'user', name: 'ana', role: 'member' }
let world: World
let data: string
let task: Extract<Actor, { kind: 'task' }>
/** The agent of the task's node, and that of another node. */
let here: Awaited<ReturnType<typeof startAgent>>
let other: Services

async function startAgent() {
  const db = await DiskDatabase.open(data)
  const file = new LevelSpoolFile(data)
  const backlog = await Backlog.load(file)
  const store = new TrackingStore(world.cluster, db, backlog, pino({ level: 'silent' }))
  const api = createServices(world.deps(world.cluster, { tracking: store }))
  const stop = async () =>
    void (await Promise.all([api.close(), store.stop()]).then(() => Promise.all([db.close(), file.close()])))
  return { api, store, backlog, stop }
}

async function restartAgent(between = async () => {}): Promise<void> {
  await here.stop()
  await between()
  here = await startAgent()
}

beforeEach(async () => {
  world = await World.create(2)
  world.addUser('ana')
  task = { kind: 'task', task: world.submit('job', { owner: 'ana' })[0] ?? '', workload: 'job', attempt: 1 }
  world.run('job')
  data = await mkdtemp(join(tmpdir(), 'spool-'))
  here = await startAgent()
  other = createServices(world.deps(world.agents[1]))
})
afterEach(async () => {
  vi.restoreAllMocks()
  await Promise.all([here.stop(), other.close()])
  await world.close()
  await rm(data, { recursive: true })
})

const loseLeader = () => world.log.setLeader(null)
async function recover(): Promise<void> {
  world.log.setLeader('node-1')
  await here.store.spool.flush(task.task, new AbortController().signal)
}
const point = (step: number, key = 'loss') => ({ metrics: [{ key, step, value: step / 2, time: step }] })
const logSteps = async (id: string, from: number, to: number) => {
  for (let step = from; step < to; step++) await here.api.runs.log(task, id, point(step))
}
const stepsOf = async (api: Services, actor: Actor, id: string) =>
  (await api.runQueries.history(await api.runs.reader(actor), id, 'loss', 1e5)).map(([step]) => step)
const range = (length: number) => Array.from({ length }, (_, at) => at)
const mlflow = <T>(route: string, fields: object) =>
  mlflowRoutes[route]?.handle(fields, { ...here.api.mlflow, actor: task } as Context) as Promise<T>

it('stores, reads back and later forwards everything that a task logs without a leader', async () => {
  loseLeader()
  const { runs, runFiles, runQueries } = here.api
  const { id } = await runs.create(task, { project: 'new', name: 'first' })
  await runs.log(task, id, { params: { rate: '0.1' }, tags: { stage: 'warm-up' } })
  await logSteps(id, 0, 30)
  await runFiles.upload(task, id, 'model/weights', Readable.from([Buffer.from('1234')]))
  await runs.log(task, id, { tags: { stage: 'done' } })
  await runs.edit(task, id, { status: 'FINISHED' })
  const expected = {
    project: 'ana/new',
    status: 'FINISHED',
    params: { rate: '0.1' },
    tags: { stage: 'done' },
    metrics: { loss: { count: 30, last: 14.5 } },
  }
  const found = await runQueries.search(task, RunSearch.parse({ filter: 'metrics.loss > 14' }))
  expect(found.items).toMatchObject([expected])
  expect(await stepsOf(here.api, task, id)).toEqual(range(30))
  expect(await text(await (await runFiles.download(task, id, 'model/weights')).open(undefined))).toBe('1234')
  expect(here.store.spool.warnings().map((one) => render(one))).toEqual([
    expect.stringMatching(/Spooled writes: 36 .* Spooled files: 1/),
  ])

  await recover()
  expect(await other.runs.get(ana, id)).toMatchObject(expected)
  expect((await other.runFiles.download(ana, id, 'model/weights')).bytes).toBe(4)
  expect(here.store.spool.warnings()).toEqual([])
  expect(here.store.spool.blobs()).toEqual([])
})

it('reads back and later forwards the media that a task logs without a leader', async () => {
  loseLeader()
  const entries = [{ key: 'note', step: 1, time: 2, media: { type: 'text', text: 'a' } } as const]
  const { id } = await here.api.runs.create(task, {})
  await here.api.runs.appendMedia(here.api.runs.writer(task), id, entries)
  const query = { runs: [id], key: 'note', max_entries: 1 }
  expect((await here.api.runMedia.entries(task, query)).items).toMatchObject([{ entries }])
  await recover()
  expect((await other.runMedia.entries(ana, query)).items).toMatchObject([{ entries }])
})

it('continues a run that began before the outage, across a restart of the agent', async () => {
  const { id } = await here.api.runs.create(task, {})
  await logSteps(id, 0, 10)
  await here.api.runs.get(task, id)
  loseLeader()
  await logSteps(id, 10, 20)
  await here.api.runFiles.upload(task, id, 'a', Readable.from([Buffer.from('a')]))
  await restartAgent()
  expect(here.store.spool.blobs()).toHaveLength(1)
  await logSteps(id, 20, 30)
  expect(await stepsOf(here.api, task, id)).toEqual(range(30))
  await recover()
  expect(await stepsOf(other, ana, id)).toEqual(range(30))
})

it('refuses a changed parameter at once, with or without a leader', async () => {
  const refusals = vi.spyOn(here.store.spool, 'onRefusal')
  await here.api.runs.log(task, 'self', { params: { rate: '1' } })
  const change = () => here.api.runs.log(task, 'self', { params: { rate: '2' } })
  await expect(change()).rejects.toMatchObject({ code: 'conflict' })
  loseLeader()
  await expect(change()).rejects.toMatchObject({ code: 'conflict' })
  await recover()
  expect(refusals).not.toHaveBeenCalled()
})

it('reports acknowledged points that the cluster refuses, and refuses the next ones', async () => {
  const refusals = vi.spyOn(here.store.spool, 'onRefusal')
  const { id } = await here.api.runs.create(task, {})
  await other.runs.edit(ana, id, { deleted: true })
  await logSteps(id, 0, 1)
  await recover()
  expect(refusals).toHaveBeenCalledExactlyOnceWith(
    { task: task.task, attempt: 1 },
    expect.objectContaining({ detail: `Run ${id} is deleted.` }),
  )
  await expect(logSteps(id, 1, 2)).rejects.toMatchObject({ code: 'conflict' })
  await other.runs.edit(ana, id, { deleted: false })
  await logSteps(id, 2, 3)
  expect(await stepsOf(other, ana, id)).toEqual([2])
})

it('applies a batch only once if its proposal times out and is committed later', async () => {
  await here.api.runs.log(task, 'self', {})
  loseLeader()
  await here.api.runs.log(task, 'self', { tags: { stage: 'old' } })
  const lost = vi.spyOn(world.cluster, 'propose').mockRejectedValueOnce(new ProblemError('outcome_unknown'))
  await recover()
  await here.api.runs.log(task, 'self', { tags: { stage: 'new' } })
  const [command, actor] = lost.mock.calls[0] as Parameters<typeof world.log.propose>
  expect(() => world.log.propose(command, actor)).toThrow('arrived already')
  expect((await here.api.runs.get(task, 'self')).tags).toMatchObject({ stage: 'new' })
})

it('forwards the single points of a long outage as a few writes', async () => {
  const ids = await Promise.all(range(2).map(async () => (await here.api.runs.create(task, {})).id))
  const { index } = world.log
  loseLeader()
  await Promise.all(range(2500).flatMap((step) => ids.map((id) => here.api.runs.log(task, id, point(step)))))
  await recover()
  expect(batchesAfter(world.log.state, index).flatMap(({ writes }) => writes).length).toBeLessThan(12)
  for (const id of ids) expect(await stepsOf(other, ana, id)).toEqual(range(2500))
})

it('stops waiting for a leader that does not respond', async () => {
  await here.api.runs.log(task, 'self', {})
  const never = () => new Promise<never>(() => undefined)
  vi.spyOn(world.cluster, 'propose').mockImplementation(never)
  vi.spyOn(world.cluster, 'barrier').mockImplementation(never)
  await here.api.runs.log(task, 'self', { params: { rate: '1' } })
  expect((await here.api.runs.get(task, 'self')).params).toEqual({ rate: '1' })
})

it('adds what a replaced attempt had logged, without overwriting the next attempt', async () => {
  const { id } = await here.api.runs.get(task, 'self')
  loseLeader()
  await here.api.runs.log(task, id, { ...point(0), tags: { stage: 'old', only: 'old' } })
  await here.api.runs.edit(task, id, { status: 'FAILED' })
  await restartAgent(async () => {
    world.log.setLeader('node-2')
    const sender = { task: task.task, attempt: 2 }
    const writes = [{ type: 'log', id, fields: [['tag', 'stage', 'new']], series: [], sender }] as const
    const spool = { node: 'node-2', after: 0, through: 1 }
    world.log.propose({ type: 'tracking.append', writes, bytes: 1, spool }, { kind: 'system' })
    world.finish(task.task)
  })
  await recover()
  expect(await other.runs.get(ana, id)).toMatchObject({
    status: 'RUNNING',
    tags: { stage: 'new', only: 'old' },
    metrics: { loss: { count: 1 } },
  })
})

it.each([
  ['keeps its ID', false],
  ['joins a project of that name that was created meanwhile', true],
])('an MLflow experiment that is created during an outage %s', async (_, isTaken) => {
  loseLeader()
  const name = 'My models'
  const { experiment_id } = await mlflow<{ experiment_id: string }>('POST mlflow/experiments/create', {
    name,
  })
  await mlflow('POST mlflow/experiments/set-experiment-tag', { experiment_id, key: 'team', value: 'vision' })
  const get = () => mlflow('GET mlflow/experiments/get-by-name', { experiment_name: name })
  const experiment = { experiment_id, name, tags: [{ key: 'team', value: 'vision' }] }
  expect(await get()).toMatchObject({ experiment })
  await mlflow('POST mlflow/runs/create', { experiment_id })
  await restartAgent(async () => {
    world.log.setLeader('node-2')
    if (isTaken) await other.runs.create(ana, { project: name })
  })
  await recover()
  await mlflow('POST mlflow/runs/create', { experiment_id })
  if (!isTaken) expect(await get()).toMatchObject({ experiment })
  expect(allProjects(world.log.state)).toMatchObject([
    { id: 'ana/My-models', spec: { tags: { team: 'vision' } } },
  ])
  const { items } = await other.runQueries.search(ana, RunSearch.parse({ projects: [name] }))
  expect(items).toHaveLength(isTaken ? 3 : 2)
})

it("refuses writes when a user's share of the spool is full, and loses none", async () => {
  const { id } = await here.api.runs.create(task, {})
  loseLeader()
  await logSteps(id, 0, 3)
  const bytes = vi.spyOn(here.backlog, 'bytes').mockReturnValue(limits.spoolBytes)
  await expect(logSteps(id, 3, 4)).rejects.toMatchObject({ code: 'busy' })
  expect(bytes).toHaveBeenCalledWith('ana')
  await recover()
  expect(await stepsOf(other, ana, id)).toEqual(range(3))
})

it('refuses a write that is too large for the Raft log', async () => {
  const { id } = await here.api.runs.create(task, {})
  const fields = [['dataset', 'large', 'x'.repeat(4 << 20)]] as const
  const write = here.api.runs.append(here.api.runs.writer(task), id, [], fields)
  await expect(write).rejects.toMatchObject({ code: 'too_large' })
})

it('skips an entry that the cluster never takes, and forwards the others', async () => {
  const refusals = vi.spyOn(here.store.spool, 'onRefusal')
  const { id } = await here.api.runs.create(task, {})
  loseLeader()
  await logSteps(id, 0, 3)
  await here.api.runs.log(task, id, { tags: { poison: 'yes' } })
  await logSteps(id, 3, 6)
  vi.spyOn(world.cluster, 'propose').mockImplementation(async (command, actor) => {
    if (JSON.stringify(command).includes('poison')) throw new ProblemError('too_large')
    return world.log.propose(command, actor) as never
  })
  await recover()
  expect(await stepsOf(other, ana, id)).toEqual(range(6))
  expect(refusals).toHaveBeenCalledOnce()
})

it('never applies a write that it has refused', async () => {
  const { id } = await here.api.runs.create(task, {})
  await other.runs.edit(ana, id, { deleted: true })
  loseLeader()
  await expect(here.api.runs.log(task, id, { tags: { late: 'yes' } })).rejects.toThrow('is deleted')
  expect(here.backlog.bytes('ana')).toBe(0)
  await restartAgent(async () => {
    world.log.setLeader('node-2')
    await other.runs.edit(ana, id, { deleted: false })
  })
  await recover()
  expect((await other.runs.get(ana, id)).tags).not.toHaveProperty('late')
})

it('acknowledges points, and ends other tasks, while a long backlog is forwarded', async () => {
  loseLeader()
  const { id } = await here.api.runs.create(task, {})
  // Forwarding makes no progress, but does not count as stalled either.
  vi.spyOn(Forwarder.prototype, 'isStalled').mockReturnValue(false)
  await logSteps(id, 0, 3)
  await here.store.spool.flush('another-task', new AbortController().signal)
  await recover()
  expect(await stepsOf(other, ana, id)).toEqual(range(3))
})

it('repairs a spool whose index is damaged', async () => {
  const { id } = await here.api.runs.create(task, {})
  loseLeader()
  await logSteps(id, 0, 5)
  await restartAgent(async () => {
    const directory = join(data, 'tracking/spool')
    for (const name of await readdir(directory))
      if (name.startsWith('MANIFEST')) await writeFile(join(directory, name), Buffer.alloc(100, 1))
  })
  await recover()
  expect(await stepsOf(other, ana, id)).toEqual(range(5))
})

it('does not spool the writes of users', async () => {
  const { id } = await here.api.runs.create(task, {})
  loseLeader()
  await expect(here.api.runs.log(ana, id, point(0))).rejects.toMatchObject({ code: 'no_leader' })
})
