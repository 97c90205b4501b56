import { hash } from 'node:crypto'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Actor, type ExperimentInput, parseSpec } from '../../../contract/index.ts'
import { withPendingCode } from '../../../contract/kernels/pending-code.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { admin, World } from '../../api/testing/world.ts'
import { resolveSpec } from '../../api/workloads/submit.ts'
import { officialImage } from './python-images.ts'

const ana: Actor = { kind: 'user', name: 'ana', role: 'member' }
let world: World
beforeEach(async () => {
  world = await World.create(1)
  world.addUser('ana')
  world.report('node-1', { default_image: null })
})
afterEach(() => world.close())

async function imageOf(fields: Partial<ExperimentInput> = {}, more: Partial<ServiceDeps> = {}) {
  const parsed = parseSpec({ name: 'x', command: 'python -V', ...fields })
  if ('errors' in parsed) expect.unreachable()
  return (await resolveSpec(world.deps(world.cluster, more), ana, parsed.spec)).roles['worker']?.image
}
function importImage(actor: Actor, name: string): void {
  const image = { digest: `sha256:${hash('sha256', name)}`, media_type: '', manifests: [], names: [name] }
  world.log.propose(
    { type: 'image.import', ...image, holders: ['node-1'], created_at: null, replaces: [] },
    actor,
  )
}

test.each([
  ['3.10.4', '3.10'],
  ['>=3.9', '3.12'],
  ['>=3.8,<3.11', '3.10'],
  ['>=3.13', '3.13'],
  ['~=3.9', '3.12'],
  ['~=3.9.1', '3.9'],
  ['!=3.12.*,<4', '3.11'],
])('a project that needs Python %s gets the image python:%s', (request, version) => {
  expect(officialImage(request)).toBe(`python:${version}`)
})

test('only Python work gets a default image, and only if the node has no other way to run it', async () => {
  expect(await imageOf()).toBe('python:3.12')
  expect(
    await imageOf({ command: 'Rscript a.R', code: { upload: world.uploadTree({ 'a.R': '' }) } }),
  ).toBeUndefined()
  world.report('node-1', { default_image: null, runtimes: ['docker', 'process'] })
  expect([await imageOf(), await imageOf({ kernel: { with: ['six'] } })]).toEqual([undefined, 'python:3.12'])
  world.report('node-1', { default_image: 'base' })
  expect(await imageOf()).toBeUndefined()
})

test("the default image has the project's Python version before and after the upload", async () => {
  const files = { '.python-version': '3.10', 'pyproject.toml': '[project]\nname = "a"' }
  const input = { name: 'x', command: 'fit', kernel: { extras: ['train'] } }
  const readers = new Map(Object.entries(files).map(([name, text]) => [name, async () => text]))
  expect(await imageOf(await withPendingCode(input, readers))).toBe('python:3.10')
  expect(await imageOf({ ...input, code: { upload: world.uploadTree(files) } })).toBe('python:3.10')
})

test('the default image is one that an admin imported, and a slim one only without a registry', async () => {
  const online = { digestNow: async () => 'sha256:0' }
  importImage(ana, 'ana/python:3.12')
  for (const name of ['python:3.12-alpine', 'python:3.12-slim']) importImage(admin, name)
  expect([await imageOf(), await imageOf({}, online)]).toEqual(['python:3.12-slim', 'python:3.12'])
  importImage(admin, 'python:3.11-bookworm')
  expect(await imageOf({}, online)).toBe('python:3.11-bookworm')
})

test('an offline cluster does not ask Docker Hub for a better default image', async () => {
  importImage(admin, 'python:3.12-slim')
  world.log.propose({ type: 'environment.settings', settings: { offline: true } }, admin)
  expect(await imageOf({}, { digestNow: async () => expect.unreachable() })).toBe('python:3.12-slim')
})

test('the default image is an approved one', async () => {
  importImage(admin, 'python:3.12')
  const settings = { approved_images: ['debian:12', 'registry.lab/python:3.11'] }
  world.log.propose({ type: 'environment.settings', settings }, admin)
  expect(await imageOf()).toBe('registry.lab/python:3.11')
})

test('an outage of the registry does not change the default image if a node has its last digest', async () => {
  const node = 'node-1'
  const id = `sha256:${'ab'.repeat(32)}`
  importImage(admin, 'python:3.12-slim')
  world.log.propose({ type: 'image.resolved', image: 'python:3.12', digest: id }, admin)
  expect(await imageOf()).toBe('python:3.12-slim')
  const image = { id, names: [], bytes: 1, os: 'linux', architecture: 'amd64', brought: null, since: '' }
  world.log.propose({ type: 'node.images', node, images: [image] }, { kind: 'node', node })
  expect(await imageOf()).toBe('python:3.12')
})
