import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Actor, UserActor } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { parentTag, RunSearch, xAxisTag } from '../../../contract/tracking/run.ts'
import { mlflowRoutes } from '../../compat/mlflow/index.ts'
import type { Context } from '../../compat/mlflow/route.ts'
import { createServices, type Services } from '../../compose/services.ts'
import type { RunLogger } from '../../state/tracking/rows.ts'
import type { Field, TaskRow } from '../../state/state.ts'
import type { TaskRun } from '../../tracking/sqlite/loggers.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import { World } from '../../api/testing/world.ts'
import { runOfEarlierAttempt, runToJoin } from './joining.ts'
import { ensureProject } from './projects.ts'
import { idFrom } from './starter.ts'

const ana: UserActor = { kind: 'user', name: 'ana', role: 'member' }
let world: World
let api: Services
let store: TrackingStore
let task: Extract<Actor, { kind: 'task' }>
let started = 0
beforeEach(async () => {
  world = await World.create(1)
  world.addUser('ana')
  const deps = world.deps()
  store = deps.tracking
  api = createServices(deps)
  const job = await api.experiments.create(
    ana,
    { name: 'job', command: 'true', retries: { limit: 1, backoff: 0 } },
    { dryRun: false },
  )
  world.run(job.id)
  task = { kind: 'task', task: job.tasks[0]?.id ?? '', workload: job.id, attempt: 1 }
})
afterEach(async () => {
  await api.close()
  await world.close()
})

const row = () => ({ ...world.log.state.tasks.get(task.task), attempt: task.attempt }) as TaskRow
const point = (key: string, value: number, step = 0, time = ++world.now) => ({ key, value, step, time })
const events = (key: string, value: number, part = '', time?: number) =>
  api.runs.logForTask(row(), [point(key, value, 0, time)], part, undefined, 'tensorboard')
const own = (key: string, value: number) => api.runs.log(task, 'self', { metrics: [point(key, value)] })

/** Starts a run as a client does, which goes on using the ID that it has chosen. */
async function start(logger: RunLogger, options: { project?: string; name?: string; parent?: string } = {}) {
  const caller = api.runs.writer(task, logger)
  const id = idFrom(String(started++))
  const project = await ensureProject(api.mlflow.deps, caller, options.project)
  const fields: Field[] = options.parent ? [['tag', parentTag, options.parent]] : []
  const run = await api.runs.start(
    caller,
    project,
    { id, name: options.name, start_time: ++world.now },
    fields,
  )
  return {
    run,
    log: (key: string, value: number, step = 0) => api.runs.append(caller, id, [point(key, value, step)]),
    set: (...fields: Field[]) => api.runs.append(caller, id, [], fields),
    end: (status = 'FINISHED') => api.runs.change(caller, id, { status, end_time: ++world.now }),
    get: () => api.runs.get(task, id),
  }
}

const all = async () => (await api.runQueries.search(task, RunSearch.parse({}))).items
/** Returns the last values of each run as "KEY=VALUE …". */
const summaries = async () =>
  (await all())
    .map(({ metrics }) => Object.entries(metrics).map(([key, { last }]) => `${key}=${last}`))
    .map((values) => values.sort().join(' '))
    .sort()

describe.for(['with', 'without'])('the loggers of a task, %s a leader,', (mode) => {
  beforeEach(() => void (mode === 'without' && world.log.setLeader(null)))
  const steps = {
    m: async () => (await start('mlflow')).log('loss', 1),
    s: () => own('loss', 2),
    w: async () => (await start('wandb', { project: 'named', name: 'first' })).log('loss', 3),
    t: () => events('loss', 4),
  }

  it.for(['mswt', 'twsm', 'wtms', 'smtw'])('share one run if they start in the order %s', async (order) => {
    for (const step of order) await steps[step as keyof typeof steps]()
    const expected = ['loss=1 sdk/loss=2 tensorboard/loss=4 wandb/loss=3']
    expect(await summaries()).toEqual(expected)
    world.log.setLeader('node-1')
    await store.spool.flush(task.task, new AbortController().signal)
    expect(await summaries()).toEqual(expected)
    expect(await all()).toMatchObject([{ project: 'ana/named', name: 'first', models: [] }])
  })

  it('keep their run going until the last one ends, and fail it if one fails', async () => {
    const [first, second] = await Promise.all([start('mlflow'), start('wandb')])
    await first.end('FAILED')
    expect(await second.get()).toMatchObject({ status: 'RUNNING', end_time: null })
    await second.end()
    expect(await second.get()).toMatchObject({ status: 'FAILED', end_time: world.now })
  })
})

