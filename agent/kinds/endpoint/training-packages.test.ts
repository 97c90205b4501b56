import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import { admin, World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { resolveModel } from '../../state/resources/models.ts'
import { buildsOf } from '../../state/core/references.ts'
import { buildController } from '../environment/controller.ts'
import { addVersion, contentOfUpload } from '../model/register.ts'
import { templateOf } from './template.ts'

let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(1)
  world.report('node-1', { runtimes: ['docker'], default_image: null })
  world.addUser('ana')
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

/** Registers a model of the admin that comes from an experiment of `trainer`. Returns the ID of its kernel's build. */
async function train(
  trainer: Actor,
  { isBuilt = true, lock = '', file = 'model.onnx' } = {},
): Promise<string> {
  const input = {
    name: 'fit',
    command: 'true',
    environment: { image: 'python:3.11' },
    kernel: { pip: ['six'] },
  }
  const { id: experiment, spec } = await services.experiments.create(trainer, input, { dryRun: false })
  const [build = ''] = buildsOf(spec)
  if (isBuilt) {
    world.run(build)
    world.finish(`${build}-build-0`, { artifacts: world.keep({ 'kernel.lock.yml': lock }) })
    for (const command of buildController().reconcile(world.log.state, build, world.now).commands ?? [])
      world.log.propose(command, { kind: 'system' })
  }
  const { tree } = await contentOfUpload(world.deps(), admin, world.uploadTree({ [file]: 'x' }))
  const source = { kind: 'run', run: null, name: 'fit', logged_model: null, path: null, experiment } as const
  await addVersion(world.deps(), admin, 'm', { tree, source })
  return build
}

async function serve(source: Deployment = {}) {
  const model = resolveModel(world.log.state, 'admin/m')
  const { spec } = await templateOf(world.deps(), admin, {
    id: 'admin/m',
    owner: 'admin',
    team: null,
    source,
    model,
  })
  return { image: spec.roles['server']?.image, builds: buildsOf(spec) }
}

const refused = { errors: [{ pointer: '/environment' }] }

test('serves a model with the image and the kernel that trained it, unless the deployment has its own', async () => {
  const build = await train(admin)
  expect(await serve()).toEqual({ image: 'python:3.11', builds: [build] })
  expect(await serve({ environment: { image: 'own:1' } })).toEqual({ image: 'own:1', builds: [] })
  expect((await serve({ kernel: { with: ['onnxruntime'] } })).builds).not.toContain(build)
})

test.each([
  ['pip:\n    - "mlflow==3.1.0"', 'python:3.11'],
  ['dependencies:\n  - mlflow=3.1.0=ha770c72_0', 'python:3.11'],
  ['pip:\n    - "mlflow-skinny==3.1.0"\n    - "pytest-mlflow==1.0"', expect.stringContaining('mlflow')],
])(
  'serves an MLflow model with the kernel that trained it only if that has the server: %j',
  async (lock, image) => {
    await train(admin, { lock, file: 'MLmodel' })
    expect((await serve()).image).toEqual(image)
    expect(await serve({ environment: { image: 'own:1' } })).toEqual({ image: 'own:1', builds: [] })
  },
)

test("does not serve a model with the packages of another user's experiment", async () => {
  await train({ kind: 'user', name: 'ana', role: 'member' })
  await expect(serve()).rejects.toMatchObject(refused)
})

test('asks for packages if the kernel that trained the model is not available', async () => {
  await train(admin, { isBuilt: false })
  await expect(serve()).rejects.toMatchObject(refused)
})
