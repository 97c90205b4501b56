import { execFileSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import { defaultSettings, type Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ModelFormat } from '../../../contract/kinds/model.ts'
import { admin, World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'
import type { EndpointRow } from '../../state/resources/endpoints.ts'
import type { ResolvedModel } from '../../state/resources/models.ts'
import { replicaSpec } from './rules/replica-spec.ts'
import type { Revision, Template } from '../../state/state.ts'
import { templateOf } from './template.ts'

const GiB = 1024 ** 3
const ana: Actor = { kind: 'user', name: 'ana', role: 'member' }
const ben: Actor = { kind: 'user', name: 'ben', role: 'member' }
let world: World
let services: Services

function report(runtimes: ('docker' | 'process')[]) {
  const gpus = [0, 1].map((index) => ({
    uuid: `GPU-${index}`,
    index,
    vendor: 'nvidia' as const,
    model: 'L4',
    memory: 24 * GiB,
  }))
  const allocatable = { cpu: 8, memory: 64 * GiB, gpu: 2, disk: 100 * GiB }
  world.report('node-1', {
    runtimes,
    default_image: null,
    gpus,
    gpuIds: gpus.map(({ uuid }) => uuid),
    allocatable,
  })
}
beforeAll(async () => {
  world = await World.create(1)
  for (const name of ['ana', 'ben']) world.addUser(name)
  services = createServices(world.deps())
  report(['docker'])
})
afterAll(async () => {
  await services.close()
  await world.close()
})

const model = (format: ModelFormat, gib = 1) =>
  ({ id: 'ana/m', version: 1, format, file: 'm.bin', bytes: gib * GiB }) as ResolvedModel
const deploy = (source: Deployment, served?: ResolvedModel, actor: Actor = ana) =>
  templateOf(world.deps(), actor, { id: 'ana/chat', owner: 'ana', team: null, source, model: served })
const roleOf = async (...args: Parameters<typeof deploy>) => (await deploy(...args)).spec.roles['server']
const pointerOf = (pointer: string) => ({ code: 'invalid_spec', errors: [{ pointer }] })
const environment = { image: 'own:1' }

describe('runtime selection', () => {
  test.each([
    ['gguf', 'llama.cpp'],
    ['transformers', 'vllm'],
    ['mlflow', 'mlflow'],
    ['triton', 'triton'],
    ['onnx', 'python'],
  ] as const)('serves %s models with the %s runtime', async (format, runtime) => {
    expect(await deploy({ environment, resources: 'gpu=1' }, model(format))).toMatchObject({ runtime })
  })

  test("serves a model with the user's script or command instead of its format's default server", async () => {
    const code = { upload: world.uploadTree({ 'serve.py': '' }) }
    expect((await deploy({ environment, script: 'serve.py', code }, model('gguf'), admin)).runtime).toBe(
      'python',
    )
    expect((await deploy({ environment, command: 'serve' }, model('gguf'))).runtime).toBe('container')
  })

  test.each<[Deployment, ModelFormat | null, string]>([
    [{}, 'other', '/model'],
    [{ runtime: 'llama.cpp' }, null, '/model'],
    [{ runtime: 'constructor' }, 'gguf', '/runtime'],
    [{ runtime: 'llama.cpp' }, 'transformers', '/runtime'],
    [{ runtime: 'vllm' }, 'transformers', '/resources'],
    [{}, 'onnx', '/environment'],
    [{}, null, '/command'],
    [{ script: 'serve.py' }, null, '/code'],
    [{ code: { upload: 'a'.repeat(64) } }, 'gguf', '/code/upload'],
    [{ resources: { cpu: 'many' } }, 'gguf', '/resources/cpu'],
    [{ queue: 'none' }, 'gguf', '/queue'],
    [{ mounts: ['/etc'] }, 'gguf', '/mounts/0'],
  ])(
    'rejects the endpoint spec %j for model format %s, and names the field %s',
    async (source, format, pointer) => {
      await expect(deploy(source, format ? model(format) : undefined)).rejects.toMatchObject(
        pointerOf(pointer),
      )
    },
  )
})

test.each([
  ['mlflow>=3', /^ml:1$/],
  ['mlflow-skinny', /:v[\d.]+-full$/],
])(
  'with the package %s in the default environment, serves an MLflow model in the image %s',
  async (requirement, image) => {
    await services
      .resources('environment')
      .put(ana, 'ml', { 'docker-image': 'ml:1', kernel: { pip: [requirement] } })
    await services.environmentDefaults.set(ana, 'user', 'ml')
    expect((await roleOf({}, model('mlflow')))?.image).toMatch(image)
  },
)

test("serves a model in the default environment's image if the runtime specifies no image", async () => {
  await services.resources('environment').put(ana, 'torch', { 'docker-image': 'torch:1' })
  await services.environmentDefaults.set(ana, 'user', 'torch')
  expect((await roleOf({}, model('onnx')))?.image).toBe('torch:1')
  expect((await roleOf({}, model('gguf')))?.image).toMatch(/llama.cpp:server-b\d+$/)
  expect((await roleOf({ resources: 'gpu=1' }, model('gguf')))?.image).toMatch(/server-cuda-b\d+$/)
  expect((await roleOf({ environment: 'torch', resources: 'gpu=1' }, model('gguf')))?.image).toBe('torch:1')
  report(['process'])
  onTestFinished(() => report(['docker']))
  expect(await roleOf({}, model('gguf'))).not.toHaveProperty('image')
})

test("builds the transformers preset once for a user's endpoints, unless they have their own packages", async () => {
  const kernelsOf = async (source: Deployment) =>
    (await roleOf({ runtime: 'transformers', ...source }, model('transformers')))?.kernels
  const [preset] = (await kernelsOf({})) ?? []
  expect(preset).toEqual({ name: 'transformers', build: expect.any(String) as string })
  expect(await kernelsOf({ kernel: { with: ['einops'] } })).toMatchObject([preset, { name: 'project' }])
  expect(await kernelsOf({ resources: 'gpu=1' })).toMatchObject([{ name: 'transformers-gpu' }])
  expect(await kernelsOf({ environment })).toBeUndefined()
  report(['process'])
  onTestFinished(() => report(['docker']))
  await services.environmentDefaults.set(ana, 'user', null)
  expect(await kernelsOf({})).toBeUndefined()
})

test('lets an admin edit, add and reset serving runtimes', async () => {
  const { servingRuntimes: runtimes } = services
  expect(await runtimes.put(admin, 'llama.cpp', { image: 'mine:1' })).toMatchObject({ origin: 'edited' })
  expect((await roleOf({ resources: 'gpu=1' }, model('gguf')))?.image).toBe('mine:1')
  await runtimes.put(admin, 'llama.cpp', { formats: [] })
  await runtimes.put(admin, 'other', { image: 'other:1', formats: ['gguf'] })
  expect((await deploy({}, model('gguf'))).runtime).toBe('other')
  await runtimes.delete(admin, 'llama.cpp')
  expect((await roleOf({}, model('gguf')))?.image).toMatch(/^ghcr/)
  await expect(runtimes.delete(admin, 'llama.cpp')).rejects.toThrow('no changes to reset')
  const command = Array.from({ length: 5 }, () => 'x'.repeat(4096))
  await expect(runtimes.put(admin, 'other', { command })).rejects.toThrow('16 KiB')
})

test("deploys with a secret only if both the endpoint's owner and the caller have access", async () => {
  for (const user of [ana, ben])
    await services.resources('secret').put(user, 'key', { value: 'x', encoding: 'text' })
  expect((await deploy({ secrets: ['key'] }, model('gguf'))).spec.secrets).toHaveLength(1)
  for (const name of ['key', 'ben/key'])
    await expect(deploy({ secrets: [name] }, model('gguf'), ben)).rejects.toMatchObject(
      pointerOf('/secrets/0'),
    )
})

test("gives serving replicas a deterministic job spec with their queue's maximum time limit", async () => {
  world.log.propose({ type: 'queue.put', name: 'default', change: { max_runtime_seconds: 600 } }, admin)
  const template = await deploy({}, model('gguf'))
  expect(template.spec.timeout_seconds).toBe(600)
  expect(JSON.stringify(await deploy({}, model('gguf')))).toBe(JSON.stringify(template))
})

describe('memory estimates', () => {
  test("sizes a serving replica's default memory request from its model, split across its GPUs", async () => {
    expect((await roleOf({ resources: 'cpu=2' }, model('gguf', 10)))?.resources.memory).toBe(10.5 * GiB)
    expect((await roleOf({ resources: 'gpu=2' }, model('transformers', 30)))?.gpu).toEqual({
      memory: 17 * GiB,
    })
  })

  test('rejects a model that fits no node or GPU, and reports the sizes', async () => {
    await expect(deploy({}, model('gguf', 100))).rejects.toThrow(
      'Model ana/m@1 is 100 GiB and needs about 101 GiB of memory with runtime llama.cpp, but the largest node (host-1) has 64 GiB.',
    )
    await expect(deploy({ resources: 'gpu=1' }, model('transformers', 30))).rejects.toThrow(
      /32 GiB of GPU memory per GPU .* \(L4 on host-1\) has 24 GiB/,
    )
  })

  test('uses the memory that a user requests for an endpoint unless the model weights need more', async () => {
    const resources = 'mem=4Gi, gpu.memory=20Gi'
    expect(await roleOf({ resources }, model('gguf', 30))).toMatchObject({
      resources: { memory: 4 * GiB },
      gpu: { memory: 20 * GiB },
    })
    await expect(deploy({ resources }, model('transformers', 30))).rejects.toThrow('only 20 GiB is requested')
  })
})

describe('the spec of a replica', () => {
  function replicaOf(template: Template, file: string) {
    const endpoint = { id: 'ana/chat', spec: defaultSettings } as EndpointRow
    const spec = replicaSpec(endpoint, { template, model: { id: 'ana/m', version: 2, file } } as Revision)
    return { models: spec.models, ...spec.roles['server'] }
  }

  test('passes the model, endpoint names and CPU limit to a serving replica', async () => {
    const replica = replicaOf(await deploy({ resources: 'cpu=2.5', args: ['-v'] }, model('gguf')), 'v 2.gguf')
    expect(replica.models).toEqual([{ model: 'ana/m@2', target: '/model' }])
    expect(replica.command?.join('|')).toMatch(
      /\|\/model\/v 2.gguf\|--alias\|chat,ana\/chat\|.*\{port\}\|-v$/,
    )
    expect(replica.env).toMatchObject({ LLAMA_ARG_THREADS: '2', LLAMA_ARG_ENDPOINT_SLOTS: '0' })
  })

  test('limits the size of a serving command after its placeholders are expanded', async () => {
    const template = await deploy({ environment, command: ['serve', '{model}'.repeat(1000)] }, model('other'))
    expect(() => replicaOf(template, 'a'.repeat(200))).toThrow('expand to more than')
  })

  test("prevents shell injection through a model's file name in a serving command", async () => {
    const file = `a b'"; echo $(id) $& {name}`
    const template = await deploy(
      { environment, command: 'printf "%s|" {model} ${name}', args: ['c d'] },
      model('other'),
    )
    const { command: [shell = '', ...args] = [], env } = replicaOf(template, file)
    expect(String(execFileSync(shell, args, { env }))).toBe(`/model/${file}|c d|`)
  })
})