it.for(['together', 'in turn'])('gives each fold one run if its loggers run %s', async (mode) => {
  const times = []
  for (const fold of [1, 2, 3]) {
    const mlflow = await start('mlflow')
    await mlflow.log('m', fold)
    times.push(++world.now)
    if (mode === 'in turn') await mlflow.end()
    const wandb = await start('wandb')
    await wandb.log('w', fold)
    await Promise.all([mlflow.end(), wandb.end()])
  }
  for (const at of [1, 0, 2]) await events('t', at + 1, `fold-${at}`, times[at])
  expect(await summaries()).toEqual(['m=1 t=1 w=1', 'm=2 t=2 w=2', 'm=3 t=3 w=3'])
})

it("adds other loggers to a nested run, and the task's own values to its parent", async () => {
  const parent = await start('mlflow')
  await (await start('mlflow', { parent: parent.run })).log('child', 1)
  await (await start('wandb')).log('w', 1)
  await own('own', 1)
  expect(await summaries()).toEqual(['child=1 w=1', 'own=1'])
})

it('joins one of several parallel runs only by its name', async () => {
  for (const name of ['a', 'b', 'c']) await (await start('wandb', { name })).log(name, 1)
  await (await start('mlflow', { name: 'b' })).log('named', 1)
  await (await start('mlflow')).log('unnamed', 1)
  expect(await summaries()).toEqual(['a=1', 'b=1 named=1', 'c=1', 'unnamed=1'])
})

it('stores a parameter of two loggers once, unless their values differ', async () => {
  const wandb = await start('wandb')
  const mlflow = await start('mlflow')
  await wandb.set(['config', 'amp', 'true'], ['config', 'lr', '0.1'], ['config', 'size', '1'])
  await mlflow.set(['param', 'amp', 'True'], ['param', 'lr', '0.2'], ['param', 'eps', '1e-08'])
  await wandb.set(['config', 'eps', '1e-8'], ['config', 'size', '2'], ['config', 'amp', 'true'])
  expect((await mlflow.get()).params).toEqual({
    amp: 'True',
    eps: '1e-08',
    lr: '0.2',
    'wandb/lr': '0.1',
    size: '2',
  })
  await expect(mlflow.set(['param', 'lr', '0.3'])).rejects.toMatchObject({ code: 'conflict' })
})

it("stores a logged model with its run after another logger has named the run's project", async () => {
  const mlflow = await start('mlflow')
  await start('wandb', { project: 'named' })
  const caller = api.runs.writer(task, 'mlflow')
  const model = { kind: 'model', name: 'net', source_run: mlflow.run } as const
  await api.runs.start(caller, await ensureProject(api.mlflow.deps, caller), model)
  expect(await mlflow.get()).toMatchObject({ project: 'ana/named', models: [{ name: 'net' }] })
})

it("finds a run in the experiment where MLflow's client started it", async () => {
  const { run } = await start('mlflow')
  await start('wandb', { project: 'named' })
  await start('mlflow', { project: 'other' })
  const context = { ...api.mlflow, actor: task } as Context
  const found = await mlflowRoutes['POST mlflow/runs/search']?.handle({ experiment_ids: ['0'] }, context)
  expect(found).toMatchObject({ runs: [{ info: { run_id: run } }] })
})

