import { afterEach, beforeEach, expect, test } from 'vitest'
import { parseDocument } from 'yaml'
import { merge } from '../../../contract/flows/document.ts'
import { yamlContent } from '../../../contract/grammar/yaml-spelling.ts'
import { actorName } from '../../../contract/index.ts'
import { gitRecordPath } from '../../../contract/workload/git-record.ts'
import { skippedRecordPath } from '../../../contract/workload/skipped-paths.ts'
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

const requirements = { 'requirements.txt': 'six' }
async function submit(
  kernel: unknown,
  files: Record<string, string> = requirements,
  command = 'python a.py',
) {
  const code = { upload: world.uploadTree({ 'a.py': '', ...files }, actorName(admin)) }
  const input = { name: 'x', command, code, kernel, environment: { image: 'python:3.12' } }
  const { spec } = await services.experiments.create(admin, input, { dryRun: false })
  const [build = ''] = buildsOf(spec)
  return { spec, build, env: world.log.state.workloads.get(build)?.spec.roles['build']?.env }
}
const both = { KERNEL_PYTHON: '3.10', KERNEL_AS_OF: '2023-11-01T23:59:59Z' }
const lock = { 'kernel.lock.yml': 'name: project\npython: 3.10\nasOf: 2023-11-01T23:59:59Z\npip: [six]' }
const conda = { 'environment.yml': 'dependencies: [python=3.8.5=h1_0, python-dateutil]' }

test.each<[string, Record<string, string>, object]>([
  ['{python: 3.10, asOf: 2023-11-01}', { ...requirements, '.python-version': '3.12' }, both],
  ['{python: 3.10}', {}, { KERNEL_PYTHON: '3.10' }],
  ['{python: 3.10, file: false}', requirements, { KERNEL_PYTHON: '3.10' }],
  ['{with: [six], asOf: "2023-11-01T01:00:00+02:00"}', {}, { KERNEL_AS_OF: '2023-10-31T23:00:00Z' }],
  ['{file: kernel.lock.yml}', lock, both],
  ['{file: kernel.lock.yml, python: 3.9}', lock, { ...both, KERNEL_PYTHON: '3.9' }],
  ['{python: 3.10}', conda, { KERNEL_PYTHON: '3.10', KERNEL_CONDA: 'python\npython-dateutil' }],
  ['{python: 3.8}', conda, { KERNEL_CONDA: 'python=3.8.5=h1_0\npython-dateutil' }],
  [
    '{}',
    { 'requirements.txt': 'numpy=1.26.4=py310_0' },
    { KERNEL_PYTHON: '3.10', KERNEL_PIP: 'numpy==1.26.4' },
  ],
])('passes the kernel %s to the build of %j', async (yaml, files, env) =>
  expect((await submit(yamlContent(parseDocument(yaml)), files)).env).toMatchObject(env),
)

test('builds once for each version and time', async () => {
  const builds = new Set<string>()
  for (const kernel of [{}, { python: '3.10' }, { asOf: '2023-11-01' }, { asOf: both.KERNEL_AS_OF }])
    builds.add((await submit(kernel)).build)
  expect(builds.size).toBe(3)
})

test("stores and names the committer's time", async () => {
  const commit = 'tree 1\nauthor A <a@b> 1500000000 +0000\ncommitter B <b@b> 1700000000 +0800\n\nFix'
  const { spec } = await submit(
    { asOf: 'commit' },
    { ...requirements, [gitRecordPath]: JSON.stringify({ commit }) },
  )
  expect(spec.kernel?.asOf).toBe('2023-11-14T22:13:20Z')
  expect(spec.roles['worker']?.kernels?.[0]?.notes?.join()).toContain('2023-11-14')
})

test.each([
  [{ asOf: 'commit' }, 'no git commit'],
  [{ asOf: '2999-01-01' }, 'in the future'],
  [{ asOf: '2023-11-01', file: false }, 'installs no packages'],
  [{ python: '3.10' }, 'uv run --python 3.11'],
])('refuses %j', (kernel, text) =>
  expect(submit(kernel, requirements, 'uv run --python 3.11 a.py')).rejects.toThrow(text),
)

test.each([{ asOf: '2023-02-30' }, { asOf: '2023-11-01T10:00:00' }, { python: '3.1' }])(
  'refuses the value %j',
  (kernel) =>
    expect(submit(kernel)).rejects.toMatchObject({
      errors: [{ pointer: `/kernel/${Object.keys(kernel)[0]}` }],
    }),
)

test.each([{ python: '3.9' }, { file: 'gpu.txt' }])(
  'keeps the date for a step or a resumed run with %j',
  (kernel) =>
    expect(merge({ kernel: { asOf: '2023-11-01' } }, { kernel }).kernel).toEqual({
      ...kernel,
      asOf: '2023-11-01',
    }),
)

test('reuses the builds that 0.4 made from a lock file', async () => {
  const pyproject = '[project]\nname = "p"\n[dependency-groups]\ndev = []'
  const keys = []
  for (const lock of ['uv.lock', 'poetry.lock']) {
    const { build } = await submit({}, { [lock]: '', 'pyproject.toml': pyproject })
    keys.push(world.log.state.workloads.get(build)?.build?.key.slice(0, 16))
  }
  expect(keys).toEqual(['925c10f57898dc87', '8a1addeca443f546'])
})

test('does not build a copied package again when an ignored file appears', async () => {
  const files = { 'requirements.txt': '.', 'setup.py': '' }
  const { build } = await submit({ file: 'requirements.txt' }, files)
  expect((await submit({ file: 'requirements.txt' }, { ...files, [skippedRecordPath]: '[]' })).build).toBe(
    build,
  )
})

test('builds again after the packages of its date were added to the mirror', async () => {
  world.log.propose({ type: 'environment.settings', settings: { offline: true } }, admin)
  world.addUser('ana')
  const build = async () => (await submit({ asOf: '2023-11-01' })).build
  function add(id: string, date: string, owner = 'admin') {
    const row = {
      id,
      owner,
      upload: world.uploadTree({ id }),
      requested: [`--as-of ${date}`],
      approved_by: null,
      packages: 1,
      repositories: 0,
      bytes: 1,
      catalog_bytes: 1,
      has_private: false,
    }
    world.log.propose({ type: 'mirror.import', row, filled: [] }, admin)
  }
  const first = await build()
  add('other-day', '2020-01-01')
  add('other-user', '2023-11-01', 'ana')
  expect(await build()).toBe(first)
  add('own', '2023-11-01')
  const second = await build()
  expect(second).not.toBe(first)
  expect(await build()).toBe(second)
  world.log.propose({ type: 'mirror.delete', id: 'own' }, admin)
  expect(await build()).toBe(second)
})
