import { afterEach, beforeEach, expect, test } from 'vitest'
import { type CudaCode, ExperimentPatch, type Gpu } from '../../../contract/index.ts'
import { admin, World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { buildController } from '../../kinds/environment/controller.ts'
import { buildsOf } from '../core/references.ts'
import { workloadOf } from '../workloads/queries.ts'
import { usableGpu } from './constraints.ts'

const sm = (...capabilities: number[]) => capabilities.map((one) => `sm_${one}`)
const cuda13 = { program: 'torch 2.12.0', cuda: '13.0', architectures: sm(75, 80, 86, 90, 100, 120) }
const cuda121 = { program: 'torch 2.2.1', cuda: '12.1', architectures: sm(50, 60, 70, 75, 80, 86, 90) }
const pascal = { model: 'GTX 1080 Ti', compute_capability: '6.1' }
const ampere = { model: 'RTX 3090', compute_capability: '8.6' }
const blackwell = { model: 'RTX 5090', compute_capability: '12.0' }
const driver550 = { driver: '550.90.07', cuda: '12.4' }
const driver570 = { driver: '570.133.07', cuda: '12.8' }
const driver580 = { driver: '580.95.05', cuda: '13.0' }

let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(2)
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

function install(...nodes: Partial<Gpu>[][]): void {
  for (const [at, all] of nodes.entries()) {
    const gpus = all.map(
      (gpu, index) =>
        ({
          uuid: `GPU-${at + 1}-${index}`,
          index,
          vendor: 'nvidia',
          model: 'GPU',
          memory: null,
          ...gpu,
        }) as const,
    )
    world.report(`node-${at + 1}`, { gpuIds: gpus.map(({ uuid }) => uuid), gpus })
  }
}

/** Submits a job whose build installs `gpu_code`, and returns the job and the GPUs that it may get. */
async function submit(gpu_code: CudaCode, fields: object = {}) {
  const job = { name: 'x', command: 'true', environment: { image: 'python:3.12' }, resources: 'gpu=1' }
  const input = { ...job, kernel: { pip: [gpu_code.program.replace(' ', '==')] }, ...fields }
  const { id, spec } = await services.experiments.create(admin, input, { dryRun: false })
  const [build = ''] = buildsOf(spec)
  if (world.log.state.workloads.get(id)?.awaits) {
    world.run(build)
    world.finish(`${build}-build-0`, { artifacts: { ...world.keep({ 'kernel.lock.yml': '' }), gpu_code } })
    for (const command of buildController().reconcile(world.log.state, build, 0).commands ?? [])
      world.log.propose(command, { kind: 'system' })
  }
  const { constraints = [] } = workloadOf(world.log.state, id) ?? {}
  const gpus = [...world.log.state.nodes.values()].flatMap(({ inventory }) => inventory?.gpus ?? [])
  const usable = gpus.filter((gpu) => usableGpu(gpu, undefined, constraints)).map(({ uuid }) => uuid)
  const { state, reason } = await services.experiments.get(admin, id, { consistency: 'strong' })
  return { id, state, reason: reason?.message, usable: usable.sort() }
}

test('gives a job only the GPUs that can run its PyTorch, also within a node and from an earlier build', async () => {
  install(
    [{ ...ampere, ...driver550 }],
    [
      { ...pascal, ...driver580 },
      { ...ampere, ...driver580 },
    ],
  )
  for (const _ of ['new build', 'earlier build'])
    expect(await submit(cuda13)).toMatchObject({
      state: expect.not.stringMatching('Failed'),
      usable: ['GPU-2-1'],
    })
})

test('fails a job that no GPU can run, and names a pin and a driver', async () => {
  install([{ ...ampere, ...driver550 }], [])
  for (const _ of ['new build', 'earlier build'])
    expect(await submit(cuda13)).toMatchObject({
      state: 'Failed',
      reason: expect.stringMatching(
        /needs GPU driver 580 or newer, but the node has 550.90.07.*"torch<2.11".*update the driver/,
      ),
    })
})

test.for([
  ['too old', { ...pascal, ...driver580 }, cuda13, '"torch<2.8"'],
  ['too new', { ...blackwell, ...driver570 }, cuda121, '"torch>=2.8,<2.11"'],
] as const)('names only a pin if the GPU is %s', async ([, gpu, code, pin]) => {
  install([gpu], [])
  const { reason } = await submit(code)
  expect(reason).toContain(`does not support the ${gpu.model}`)
  expect(reason).toContain(pin)
  expect(reason).not.toContain('driver')
})

test('does not send a PyTorch for CUDA to an AMD GPU', async () => {
  install([{ ...ampere, ...driver550 }], [{ vendor: 'amd', model: 'MI210' }])
  expect((await submit(cuda13)).reason).toMatch(/the MI210 needs a build for ROCm.*"torch<2.11"/)
})

test('counts only the GPUs that the job may use, and as many as it needs', async () => {
  install([{ ...ampere, ...driver550 }], [{ ...ampere, ...driver580 }])
  const node = world.log.state.nodes.get('node-1')?.name
  expect((await submit(cuda13, { constraints: [`node = ${node}`] })).reason).toMatch(/^No suitable GPU/)
  expect((await submit(cuda13, { roles: { worker: { replicas: 2 } } })).reason).toMatch(
    /Too few suitable GPUs/,
  )
  expect((await submit(cuda13, { array: '1-2' })).state).not.toBe('Failed')
})

test.for([
  ['that overrides the check', { ...ampere, ...driver550 }, { env: { NVIDIA_DISABLE_REQUIRE: '1' } }],
  ['without GPUs', { ...ampere, ...driver550 }, { resources: 'cpu=1' }],
  ['on a GPU of which nothing is known', {}, {}],
] as const)('does not hold back a job %s', async ([, gpu, fields]) => {
  install([gpu], [])
  expect(await submit(cuda13, fields)).toMatchObject({
    state: expect.not.stringMatching('Failed'),
    usable: ['GPU-1-0'],
  })
})

test('refuses an edit that leaves a pending job no GPU for its PyTorch', async () => {
  install([{ ...pascal, ...driver580 }], [{ ...ampere, ...driver580 }])
  const { id } = await submit(cuda13)
  const patch = ExperimentPatch.parse({ resources: { 'gpu.model': '1080' } })
  await expect(services.experiments.edit(admin, id, patch)).rejects.toThrow(
    'does not support the GTX 1080 Ti',
  )
  expect(world.log.state.workloads.get(id)?.state).toBe('Queued')
})
