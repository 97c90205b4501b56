import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Actor, ProblemError } from '../../../contract/index.ts'
import { templateKind } from '../../../contract/kinds/template.ts'
import { parentTag } from '../../../contract/tracking/run.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { ControllerRunner } from '../../controllers/runner.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import { admin, World } from '../../api/testing/world.ts'
import type { Sweep } from '../../../contract/flows/sweep.ts'
import { readableInput } from '../../node/inputs/inputs.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const bob = { ...ana, name: 'bob' }
const everyone = { visibility: 'everyone' as const, shares: [] }
let world: World
let services: Services
let tracking: TrackingStore
let runners: ControllerRunner[]
let warnings: object[]

beforeEach(async () => {
  world = await World.create(2)
  for (const { name } of [ana, bob]) world.addUser(name)
  const deps = world.deps()
  tracking = deps.tracking
  services = createServices(deps)
  warnings = []
  const log = { warn: (fields: object) => warnings.push(fields) }
  // Two runners simulate a former leader that has not noticed its successor.
  runners = [1, 2].map(
    () => new ControllerRunner({ cluster: world.cluster, controllers: [services.flowController], log }),
  )
})
afterEach(async () => {
  for (const runner of runners) await runner.stop()
  await services.close()
  await world.close()
  expect(warnings).toEqual([])
})

const submit = (document: object, actor: Actor = ana) =>
  services.experiments.create(actor, { name: 'job', ...document }, { dryRun: false })
const errorOf = (request: Promise<unknown>) =>
  request.then(
    () => 'accepted',
    ({ errors, message }: ProblemError) =>
      errors?.map((one) => `${one.pointer} ${one.message}`).join('\n') ?? message,
  )
const get = (ref: string, actor: Actor = ana) =>
  services.experiments.get(actor, ref, { consistency: 'strong' })
const children = async () => (await services.flows.children(ana, 'job', 'strong')).items
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 10_000, interval: 10 })
const reaches = (state: string) => eventually(async () => (await get('job')).state).toBe(state)
const put = (name: string, fields: object) =>
  services.templates.put(ana, name, templateKind.input.parse(fields))
const step = (name: string, more = {}) => ({ name, command: 'true', ...more })
const archiveAll = () =>
  world.log.propose({ type: 'workloads.archive', ids: [...world.log.state.workloads.keys()] }, admin)

async function start(name: string): Promise<string> {
  const pending = () =>
    world.log.state.workloads.find((row) => row.name === `job.${name}` && row.state === 'Accepted')?.id ?? ''
  await eventually(pending).not.toBe('')
  const id = pending()
  world.run(id)
  return id
}

async function complete(
  name: string,
  { files, loss }: { files?: Record<string, string>; loss?: number } = {},
) {
  const id = await start(name)
  if (loss !== undefined)
    await services.metrics.log(ana, id, { points: [{ key: 'loss', value: loss, step: 1 }] })
  await tracking.spool.flush(`${id}-worker-0`, AbortSignal.timeout(10_000))
  world.finish(`${id}-worker-0`, files ? { artifacts: world.keep(files) } : {})
  return id
}