it("applies wandb's x axis only to its own metrics", async () => {
  const wandb = await start('wandb')
  const mlflow = await start('mlflow')
  await wandb.set(['tag', `${xAxisTag}*`, 'epoch'])
  for (const key of ['epoch', 'loss']) await wandb.log(key, 1)
  await mlflow.log('epoch', 1, 100)
  const axes = Object.entries((await mlflow.get()).tags).filter(([key]) => key.startsWith(xAxisTag))
  expect(axes).toEqual([
    [`${xAxisTag}*`, 'wandb/epoch'],
    [`${xAxisTag}epoch`, 'epoch'],
  ])
})

it("logs a retry's other values to the MLflow run that it resumes", async () => {
  const first = await start('mlflow')
  await Promise.all([first.log('m', 1), own('own', 1), events('t', 1)])
  await store.spool.flush(task.task, new AbortController().signal)
  const failure = { reason: { code: 'exit_code', text: message('exit.none') }, state: 'Failed' } as const
  const node = 'node-1'
  world.log.propose(
    { type: 'task.report', task: task.task, attempt: 1, node, ...failure },
    { kind: 'node', node },
  )
  world.run(task.workload)
  task = { ...task, attempt: 2 }
  await api.runs.append(api.runs.writer(task, 'mlflow'), first.run, [point('m', 2)])
  await Promise.all([own('own', 2), events('t', 2)])
  expect(await summaries()).toEqual(['m=2 own=2 t=2'])
})

it("reopens a finished run if the task's event files go on", async () => {
  const mlflow = await start('mlflow')
  await mlflow.end()
  await events('hp_metric', 1)
  expect(await mlflow.get()).toMatchObject({ status: 'FINISHED' })
  world.now += 120_000
  await events('loss', 1)
  expect(await mlflow.get()).toMatchObject({ status: 'RUNNING', end_time: null })
})

it('frees the aliases of a run that is deleted permanently', async () => {
  const { run } = await start('mlflow')
  await own('before', 1)
  await store.spool.flush(task.task, new AbortController().signal)
  await api.runs.purge(ana, run)
  expect(await store.read('usage')).toEqual([])
  await own('after', 1)
  expect(await summaries()).toEqual(['after=1'])
})

it('joins a run of a session only if it is open and has just started', () => {
  const loggers = { wandb: { attempt: 1, time: 0 } }
  const run: TaskRun = {
    id: 'a',
    name: '',
    project: 1,
    status: 'RUNNING',
    end_time: null,
    parent: null,
    loggers,
  }
  const joins = (one: TaskRun, time: number, logger: RunLogger = 'mlflow', more = {}) =>
    !!runToJoin([one], { logger, entry: { attempt: 1, time, ...more }, isSession: true })
  expect(joins(run, 60_000)).toBe(true)
  expect(joins(run, 3600_000)).toBe(false)
  expect(joins({ ...run, status: 'FINISHED', end_time: 1 }, 60_000)).toBe(false)
  expect(joins(run, 60_000, 'sdk', { part: '' })).toBe(false)
})

it.for([
  [['fold-1', 'fold-2'], 'fold-2', 'fold-2'],
  [['fold-1'], 'fold-2', undefined],
  [['lr-0.00000001'], 'lr-0.00000003', undefined],
  [['until-2020-01-01'], 'until-2021-01-01', undefined],
  [['seed-12345678'], 'seed-87654321', undefined],
  [['', ''], '', undefined],
  [['net-2026-01-31_12:00'], 'net-2026-02-02_09:30', 'net-2026-01-31_12:00'],
  [['Jan31_12-00-00'], 'Feb02_09-30-00', 'Jan31_12-00-00'],
] as const)('after an attempt with the runs %j, the name %j continues %j', ([names, name, expected]) => {
  const entry = { attempt: 1, time: 0, status: 'FINISHED' }
  const common = { project: 1, status: 'FINISHED', end_time: 1, parent: null }
  const runs = names.map((name): TaskRun => ({
    ...common,
    id: name,
    name,
    loggers: { mlflow: { ...entry, name } },
  }))
  const continued = (attempt: number) =>
    runOfEarlierAttempt(runs, { logger: 'mlflow', entry: { attempt, time: 2 }, name, isSession: false }, null)
      ?.id
  expect([continued(1), continued(2)]).toEqual([undefined, expected])
})
