import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Actor, limits, formatConstraint } from '../../../contract/index.ts'
import { kinds } from '../../../contract/kinds/index.ts'
import { specToInput } from '../../../contract/workload/spec-to-input.ts'
import { admin, World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { allBuilds } from '../../state/images/kernels.ts'
import { buildsOf } from '../../state/core/references.ts'
import { withEnvironments } from './service.ts'
import { buildController } from './controller.ts'

const ana: Actor = { kind: 'user', name: 'ana', role: 'member' }
const ben: Actor = { kind: 'user', name: 'ben', role: 'member' }
let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(2)
  for (const name of ['ana', 'ben']) world.addUser(name)
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

const image = 'python:3.12'
const kernel = { pip: ['six'] }
const row = (id = '') => world.log.state.workloads.get(id)
async function submit(actor: Actor, fields: object = { kernel }) {
  const input = { name: 'x', command: 'true', environment: { image }, ...fields }
  const { id, spec } = await services.experiments.create(actor, input, { dryRun: false })
  return { id, spec, builds: buildsOf(spec), build: buildsOf(spec).at(-1) ?? '' }
}
function reconcile(build: string, days = 0): void {
  const now = Date.parse(row(build)?.created_at ?? '') + days * 86_400_000
  for (const command of buildController().reconcile(world.log.state, build, now).commands ?? [])
    world.log.propose(command, { kind: 'system' })
}
function succeed(build: string): void {
  world.run(build)
  world.finish(`${build}-build-0`, { artifacts: world.keep({ 'kernel.lock.yml': '' }) })
  reconcile(build)
}
async function shareEnvironment(fields: object = {}): Promise<void> {
  const environments = services.resources('environment')
  await environments.put(ana, 'lab', {
    'docker-image': image,
    kernel: { dependencies: ['numpy'] },
    ...fields,
  })
  await environments.share(ana, 'lab', {
    visibility: 'private',
    shares: [{ with: 'user:ben', level: 'write' }],
  })
}

test('builds a Python environment once for two jobs, and starts them after the build succeeds', async () => {
  const [first, second] = await Promise.all([submit(ana), submit(ana)])
  expect(second.builds).toEqual([first.build])
  expect(() => world.run(first.id)).toThrow('is not pending')
  succeed(first.build)
  world.run(first.id)
  expect(row((await submit(ana)).id)?.awaits).toBeUndefined()
})

test('names the package build of a job after the job', async () => {
  await shareEnvironment()
  const { builds, build } = await submit(ben, { name: 'unet', environment: 'ana/lab', kernel })
  // Ana can read the environment's build, and must not learn the name of Ben's job.
  expect(builds.map((id) => row(id)?.name)).toEqual(['lab', 'unet'])
  expect(row(build)?.spec.roles['build']?.command.at(-1)).toBe('project')
  expect((await submit(ben, { name: 'vit', environment: 'ana/lab', kernel })).builds).toEqual(builds)
})

test('does not reuse a built Python environment for another user, image or CPU architecture', async () => {
  world.report('node-2', { arch: 'arm64' })
  await submit(ana)
  await submit(ben)
  await submit(ana, { kernel, environment: { image: 'python:3.13' } })
  const { spec, build } = await submit(ana, { kernel, constraints: ['arch = arm64'] })
  expect(allBuilds(world.log.state)).toHaveLength(4)
  expect(spec.roles['worker']?.image_arch).toEqual(['arm64'])
  expect(row(build)?.spec.constraints).toEqual(spec.constraints)
})

test('fails jobs whose environment build is stopped, and rebuilds on the next submission', async () => {
  await shareEnvironment()
  const { id, builds } = await submit(ben, { environment: 'ana/lab', kernel })
  await services.experiments.stop(ana, builds[0] ?? '')
  for (const build of builds) reconcile(build)
  expect(row(id)).toMatchObject({ state: 'Failed', reason: { code: 'kernel_failed' } })
  expect(builds).not.toContain((await submit(ben, { environment: 'ana/lab' })).build)
})

test("shares an environment's build read-only with users who have access to the environment", async () => {
  await shareEnvironment()
  const { build, spec } = await submit(ben, { environment: 'ana/lab' })
  expect((await submit(ana, { environment: 'lab' })).build).toBe(build)
  expect((await submit(ben, specToInput(spec))).build).toBe(build)
  await expect(services.experiments.stop(ben, build)).rejects.toMatchObject({ code: 'forbidden' })
  await services.resources('environment').share(ana, 'lab', { visibility: 'private', shares: [] })
  expect((await services.builds.list(ben, 'strong')).items).toEqual([])
})

test('gives an environment build only package index secrets, and none if others can edit it', async () => {
  await shareEnvironment()
  for (const name of ['index-credentials', 'other'])
    await services.resources('secret').put(ana, name, kinds.secret.input.parse(kinds.secret.examples[0]))
  const { builds } = await submit(ana, { environment: 'lab', kernel, secrets: ['other'] })
  expect(builds.map((id) => row(id)?.spec.secrets)).toEqual([
    undefined,
    [{ name: 'ana/index-credentials', file: 'netrc' }],
  ])
})

test('deletes a built Python environment after 30 days without use, unless a job needs it', async () => {
  const { id, build } = await submit(ana)
  succeed(build)
  reconcile(build, 31)
  await expect(services.experiments.delete(ana, build)).rejects.toThrow('is in use')
  await services.experiments.stop(ana, id)
  reconcile(build, 29)
  expect(row(build)).toBeDefined()
  reconcile(build, 31)
  expect(row(build)).toBeUndefined()
})

test('limits the number of built Python environments per user', async () => {
  for (let at = 0; at < limits.kernelsPerUser; at++) await submit(ana, { kernel: { pip: [`p${at}`] } })
  await expect(submit(ana)).rejects.toMatchObject({ code: 'limit_exceeded' })
})

test("applies an environment's CUDA and driver requirements only to tasks with GPUs", async () => {
  await shareEnvironment({ driver: '550', kernel: { dependencies: ['cuda-version=12.4'] } })
  const { spec } = await submit(ana, { environment: 'lab' })
  expect(spec.constraints).toBeUndefined()
  const worker = {
    replicas: 1,
    environment: 'lab',
    resources: { cpu: 1, memory: 1, gpu: 1, disk: 0 },
    command: [],
    env: {},
  }
  const { constraints = [] } = await withEnvironments(world.deps(), ana, { ...spec, roles: { worker } })
  expect(constraints.map(formatConstraint)).toEqual(['gpu.cuda >= 12', 'gpu.driver >= 550'])
})

test('members can use only approved images', async () => {
  await services.builds.setSettings(admin, { approved_images: ['python:*', 'lab/base:1'] })
  for (const image of ['python:3.12', 'docker.io/lab/base:1']) await submit(ana, { environment: { image } })
  for (const image of ['lab/base:2', 'python:5000/other'])
    await expect(submit(ana, { environment: { image } })).rejects.toThrow('is not approved')
  await submit(admin, { environment: { image: 'lab/base:2' } })
})
