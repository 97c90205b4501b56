import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Actor, actorName } from '../../../contract/index.ts'
import { admin, World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { buildsOf } from '../../state/core/references.ts'

let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(1)
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

async function buildOf(
  files: Record<string, string>,
  fields: object = {},
  actor: Actor = admin,
): Promise<string> {
  const code = { upload: world.uploadTree(files, actorName(admin)) }
  const input = {
    name: 'x',
    command: 'python train.py',
    environment: { image: 'python:3.12' },
    code,
    ...fields,
  }
  const [build] = buildsOf((await services.experiments.create(actor, input, { dryRun: false })).spec)
  if (!build) throw new Error('No build was started.')
  return build
}
async function built(...args: Parameters<typeof buildOf>): Promise<string> {
  const id = await buildOf(...args)
  world.run(id)
  world.finish(`${id}-build-0`, { artifacts: world.keep({ 'kernel.lock.yml': id }) })
  return id
}
const baseOf = (id: string) => world.log.state.workloads.get(id)?.build?.base

const project = {
  'requirements.txt': '-r lists/base\n./vendor/copied\n-e vendor/linked\n./alias/tool\n',
  'lists/base': 'six',
  'setup.py': 'import flags\nfrom tools import cuda\nopen("README.md"), open(join(here, "packages.txt"))',
  alias: '-> libraries',
  'libraries/tool/setup.py': '',
  'libraries/tool/shared.py': '-> ../../shared.py',
  'vendor/copied/setup.py': '',
  'vendor/linked/setup.py': '',
  'paper/__init__.py': '',
}

test.each(['train.py', 'paper/__init__.py', 'README.md', 'data/labels.txt', 'vendor/linked/a.py'])(
  "reuses a project's kernel after an edit of %s",
  async (file) => expect(await buildOf({ ...project, [file]: 'x' })).toBe(await buildOf(project)),
)

test.each([
  'lists/base',
  'packages.txt',
  'paper/op.cu',
  'other/__init__.py',
  'vendor/copied/a.py',
  'vendor/linked/setup.py',
  'flags.py',
  'tools/cuda.py',
  'libraries/tool/a.py',
  'shared.py',
])("builds a project's kernel again after an edit of %s", async (file) =>
  expect(await buildOf({ ...project, [file]: 'x' })).not.toBe(await buildOf(project)),
)

test('builds the kernel of a PEP 723 script again only if its header changes', async () => {
  const script = (name: string, body: string) => ({
    'train.py': `# /// script\n# dependencies = ["${name}"]\n# ///\n${body}`,
  })
  const first = await buildOf(script('six', 'a'))
  expect(await buildOf(script('six', 'b'))).toBe(first)
  expect(await buildOf(script('idna', 'a'))).not.toBe(first)
})

test("passes a run's compiler variables to its kernel build, and no others", async () => {
  const build = await buildOf(project, { env: { CMAKE_ARGS: '-DA=1', SEED: '1' } })
  expect(world.log.state.workloads.get(build)?.spec.roles['build']?.env).toHaveProperty('CMAKE_ARGS')
  expect(await buildOf(project, { env: { CMAKE_ARGS: '-DA=1', SEED: '2' } })).toBe(build)
})

test('starts a kernel build from the earlier build with the most similar requirements', async () => {
  const torch = await built({ 'requirements.txt': 'torch\nnumpy' })
  await built({ 'requirements.txt': 'jax\nnumpy' })
  expect(baseOf(await buildOf({ 'requirements.txt': 'torch\nnumpy\neinops' }))).toBe(torch)
})

test('reuses no packages that were installed from another index or in another image', async () => {
  await built({ 'requirements.txt': 'six' })
  expect(baseOf(await buildOf({ 'requirements.txt': '-i https://index.lab/simple\nsix' }))).toBeUndefined()
  expect(
    baseOf(await buildOf({ 'requirements.txt': 'six' }, { environment: { image: 'lab/other' } })),
  ).toBeUndefined()
})

test("reuses no packages from the kernel build of another user's code", async () => {
  world.addUser('ana')
  const ana: Actor = { kind: 'user', name: 'ana', role: 'admin' }
  await built({ 'setup.py': 'pass' }, {}, ana)
  expect(baseOf(await buildOf({}, { code: undefined, kernel: { pip: ['six'] } }, ana))).toBeUndefined()
})

test("does not replace a run's PIP_INDEX_URL with the cluster's mirror", async () => {
  const settings = { pip_index: 'https://mirror.lab/simple' }
  await world.deps().cluster.propose({ type: 'environment.settings', settings }, admin)
  const mirrorOf = (id: string) => world.log.state.workloads.get(id)?.spec.roles['build']?.env['KERNEL_INDEX']
  const env = { PIP_INDEX_URL: 'https://private.lab/simple' }
  expect(mirrorOf(await buildOf(project))).toBe(settings.pip_index)
  expect(mirrorOf(await buildOf(project, { env }))).toBeUndefined()
})
