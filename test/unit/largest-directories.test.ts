import { Readable } from 'node:stream'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { admin } from '../../agent/api/testing/world.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { entriesOf, manifestOf } from '../../agent/store/testing/trees.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { UserActor } from '../../contract/index.ts'

const ana: UserActor = { kind: 'user', name: 'ana', role: 'member' }
const files = { 'a/b/x': '12345', 'a/y': '123', 'a.b/z': '1234567', 'links/latest': '-> ../a', top: '1' }
let served: Served

const manifestFor = (files: Record<string, string>, prefix = '') =>
  manifestOf(entriesOf(files, prefix, (content) => served.world.blobs.add(content)))
const cli = (user: string, ...args: string[]) =>
  runCli(args, { env: { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn(user) } })
const sizesOf = async (of: string) =>
  (await served.services.storage.report(admin, 'ana', of)).directories?.map(({ path, bytes }) => [
    path,
    bytes,
  ])

function finish(id: string, files: Record<string, string>): void {
  const { world } = served
  const [task = ''] = world.submit(id, { owner: 'ana' })
  world.run(id)
  const { sha256, bytes } = world.blobs.add(manifestFor(files, 'output/'))
  world.finish(task, { artifacts: { sha256, files: 1, bytes, stored: bytes, holders: ['node-1'] } })
}

beforeAll(async () => {
  served = await serve()
  for (const name of ['ana', 'ben']) served.world.addUser(name)
  finish('train', files)
  const { blobs } = served.services
  const bodyOf = (content: string) => Readable.from([Buffer.from(content)])
  for (const content of Object.values(files)) await blobs.create(ana, bodyOf(content), {})
  const { sha256 } = await blobs.createTree(ana, bodyOf(manifestFor(files)))
  await fetch(`${served.origin}/api/v2/datasets/iris`, {
    method: 'PUT',
    headers: { authorization: `Bearer ${served.world.logIn('ana')}`, 'content-type': 'application/json' },
    body: JSON.stringify({ upload: sha256 }),
  })
})
afterAll(() => served.close())

it.each(['train', 'dataset:iris'])('adds up the directories of %s without following symlinks', async (of) => {
  expect(await sizesOf(of)).toEqual([
    ['', 20],
    ['a', 8],
    ['a.b', 7],
    ['a/b', 5],
    ['links', 4],
  ])
})

it('lists only the 50 largest directories', async () => {
  finish('many', Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`${at}/x`, 'x'.repeat(at)])))
  expect((await sizesOf('many'))?.slice(48)).toEqual([
    ['52', 52],
    ['51', 51],
  ])
})

it('leads from the storage total to the directories in the CLI', async () => {
  expect((await cli('ana', 'storage', 'usage')).stdout).toMatch(/dataset:ana\/iris +iris +16 B/)
  const { stdout } = await cli('ana', 'storage', 'usage', '--of', 'dataset:ana/iris')
  expect(stdout).toMatch(/20 B +5 +version 1 +\.\n8 B +2 +version 1 +a\n/)
})

it.each(['train', 'dataset:ana/iris'])(
  'hides the directories of %s from other users and narrow tokens',
  async (of) => {
    const { storage } = served.services
    const ben = { ...ana, name: 'ben' }
    await expect(storage.report(ben, 'ana', of)).rejects.toMatchObject({ code: 'forbidden' })
    await expect(storage.report(ben, 'ben', of)).rejects.toMatchObject({ code: 'not_found' })
    const narrow: UserActor = { ...ana, scopes: ['usage:read'] }
    expect((await storage.report(narrow, 'ana')).resources).toEqual([])
    await expect(storage.report(narrow, 'ana', of)).rejects.toMatchObject({ code: 'forbidden' })
  },
)