describe('templates', () => {
  const train = {
    parameters: [
      { name: 'training.epochs', type: 'integer', required: true },
      { name: 'lr', default: 0.1 },
    ],
    experiment: { command: ['train', '{{training.epochs}}', '{{lr}}'], resources: 'vcore=2, mem=2Gi' },
  }

  it('expands nested job templates and applies overrides', async () => {
    await put('train', train)
    await put('short', { experiment: { template: 'train', parameters: { training: { epochs: '3' } } } })
    const { spec } = await submit({ template: 'short', resources: { cpu: 4 } })
    expect(spec.roles['worker']).toMatchObject({
      command: ['train', '3', '0.1'],
      resources: { cpu: 4, memory: 2 ** 31 },
    })
  })

  it('reports the location of invalid template parameters and of template cycles', async () => {
    await put('train', train)
    const run = (parameters: object) =>
      errorOf(submit({ steps: [{ name: 'a', template: 'train', parameters }] }))
    expect(await run({})).toBe('/steps/0/parameters/training.epochs a value is required')
    expect(await run({ training: { epochs: 1.5 } })).toBe(
      '/steps/0/parameters/training/epochs expected a whole number, not 1.5',
    )
    expect(await run({ 'training.epoch': 1 })).toContain('did you mean training.epochs?')
    await put('a', { experiment: { template: 'b' } })
    expect(await errorOf(put('b', { experiment: { steps: [{ template: 'a' }] } }))).toMatch(
      /^\/experiment\/steps\/0\/template .* cycle/,
    )
    await put('b', { parameters: [{ name: 'next', default: 'a' }], experiment: { template: '{{next}}' } })
    expect(await errorOf(submit({ template: 'a' }))).toContain('ana/a@1 calls ana/b@1 calls ana/a@1')
  })

  it("lets only users with read access run a template's code", async () => {
    const experiment = { command: 'true', code: { upload: world.uploadTree({ 'a.py': '' }) } }
    await services.templates.put(admin, 'train', { parameters: [], experiment })
    for (const request of [
      () => submit({ template: 'admin/train' }),
      () => put('copy', { experiment }),
      () => submit({ ...experiment, steps: [step('a')] }),
    ])
      expect(await errorOf(request())).toMatch(/not found|does not exist/)
    await services.templates.share(admin, 'train', everyone)
    expect((await submit({ template: 'admin/train' })).spec.code).toEqual(experiment.code)
  })

  it('runs a sweep over a template parameter', async () => {
    await put('train', train)
    const sweep = (epochs: string) =>
      submit({ template: 'train', sweep: { algorithm: 'grid', parameters: { 'training.epochs': epochs } } })
    expect(await errorOf(sweep('choice:1,x'))).toContain('expected a whole number')
    await sweep('int:5:6')
    expect((await get(await start('1'))).spec.roles['worker']?.command).toEqual(['train', '6', '0.1'])
  })
})

describe('pipelines', () => {
  it.each([
    [
      [step('a', { needs: ['b'] }), step('b', { needs: ['a'] })],
      '/steps/0/needs the steps form a cycle: a needs b needs a',
    ],
    [
      [step('split'), step('b', { needs: ['splt'] })],
      '/steps/1/needs/0 unknown step splt; did you mean split?',
    ],
    [
      [step('a', { outputs: ['x'] }), step('b', { inputs: ['a/y:/y'] })],
      '/steps/1/inputs/0 step a has no output y',
    ],
    [[step('a'), step('b', { comand: 'x' })], '/steps/1/comand'],
    [[step('a'), step('b', { resources: 'cpu=999' })], '/steps/1 Unschedulable'],
  ])('rejects a pipeline with the steps %j', async (steps, error) => {
    expect(await errorOf(submit({ steps }))).toContain(error)
  })

  it('retries an archived pipeline from its failed step, then registers and deploys a model', async () => {
    const steps = [
      step('split'),
      step('train', { needs: ['split'], outputs: ['model.bin'] }),
      { name: 'register', type: 'register', from: 'train/model.bin', model: 'ctr' },
      { name: 'deploy', type: 'deploy', needs: ['register'], endpoint: 'ctr', command: 'serve {port}' },
    ]
    await submit({ steps })
    const split = await complete('split', { files: { data: '1' } })
    archiveAll()
    const first = await complete('train')
    await reaches('Failed')
    expect((await get('job')).reason?.message).toContain(
      'Step train did not succeed: The declared output model.bin',
    )
    archiveAll()
    expect(await errorOf(services.flows.retry(admin, 'job', undefined))).toContain('no experiment named job')
    await services.flows.retry(ana, 'job', undefined)
    const train = await complete('train', { files: { 'model.bin': '2' } })
    await reaches('Succeeded')
    expect((await get(train)).spec.inputs).toEqual([{ experiment: split, target: '/inputs/split' }])
    expect(await children()).toMatchObject([{ id: split }, { id: train, earlier: [first] }, {}, {}])
    expect(await services.endpoints.get(ana, 'ctr', { consistency: 'strong' })).toMatchObject({
      model: 'ana/ctr@1',
    })
  })

  it('stops, shares and deletes nested steps together with their pipeline', async () => {
    await submit({ steps: [{ name: 'a', steps: [step('b')] }, step('c', { needs: ['a'] })] })
    await eventually(() => world.log.state.workloads.size).toBe(3)
    await services.experiments.stop(ana, 'job')
    await reaches('Stopped')
    archiveAll()
    expect(await children()).toMatchObject([{ state: 'Stopped' }, { state: null }])
    await services.sharing.shareExperiment(ana, 'job', everyone)
    expect((await get('job.a.b', bob)).state).toBe('Stopped')
    expect(await errorOf(services.experiments.delete(ana, 'job.a'))).toContain('is part of')
    archiveAll()
    await services.experiments.delete(ana, 'job')
    expect(await errorOf(get('job.a.b'))).toContain('not found')
  })

  it("gives a pipeline only its submitter's token scopes, and stops it if that user is disabled", async () => {
    const register = { name: 'b', type: 'register', from: 'a', model: 'm' }
    expect(
      await errorOf(submit({ steps: [step('a'), register] }, { ...ana, scopes: ['experiment:*'] })),
    ).toContain('does not allow model:create')
    await submit({ steps: [step('a'), register] })
    const id = await start('a')
    world.log.propose({ type: 'user.edit', name: 'ana', change: { disabled: true } }, admin)
    world.finish(`${id}-worker-0`)
    await reaches('Stopped')
  })
})

