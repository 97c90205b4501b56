// One training is one row, whichever jobs and attempts it took.
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Actor, UserActor } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { RunGrouping } from '../../../contract/tracking/groups.ts'
import { previousTag, RunExport, RunSearch, SeriesRequest } from '../../../contract/tracking/run.ts'
import { World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { ControllerRunner } from '../../controllers/runner.ts'
import type { RunLogger } from '../../state/tracking/rows.ts'
import type { Field } from '../../state/state.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import { ensureProject } from './projects.ts'

const ana: UserActor = { kind: 'user', name: 'ana', role: 'member' }
const node = { kind: 'node', node: 'node-1' } as const
let world: World
let api: Services
let store: TrackingStore
let runner: ControllerRunner
let task: Extract<Actor, { kind: 'task' }>
beforeEach(async () => {
  world = await World.create(1)
  world.addUser('ana')
  const deps = world.deps()
  store = deps.tracking
  api = createServices(deps)
  runner = new ControllerRunner({
    cluster: world.cluster,
    controllers: [api.afterController],
    log: { warn: () => undefined },
  })
})
afterEach(async () => {
  await runner.stop()
  await api.close()
  await world.close()
})

async function submit(more: object = {}): Promise<string> {
  const spec = { name: 'job', command: 'python train.py', retries: { limit: 1, backoff: 0 }, ...more }
  const job = await api.experiments.create(ana, spec, { dryRun: false })
  await expect.poll(() => world.log.state.workloads.get(job.id)?.awaits_jobs, { interval: 2 }).toBeFalsy()
  world.run(job.id)
  task = { kind: 'task', task: job.tasks[0]?.id ?? '', workload: job.id, attempt: 1 }
  return job.id
}
const flush = () => store.spool.flush(task.task, new AbortController().signal)
async function resume(more: object = {}): Promise<string> {
  await flush()
  world.finish(task.task, { artifacts: world.keep({ 'last.pt': 'weights' }) })
  return submit({ resume: task.workload, ...more })
}
async function retry(): Promise<void> {
  await flush()
  const failure = { reason: { code: 'exit_code', text: message('exit.none') }, state: 'Failed' } as const
  world.log.propose({ type: 'task.report', task: task.task, attempt: 1, node: node.node, ...failure }, node)
  world.run(task.workload)
  task = { ...task, attempt: 2 }
}

interface Training {
  logger?: RunLogger
  params?: Record<string, string>
  from?: number
  status?: string
  actor?: Actor
}

/** Starts a run as wandb does, with its parameters, and logs `values` as the metric `acc`. */
async function train(values: number[], training: Training = {}): Promise<string> {
  const { logger = 'wandb', params = {}, from = 0, status = 'FINISHED', actor = task } = training
  const caller = api.runs.writer(actor, logger)
  const project = await ensureProject(api.mlflow.deps, caller)
  const known = logger === 'wandb' && { params: new Map(Object.entries(params)) }
  const id = await api.runs.start(caller, project, { start_time: ++world.now, ...known })
  const fields = Object.entries(params).map(([key, value]): Field => [known ? 'config' : 'param', key, value])
  const points = values.map((value, at) => ({ key: 'acc', value, step: from + at, time: ++world.now }))
  await api.runs.append(caller, id, points, fields)
  await api.runs.change(caller, id, { status })
  return id
}

const search = async (more = {}) => (await api.runQueries.search(task, RunSearch.parse(more))).items
const results = async (more = {}) =>
  (await search(more))
    .map(({ metrics, previous }) => `${metrics['acc']?.last} ${previous?.relation ?? ''}`.trim())
    .sort()
const groups = async (...group_by: string[]) =>
  (await api.runQueries.groups(ana, RunGrouping.parse({ group_by }))).items
const csv = async (more = {}) => text(await api.runQueries.table(ana, RunExport.parse(more)))

describe('a retry', () => {
  beforeEach(() => submit())

  it.for(['wandb', 'mlflow', 'sdk'] as const)('replaces no finished fold of %s', async (logger) => {
    await train([70], { logger })
    await retry()
    for (const value of [71, 72]) await train([value], { logger })
    expect(await results()).toEqual(['70', '71 unsure', '72'])
    await flush()
    expect(await groups('run_name')).toMatchObject([
      { finished: 3, unsure: 1, metrics: { acc: { mean: 71 } } },
    ])
  })

  it('continues an unfinished run, and shows the later value of a repeated step', async () => {
    const id = await train([1, 2, 9], { status: 'FAILED', params: { lr: '0.1', resume_from: 'None' } })
    await retry()
    expect(await train([3, 4], { from: 2, params: { lr: '0.1', resume_from: 'last.pt' } })).toBe(id)
    const { series } = await api.runQueries.series(task, SeriesRequest.parse({ runs: [id], key: 'acc' }))
    expect(series[0]?.points.map(([, value]) => value)).toEqual([1, 2, 3, 4])
  })

  it('starts another run for another setting, or refuses it as MLflow does', async () => {
    await train([1], { status: 'FAILED', params: { seed: '1' } })
    await retry()
    await train([2], { params: { seed: '2' } })
    expect(await results()).toEqual(['1', '2'])

    await submit()
    await train([1], { logger: 'mlflow', status: 'FAILED', params: { seed: '1' } })
    await retry()
    await expect(train([2], { logger: 'mlflow', params: { seed: '2' } })).rejects.toThrow('Parameter seed')
  })

  it("refuses another setting in the SDK's own run", async () => {
    await api.runs.log(task, 'self', { params: { seed: '1', epochs: '5' } })
    await retry()
    await api.runs.log(task, 'self', { params: { seed: '1', epochs: '9' } })
    await expect(api.runs.log(task, 'self', { params: { seed: '2' } })).rejects.toThrow('Parameter seed')
  })

  it('shows both values of a setting that wandb changes after its start', async () => {
    const id = await train([1], { status: 'FAILED', params: { seed: '1' } })
    await retry()
    await train([2])
    for (const _ of [1, 2])
      await api.runs.append(api.runs.writer(task, 'wandb'), id, [], [['config', 'seed', '2']])
    expect(await search()).toMatchObject([{ id, params: { seed: '1 → 2' } }])
  })

  it.for([
    ['tensorboard', 'logs/version_1', 2, ['3 continued']],
    ['csv', 'logs/version_1', 2, ['3 continued']],
    ['csv', 'logs/version_1', 0, ['2', '3 unsure']],
    ['csv', 'fold_1.csv', 2, ['2', '3']],
  ] as const)('links the new directory of %s: %s from step %i', async ([logger, part, step, expected]) => {
    const log = (name: string, after: number, steps: number[], values: number[]) => {
      const row = world.log.state.tasks.get(task.task)!
      const time = Date.parse(row.started_at!) + after
      const points = steps.map((one, at) => ({ key: 'acc', step: one, value: values[at]!, time }))
      return api.runs.logForTask(row, points, name, undefined, logger)
    }
    await log('', -10, [0, 1], [1, 2])
    await retry()
    await log(part, 10, [step], [3])
    expect(await results()).toEqual(expected)
  })
})

it('marks the run of a stopped job as killed, whatever its script reports', async () => {
  world.log.propose({ type: 'workload.stop', id: await submit() }, ana)
  await train([1], { status: 'FAILED' })
  expect(await search()).toMatchObject([{ status: 'KILLED' }])
})

describe('a resumed job', () => {
  const params = { lr: '0.1', epochs: '5' }
  beforeEach(async () => {
    await submit()
    await train([0.9, 0.5], { params })
  })

  it.for([
    ['more epochs', {}, { params: { ...params, epochs: '10' } }, ['1 continued']],
    ['later steps', {}, { from: 2 }, ['1 continued']],
    ['a longer command', { command: 'python train.py --resume last.pt --max-steps=9' }, {}, ['1 continued']],
    ['another setting', {}, { params: { lr: '0.2', epochs: '10' }, from: 2 }, ['0.5', '1 changed']],
    ['another option', { command: 'python train.py --warmup-steps 9' }, { from: 2 }, ['0.5', '1 unsure']],
    ['no sign of going on, as a further fold has', {}, { params }, ['0.5', '1 unsure']],
  ] as const)('with %s gives the right rows', async ([, spec, training, expected]) => {
    await resume(spec)
    await train([1], training)
    expect(await results()).toEqual(expected)
    expect(await results({ all: true })).toHaveLength(2)
  })

  it('shows the end of a chain with its best value, in searches and in CSV', async () => {
    const first = task.workload
    await resume()
    await train([], { status: 'FAILED' })
    await resume()
    await train([0.6], { from: 2 })
    await resume()
    const last = await train([0.7], { from: 3 })
    const filter = 'max.acc > 0.8'
    expect(await search({ filter, order_by: ['min.acc'] })).toMatchObject([
      { id: last, metrics: { acc: { last: 0.7, min: 0.5, max: 0.9 } } },
    ])
    await flush()
    expect(await csv({ filter })).toMatch(/^.*\r?\n.*,continued,.*0\.7,0\.5,0\.9,.*\r?\n$/)
    expect(await results({ experiment: first })).toEqual(['0.5'])
    await api.runs.edit(ana, last, { deleted: true })
    expect(await results({ filter })).toEqual(['0.6 continued'])
  })

  it("is not hidden by another user's tag", async () => {
    const [{ id = '' } = {}] = await search()
    await flush()
    world.addUser('root', 'admin')
    const root = { kind: 'user', name: 'root', role: 'admin' } as const
    const own = await api.runs.create(root, { project: 'ana/default', tags: { [previousTag]: id } })
    await api.runs.log(root, own.id, { metrics: [{ key: 'acc', value: 1, step: 9, time: 1 }] })
    expect(await results()).toEqual(['0.5', '1'])
  })
})

it("takes PPO's n_steps for a setting, and total_timesteps for the length", async () => {
  await submit()
  await train([1], { params: { total_timesteps: '100', n_steps: '8' } })
  await resume()
  await train([2], { from: 1, params: { total_timesteps: '200', n_steps: '8' } })
  await resume()
  await train([3], { from: 2, params: { total_timesteps: '200', n_steps: '16' } })
  expect(await results()).toEqual(['2 continued', '3 changed'])
})

it('counts the seeds that a retried loop has repeated', async () => {
  await submit()
  await train([1], { params: { seed: '1' } })
  await train([0], { params: { seed: '2' }, status: 'FAILED' })
  await retry()
  for (const seed of [1, 2, 3]) await train([seed], { params: { seed: String(seed) } })
  await flush()
  expect(await groups('run_name')).toMatchObject([{ finished: 4, unfinished: 1, unsure: 1 }])
})

describe('groups', () => {
  beforeEach(async () => {
    const actor = ana
    for (const value of [0.5, 0.6, 0.9, NaN]) await train([value], { actor, params: { lr: '10' } })
    await train([0], { actor, params: { lr: '10' }, status: 'FAILED' })
    await train([0.8], { actor, params: { lr: '9' } })
  })

  it('average only finite results of finished runs, and count the others', async () => {
    // pandas.Series([0.5, 0.6, 0.9]).agg(["mean", "std"])
    const acc = {
      count: 3,
      mean: expect.closeTo(0.6666666666666666, 14),
      std: expect.closeTo(0.20816659994661327, 14),
    }
    expect(await groups('lr')).toMatchObject([
      { values: ['9'], finished: 1, metrics: { acc: { count: 1, mean: 0.8, std: null } } },
      { values: ['10'], finished: 4, unfinished: 1, metrics: { acc: { ...acc, not_finite: 1 } } },
    ])
    expect((await csv({ group_by: ['params.lr'] })).split('\r\n').slice(0, 2)).toEqual([
      '\uFEFFparams.lr,finished,unfinished,unsure,code_versions,count.acc,mean.acc,std.acc,not_finite.acc',
      '9,1,0,0,0,1,0.8,,0',
    ])
  })

  it('refuse a key that no run has', async () => {
    await expect(groups('lr', "l'r")).rejects.toThrow(`None of these runs has the param "l'r"`)
  })
})
