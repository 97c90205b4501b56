import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Gpu, QueueInput, QuotaInput } from '../../../contract/index.ts'
import { SessionInput } from '../../../contract/notebooks/session.ts'
import { specToInput } from '../../../contract/workload/spec-to-input.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { templateOf } from '../../kinds/endpoint/template.ts'
import { sessionSpec } from '../../kinds/notebook/session-spec.ts'
import { createQueues } from '../cluster/queues.ts'
import { admin, GiB, World } from '../testing/world.ts'

let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(2)
  services = createServices(world.deps())
  report('node-1', 64, 512, gpusOf('A100', 8, { shared: true }))
})
afterEach(async () => {
  await services.close()
  await world.close()
})

const gpusOf = (model: string, length: number, more: Partial<Gpu> = {}) =>
  Array.from(
    { length },
    (_, index) => ({ uuid: `${model}-${index}`, index, model, memory: 80 * GiB, ...more }) as Gpu,
  )
function report(node: string, cpu: number, gib: number, gpus: Gpu[]): void {
  const gpuIds = gpus.filter((one) => !one.mig_mode).map(({ uuid }) => uuid)
  world.report(node, { gpus, gpuIds, allocatable: { cpu, memory: gib * GiB } })
}
const submit = async (fields: object) =>
  (await services.experiments.create(admin, { name: 'x', command: 'true', ...fields }, { dryRun: true })).spec
/** Returns the CPUs and GiB of a worker. */
async function sizeOf(resources: unknown, fields: object = {}) {
  const { cpu, memory = 0 } = (await submit({ resources, ...fields })).roles['worker']?.resources ?? {}
  return [cpu, memory / GiB]
}
const setQueue = (input: QueueInput) =>
  createQueues(world.deps()).putQueue(admin, 'default', QueueInput.parse(input))
const setQuota = (limits: QuotaInput['limits']) =>
  createQueues(world.deps()).putQuota(admin, 'user:admin', QuotaInput.parse({ limits }))

test.each([
  ['gpu=0', 1, 1],
  ['gpu=1', 7, 57],
  ['gpu=8', 57, 460],
  ['gpu=1, vcore=1', 1, 57],
  ['gpu=1, mem=1Gi', 7, 1],
  ['gpu.share=20Gi', 1.8, 14],
  ['gpu.share=1Gi', 0.1, 1],
])('a task with %s gets %d CPUs and %d GiB of a node with 8 GPUs', async (resources, cpu, gib) => {
  expect(await sizeOf(resources)).toEqual([cpu, gib])
})

test('default resources follow the smallest node that could run the task', async () => {
  report('node-2', 16, 64, gpusOf('RTX', 4))
  expect(await sizeOf('gpu=1')).toEqual([3.6, 14])
  expect(await sizeOf('gpu.model=A100')).toEqual([7, 57])
  expect(await sizeOf('gpu=1, memory=100Gi')).toEqual([7, 100])
  expect(await sizeOf('gpu=1', { nodes: 12 })).toEqual([3.6, 14])
})

test('a MIG instance gets its fraction of the default resources', async () => {
  const slices = gpusOf('slice', 4, { memory: 20 * GiB, mig: { parent: 'H-0', profile: '2g.20gb' } })
  report('node-2', 80, 80, [...gpusOf('H', 1, { mig_mode: true }), ...slices, ...gpusOf('whole', 1)])
  expect(await sizeOf('gpu.mig=2g.20gb')).toEqual([9, 9])
})

test('default resources let a user use all GPUs of their quota', async () => {
  await setQuota({ gpu: 2, cpu: 10, memory: '40Gi' })
  expect(await sizeOf('gpu=1')).toEqual([4, 18])
  await setQuota({ cpu: 0.5 })
  expect(await sizeOf('gpu=1')).toEqual([0.5, 18])
  await expect(sizeOf('gpu=3')).rejects.toMatchObject({ code: 'never_fits' })
})

test('default resources shrink to fit beside the other roles of a job', async () => {
  const roles = { worker: { replicas: 8 }, ps: { resources: 'memory=256Gi' } }
  expect(await sizeOf('gpu=1', { roles })).toEqual([3.5, 28])
})

test("a queue's defaults per GPU apply up to the node's capacity, and also to a rerun", async () => {
  const earlier = await submit({ resources: 'gpu=2' })
  await setQueue({ default_cpu_per_gpu: '2500m', default_memory_per_gpu: '100Gi' })
  expect(await sizeOf(specToInput(earlier).resources)).toEqual([5, 200])
  expect(await sizeOf('gpu=8')).toEqual([20, 512])
  await setQueue({ default_memory_per_gpu: null })
  expect(await sizeOf('gpu=1')).toEqual([2.5, 57])
})

test("endpoints, and sessions without a size, get their GPU's share of the node", async () => {
  const resources = { gpu: 1 }
  const owner = 'admin'
  const cpusOf = async (input: object) =>
    (await sessionSpec(world.deps(), admin, { id: 's', owner }, SessionInput.parse(input))).spec.roles['lab']
      ?.resources.cpu
  expect([await cpusOf({ resources }), await cpusOf({ resources, size: 'M' })]).toEqual([7, 4])
  const source = { command: 'serve', environment: { image: 'a' }, port: 8000, resources }
  const { spec } = await templateOf(world.deps(), admin, {
    id: 'admin/e',
    owner,
    team: null,
    source,
    model: undefined,
  })
  expect(spec.roles['server']?.resources).toMatchObject({ cpu: 7, memory: 57 * GiB })
})