describe('sweeps', () => {
  const sweep = (fields: object, more = {}) =>
    submit({
      command: 'train {{x}}',
      ...more,
      sweep: { parameters: { x: 'int:1:3' }, minimize: 'loss', ...fields },
    })

  it("runs a grid sweep within its parallel limit, and registers the best trial's model", async () => {
    await sweep({ algorithm: 'grid', parallel: 2 })
    await eventually(async () => (await get('job')).progress?.counts).toEqual({ Accepted: 2 })
    const ids = []
    for (const [trial, loss] of [5, 1, 3].entries())
      ids.push(await complete(String(trial), { loss, files: { model: '1' } }))
    await reaches('Succeeded')
    expect((await children()).map(({ parameters }) => parameters?.['x'])).toEqual([1, 2, 3])
    const { source } = await services.models.register(ana, 'best', { from: { experiment: 'job' } })
    expect(source).toMatchObject({ experiment: ids[1] })
  })

  describe('with seeds', () => {
    const seeds = { parameters: { x: 'choice:a,b', seed: 'int:1:3' } }
    const command = { command: 'train {{x}} {{seed}}' }

    it('ranks the settings of a grid by their mean', async () => {
      await sweep({ ...seeds, algorithm: 'grid', minimize: undefined, maximize: 'loss' }, command)
      const ids = []
      for (const [trial, loss] of [0.5, 0.8, 0.6, 0.82, 0.9, 0.81].entries())
        ids.push(await complete(String(trial), { loss }))
      await reaches('Succeeded')
      expect((await get('job')).progress).toMatchObject({ result: ids[3], value: expect.closeTo(0.81, 12) })
      expect((await children())[0]?.over_seeds).toEqual({
        count: 3,
        mean: expect.closeTo(2 / 3, 12),
        std: expect.closeTo(0.20816659994661327, 12),
      })
    })

    it('repeats each random setting, and prefers one whose seeds all have a result', async () => {
      const parameters = { x: 'uniform:0:1', seed: 'choice:7,9' }
      await sweep({ parameters, repeat_over: 'seed', trials: 4 }, command)
      for (const [trial, loss] of [1, undefined, 2, 3].entries()) await complete(String(trial), { loss })
      await reaches('Succeeded')
      const [a, b, c, d] = (await children()).map((one) => one.parameters)
      expect([b, d]).toEqual([a, c].map((one) => ({ ...one, seed: 9 })))
      expect(a).not.toEqual(c)
      expect((await get('job')).progress?.value).toBe(2.5)
    })

    it('counts each seed once if a setting is drawn twice', async () => {
      await sweep({ parameters: { x: 'choice:a', seed: 'int:1:2' }, repeat_over: 'seed', trials: 4 }, command)
      for (const [trial, loss] of [1, 3, 1, 3].entries()) await complete(String(trial), { loss })
      await reaches('Succeeded')
      expect((await children())[0]?.over_seeds).toEqual({ count: 2, mean: 2, std: Math.SQRT2 })
    })

    it("tells Optuna's sampler the mean of each setting", async () => {
      await sweep({ ...seeds, algorithm: 'tpe', repeat_over: 'seed', trials: 6, parallel: 1 }, command)
      await eventually(children).toMatchObject([{ name: 'sampler' }])
      const id = (await children())[0]?.id ?? ''
      const sampler = { kind: 'task', workload: id, task: `${id}-worker-0`, attempt: 1 } as const
      const [role] = Object.values((await get(id)).spec.roles)
      const { trials, parameters } = JSON.parse(role?.command.at(-1) ?? '') as Sweep
      expect([trials, Object.keys(parameters)]).toEqual([2, ['x']])
      await services.flows.sample(sampler, { number: 0, parameters: { x: 'b' } })
      for (const [trial, loss] of [1, 2, 6].entries()) await complete(String(trial), { loss })
      await eventually(() => services.flows.sample(sampler, undefined)).toEqual({
        wanted: true,
        trials: [{ parameters: { x: 'b' }, value: 3, rungs: [], state: 'COMPLETE' }],
      })
      await services.flows.sample(sampler, { number: 1, parameters: { x: 'a' } })
      await start('3')
      expect((await children())[3]?.parameters).toEqual({ x: 'a', seed: 1 })
    })

    it.for([
      [{ repeat_over: 'fold' }, '/sweep/repeat_over expected one of the parameters: x, seed'],
      [{ repeat_over: 'seed', trials: 10 }, '/sweep/trials expected a multiple of the 3 seeds'],
      [{ repeat_over: 'seed', parameters: { x: 'int:1:2', seed: 'uniform:0:1' } }, 'seeds require choice'],
    ] as const)('refuses %j', async ([fields, error]) => {
      expect(await errorOf(sweep({ ...seeds, ...fields }, command))).toContain(error)
    })
  })

  it('gives SWEEP/*/PATH a directory for each trial, also from the archive, and names those without it', async () => {
    const { id } = await sweep({ algorithm: 'grid' })
    for (const [trial, file] of ['model.txt', 'other.txt', 'model.txt'].entries())
      await complete(String(trial), { loss: trial, files: { [file]: `of ${trial}` } })
    await reaches('Succeeded')
    archiveAll()
    const reader = await submit({ name: 'mean', command: 'true', inputs: ['job/*/model.txt:/m'] })
    const row = world.log.state.workloads.get(reader.id)!
    expect(row.spec.inputs).toMatchObject([{ experiment: id, digest: expect.any(String) }])
    const { view, warnings } = await readableInput(world.deps(), row, row.spec.inputs![0]!)
    const files = (await Array.fromAsync(view.list(''))).filter(({ entry }) => entry.type === 'file')
    expect(
      await Promise.all(files.map(async ({ entry }) => [entry.path, await text(view.content.read(entry))])),
    ).toEqual([
      ['0/model.txt', 'of 0'],
      ['2/model.txt', 'of 2'],
    ])
    expect(warnings).toMatchObject([{ key: 'input.trials_lacking', args: { names: ['1'] } }])
    const version = await services.models.register(ana, 'all', {
      from: { experiment: id, path: '*/model.txt' },
    })
    expect(version.files).toBe(2)
    expect(await errorOf(submit({ command: 'true', inputs: [`${id}/*/none:/m`] }))).toContain(
      'no trial of job',
    )
  })

  describe('trials with several runs', () => {
    let time = 0
    async function trial(name: string) {
      const id = await start(name)
      const actor = { kind: 'task', workload: id, task: `${id}-worker-0`, attempt: 1 } as const
      const log = async (run: string, value: number) => {
        await services.runs.log(actor, run, { metrics: [{ key: 'loss', value, step: 1, time: ++time }] })
        await tracking.spool.flush(actor.task, new AbortController().signal)
      }
      const run = async (parent?: string) =>
        (await services.runs.create(actor, { name: 'cv', tags: parent ? { [parentTag]: parent } : {} })).id
      const folds = async (parent: string | undefined, ...values: number[]) => {
        for (const value of values) await log(await run(parent), value)
      }
      return { id, log, run, folds, finish: () => world.finish(actor.task, {}) }
    }

    it('ranks sweep trials by the metric of their top-level run, not of nested runs', async () => {
      await sweep({ trials: 2, minimize: undefined, maximize: 'loss' })
      const good = await trial('0')
      const poor = await trial('1')
      // A parent outside the trial, such as one for the whole sweep, does not count.
      const first = await good.run()
      const second = await poor.run('outside')
      await good.folds(first, 0.9, 0.9, 0.6)
      await good.log(first, 0.8)
      await poor.log(second, 0.5)
      await poor.folds(second, 0.4, 0.4, 0.7)
      for (const one of [good, poor]) one.finish()
      await reaches('Succeeded')
      expect((await get('job')).progress).toMatchObject({ result: good.id, value: 0.8 })
      expect(await children()).toMatchObject([
        { value: 0.8, run: { id: first, name: 'cv' } },
        { value: 0.5, run: { id: second } },
      ])
      const { series } = await services.metrics.read(ana, poor.id, { max_points: 2 })
      expect(series.map(({ points }) => points[0]?.[1])).toEqual([0.5])
      expect(await tracking.read('results', poor.id, `${poor.id}-worker-0`)).toEqual({ loss: 0.5 })
    })

    it('never scores a sweep trial by only one of several cross-validation folds', async () => {
      await sweep({ trials: 3 })
      const flat = await trial('0')
      const single = await trial('1')
      const several = await trial('2')
      const mean = await flat.run()
      await flat.folds(undefined, 1, 3)
      await flat.log(mean, 2)
      await single.folds(await single.run(), 4)
      await several.folds(await several.run(), 9, 1)
      for (const one of [flat, single, several]) one.finish()
      await reaches('Succeeded')
      expect((await children()).map(({ value }) => value)).toEqual([2, 4, undefined])
    })

    it('ignores the metrics of cross-validation folds for early stopping', async () => {
      await sweep({ trials: 1 })
      const { id, run, folds, log } = await trial('0')
      const parent = await run()
      await folds(parent, 9)
      expect((await tracking.read('objective', id, 'loss', [1]))?.at).toEqual([])
      await log(parent, 2)
      expect((await tracking.read('objective', id, 'loss', [1]))?.at).toEqual([2])
    })
  })

  it('fails a sweep if no trial logs the objective metric', async () => {
    await sweep({ trials: 100, parallel: 1 })
    for (let trial = 0; trial < 10; trial++) await complete(String(trial))
    await reaches('Failed')
    expect((await get('job')).reason?.message).toContain('No trial logged a finite value for loss')
  })

  it('stops the trials of a sweep at its GPU-hour limit', async () => {
    world.report('node-1', { gpuIds: ['GPU-1', 'GPU-2'] })
    await sweep({ parallel: 1, max_gpu_hours: 1.5 }, { resources: 'gpu=1' })
    // In this cluster, a finished trial has taken one hour, and a running one started long ago.
    await complete('0')
    await start('1')
    await eventually(async () => (await get('job.1')).stop_requested).toBe(true)
  })

  describe('resuming', () => {
    const retry = (document?: Record<string, unknown>) => services.flows.retry(ana, 'job', document)
    async function stop(...running: string[]) {
      await services.experiments.stop(ana, 'job')
      for (const id of running) world.finish(`${id}-worker-0`, { state: 'Stopped' })
      await reaches('Stopped')
    }

    it('repeats only the running and pending trials of a stopped sweep, and then starts the rest', async () => {
      await sweep({ algorithm: 'grid', parameters: { x: 'int:1:4' }, parallel: 2 })
      const finished = await complete('0', { loss: 1 })
      const interrupted = await start('1')
      await eventually(async () => (await children()).length).toBe(3)
      await stop(interrupted)
      archiveAll()
      await retry()
      for (const name of ['1', '2', '3']) await complete(name, { loss: 5 })
      await reaches('Succeeded')
      expect(await children()).toMatchObject([
        { id: finished, earlier: [] },
        { parameters: { x: 2 }, earlier: [interrupted] },
        { parameters: { x: 3 }, earlier: [expect.any(String)] },
        { parameters: { x: 4 }, earlier: [] },
      ])
      expect((await get('job')).progress).toMatchObject({ result: finished, counts: { Succeeded: 4 } })
    })

    it('stops trials of a resumed sweep early by the values of finished trials, not of interrupted ones', async () => {
      const log = (id: string, value: number) =>
        services.metrics.log(ana, id, { points: [{ key: 'loss', value, step: 1 }] })
      async function prune(name: string, loss: number) {
        const id = await start(name)
        await log(id, loss)
        await eventually(async () => (await get(id)).stop_requested).toBe(true)
        world.finish(`${id}-worker-0`, { state: 'Stopped' })
      }
      await sweep({ trials: 4, parallel: 1, early_stopping: true })
      await complete('0', { loss: 5 })
      await prune('1', 9)
      const interrupted = await start('2')
      await log(interrupted, 1)
      await eventually(() => world.log.state.workloads.get(interrupted)?.child?.rungs).toEqual([1])
      await stop(interrupted)
      expect((await get('job')).progress).toMatchObject({ counts: { Stopped: 2 }, interrupted: 1 })
      await retry()
      const repeated = await start('2')
      await log(repeated, 4)
      await eventually(() => world.log.state.workloads.get(repeated)?.child?.rungs).toEqual([4])
      world.finish(`${repeated}-worker-0`)
      await prune('3', 4.5)
      await reaches('Succeeded')
      expect((await children()).map(({ pruned, earlier }) => [!!pruned, earlier?.length])).toEqual([
        [false, 0],
        [true, 0],
        [false, 1],
        [true, 0],
      ])
    })

    it('resumes a failed sweep with a corrected command, but not with another search space', async () => {
      await sweep({ trials: 1 })
      await complete('0')
      await reaches('Failed')
      const [before] = await children()
      const corrected = (x: string) => ({
        name: 'job',
        command: 'fixed {{x}}',
        sweep: { parameters: { x }, minimize: 'loss', trials: 1 },
      })
      expect(await errorOf(retry(corrected('int:1:9')))).toContain('cannot change its parameters')
      await retry(corrected('int:1:3'))
      const id = await complete('0', { loss: 1 })
      await reaches('Succeeded')
      expect(JSON.stringify((await get(id)).spec)).toContain(`fixed ${String(before?.parameters?.['x'])}`)
    })

    describe('inside a pipeline', () => {
      const pipeline = (fields = {}, command = 'train {{x}}', input = 'prepare:/prepared') => {
        const sweep = { algorithm: 'grid', parameters: { x: 'int:1:2' }, minimize: 'loss', ...fields }
        const tune = step('tune', { command, sweep, inputs: [input] })
        return {
          name: 'job',
          steps: [step('split'), { name: 'a', needs: ['split'], steps: [step('prepare'), tune] }],
        }
      }
      let finished: string
      beforeEach(async () => {
        await submit(pipeline())
        for (const name of ['split', 'a.prepare']) await complete(name, { files: { data: '1' } })
        finished = await complete('a.tune.0', { loss: 1 })
        await stop(await start('a.tune.1'))
        archiveAll()
      })

      it('repeats only the interrupted trial, with the corrected command', async () => {
        await retry(pipeline({}, 'fixed {{x}}'))
        const repeated = await complete('a.tune.1', { loss: 5 })
        await reaches('Succeeded')
        expect(JSON.stringify((await get(repeated)).spec)).toContain('fixed 2')
        expect((await get('job.a.tune')).progress?.result).toBe(finished)
        expect(await children()).toMatchObject([{}, { earlier: [] }])
      })

      it.each([
        ['parameters', pipeline({ parameters: { x: 'int:3:4' } })],
        ['inputs', pipeline({}, undefined, 'prepare:/other')],
      ])('starts a new sweep for other %s, and says so', async (field, corrected) => {
        await retry(corrected)
        const { parent } = await get(finished)
        expect((await get(await start('a.tune.0'))).parent).not.toBe(parent)
        const { items } = await services.flows.children(ana, 'job.a', 'strong')
        expect(items[1]?.reason?.message).toBe(
          `Restarted from the beginning, because its ${field} changed. The earlier results are in ${parent}.`,
        )
      })

      it('retains the finished trials after a correction that is refused', async () => {
        await retry(pipeline({ trials: 1 }))
        await reaches('Failed')
        expect((await get('job')).reason?.message).toContain('expected at least 2')
        await retry(pipeline())
        await complete('a.tune.1', { loss: 5 })
        await reaches('Succeeded')
      })
    })

    it('counts the GPU-hours of interrupted trials when a sweep is resumed', async () => {
      world.report('node-1', { gpuIds: ['GPU-1', 'GPU-2'] })
      await sweep({ parallel: 1, max_gpu_hours: 1.5 }, { resources: 'gpu=1' })
      const first = await start('0')
      await eventually(async () => (await get(first)).stop_requested).toBe(true)
      await stop(first)
      await retry()
      const second = await start('0')
      await eventually(async () => (await get(second)).stop_requested).toBe(true)
      world.finish(`${second}-worker-0`, { state: 'Stopped' })
      await reaches('Stopped')
      expect(await errorOf(retry())).toContain('has used its 1.5 GPU-hours')
    })
  })

  it('rejects unused and unknown sweep parameters', async () => {
    expect(await errorOf(sweep({}, { command: 'train' }))).toContain('/sweep/parameters/x is not used')
    expect(await errorOf(sweep({}, { command: ['train', '{{y}}'] }))).toContain(
      '/command/1 unknown parameter {{y}}',
    )
  })
})

it("a pipeline's steps inherit the choices for its project, and an SQL step installs nothing", async () => {
  const code = { upload: world.uploadTree({ 'requirements.txt': 'six', 'gpu.txt': 'torch' }) }
  const steps = [
    step('more', { kernel: { with: ['b'] } }),
    step('other', { environment: { image: 'python:3.13' } }),
    step('none', { kernel: { file: false } }),
    { name: 'query', type: 'sql', query: 'select 1' },
  ]
  const kernel = { file: 'gpu.txt', with: ['a'] }
  await submit({ environment: { image: 'python:3.12' }, code, kernel, steps }, admin)
  const specs = () =>
    steps.flatMap(
      ({ name }) =>
        world.log.state.workloads.find((row) => !row.build && row.name === `job.${name}`)?.spec ?? [],
    )
  await eventually(() =>
    specs().map((spec) => [spec.kernel?.with, spec.roles['worker']?.kernels?.[0]?.files]),
  ).toEqual([
    [['b', 'a'], ['gpu.txt']],
    [['a'], ['gpu.txt']],
    [undefined, undefined],
    [undefined, undefined],
  ])
})
