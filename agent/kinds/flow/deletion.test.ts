import { afterEach, beforeEach, expect, it } from 'vitest'
import { DeletionRequest, type DeletionTarget } from '../../../contract/data/deletion.ts'
import { datasetKind } from '../../../contract/kinds/dataset.ts'
import { World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { ControllerRunner } from '../../controllers/runner.ts'
import { system } from '../../state/commands.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const dataset = { kind: 'dataset', ref: 'data' } as const
let world: World
let services: Services
let runner: ControllerRunner

beforeEach(async () => {
  world = await World.create(2)
  world.addUser('ana')
  services = createServices(world.deps())
  const log = { warn: () => undefined }
  runner = new ControllerRunner({ cluster: world.cluster, controllers: [services.flowController], log })
  const files = world.keep({ 'model.pt': 'weights' })
  for (const id of ['exp-1', 'exp-2']) {
    world.submit(id, { name: 'exp-train', owner: 'ana' })
    world.run(id)
    world.finish(`${id}-worker-0`, { artifacts: files })
  }
  const upload = world.uploadTree({ 'a.csv': '1' }, 'user:ana')
  await services.resources('dataset').put(ana, 'data', datasetKind.input.parse({ upload }))
  const tree = { ...files, stored: 3, as_of: '2026-03-01T00:00:00.000Z' }
  const content = { tree, digest: 'one', format: 'other', file: null, source: { kind: 'upload' } } as const
  world.log.propose({ type: 'model.register', id: 'ana/net', content, fields: {} }, ana)
})
afterEach(async () => {
  await runner.stop()
  await services.close()
  await world.close()
})

const submit = (document: object) =>
  services.experiments.create(ana, { name: 'job', ...document }, { dryRun: false })
const force = (target: DeletionTarget) =>
  services.deletions.create(ana, DeletionRequest.parse({ targets: [target], force: true }))
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 10_000, interval: 10 })
const job = () => services.experiments.get(ana, 'job', { consistency: 'strong' })
const child = (name: string) => world.log.state.workloads.find((row) => row.name === `job.${name}`)
const step = (name: string, more = {}) => ({ name, command: 'true', ...more })
const failedFor = ({ ref }: DeletionTarget) => ({
  state: 'Failed',
  reason: {
    code: 'dependency_deleted',
    message: expect.stringContaining(`${ref}, which ana has deleted`) as unknown,
  },
})

async function submitted(name: string): Promise<string> {
  await eventually(() => child(name)).toBeDefined()
  return child(name)?.id ?? ''
}

async function complete(name: string): Promise<void> {
  const id = await submitted(name)
  world.run(id)
  world.finish(`${id}-worker-0`)
}

const cases: [DeletionTarget, object][] = [
  [{ kind: 'experiment', ref: 'exp-2' }, { inputs: ['exp-train:/in'] }],
  [{ kind: 'outputs', ref: 'exp-2', paths: ['model.pt'] }, { inputs: ['exp-train/model.pt:/in'] }],
  [dataset, { datasets: ['data:/data'] }],
  [{ kind: 'model', ref: 'net' }, { models: ['net:/model'] }],
]

it.each(cases)(
  'fails a pipeline after its active step, if a later step needs the deleted %o',
  async (target, use) => {
    await submit({ steps: [step('a'), step('b', { needs: ['a'], ...use })] })
    await submitted('a')
    await force(target)
    await complete('a')
    await eventually(job).toMatchObject(failedFor(target))
    expect([child('a')?.state, child('b')]).toEqual(['Succeeded', undefined])
  },
)

it.each(cases)(
  'fails a sweep that needs the deleted %o, and continues after a restore',
  async (target, use) => {
    const sweep = { algorithm: 'grid', parallel: 1, parameters: { x: [1, 2, 3] } }
    await submit({ command: 'echo {{x}}', sweep, ...use })
    await complete('0')
    await submitted('1')
    const { trash } = await force(target)
    await eventually(job).toMatchObject(failedFor(target))
    expect(child('2')).toBeUndefined()
    await services.trash.restore(ana, trash[0] ?? '', {})
    await services.flows.retry(ana, 'job', undefined)
    await eventually(() => world.log.state.workloads.find(({ state }) => state === 'Accepted')?.name).toBe(
      'job.1',
    )
  },
)

it('stops the sampler of a sweep that cannot continue', async () => {
  const sweep = {
    algorithm: 'tpe',
    minimize: 'loss',
    parameters: { x: [1, 2] },
  }
  const { id } = await submit({ command: 'echo {{x}}', sweep, datasets: ['data:/data'] })
  await submitted('sampler')
  await force(dataset)
  world.log.propose({ type: 'flow.suggest', id, suggestion: { number: 0, parameters: { x: 1 } } }, system)
  await eventually(job).toMatchObject(failedFor(dataset))
})

it('lets a pipeline finish if only its earlier steps needed the deleted dataset', async () => {
  await submit({
    steps: [
      step('a', { datasets: ['data:/data'] }),
      step('b', { needs: ['a'] }),
      step('c', { needs: ['b'] }),
    ],
  })
  await complete('a')
  expect((await force(dataset)).dependants).toEqual([])
  for (const name of ['b', 'c']) await complete(name)
  await eventually(job).toMatchObject({ state: 'Succeeded' })
})
