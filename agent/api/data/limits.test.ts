// A user controls the server and the archive, so no size that a download reports can be trusted.
import { once } from 'node:events'
import { link, mkdir, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { limits } from '../../../contract/index.ts'
import { DatasetService } from '../../kinds/dataset/service.ts'
import type { ServiceDeps } from '../context.ts'
import { admin, World } from '../testing/world.ts'
import { DownloadService } from './downloads.ts'
import { storeDirectory } from './store-tree.ts'

let world: World
let deps: ServiceDeps
let root: string
beforeEach(async () => {
  world = await World.create(1)
  deps = world.deps()
  root = await mkdtemp(path.join(tmpdir(), 'download-'))
})
afterEach(async () => {
  vi.restoreAllMocks()
  await world.close()
  await rm(root, { recursive: true })
})

const store = () => storeDirectory(deps, admin, root, { signal: AbortSignal.timeout(2000) })

test('counts hard-linked files towards the size limit of a download from a URL', async () => {
  const file = path.join(root, 'file')
  await writeFile(file, '')
  await truncate(file, limits.fetchBytes / 4)
  for (const name of 'abcd') await link(file, path.join(root, name))
  await expect(store()).rejects.toThrow('The download has more than 16')
})

test('rejects a directory downloaded from a URL if it contains a very long file path', async () => {
  await mkdir(path.join(root, `${'a'.repeat(200)}/`.repeat(11)), { recursive: true })
  await expect(store()).rejects.toThrow('has a path of more than')
})

test('leaves no timer running after a download from a URL is rejected', async () => {
  const set = vi.spyOn(globalThis, 'setTimeout')
  const clear = vi.spyOn(globalThis, 'clearTimeout')
  await expect(new DownloadService(deps).fetch(admin, { artifact: 's3://a/b' })).rejects.toThrow('No storage')
  const timer: unknown = set.mock.results[set.mock.calls.findIndex(([, ms]) => ms === 2 * 3600_000)]?.value
  expect(clear.mock.calls.some(([cleared]) => cleared === timer)).toBe(true)
})

test("limits open dataset downloads, so that stalled clients cannot fill the agent's memory", async () => {
  const base64 = Buffer.alloc(limits.previewBytes).toString('base64')
  vi.spyOn(deps.sandboxes, 'query').mockResolvedValue({ base64 })
  const datasets = new DatasetService(deps)
  await datasets.put(admin, 'big', { url: 'https://data.lab.example/big' })
  const file = await datasets.download(admin, 'big', 'big')
  const [first] = await Promise.all([file.open(), file.open(), file.open(), file.open()])
  await expect(file.open().then(() => 'opened')).rejects.toMatchObject({ code: 'limit_exceeded' })
  await once(first.destroy(), 'close')
  expect(await (await file.open({ start: 1, end: 2 })).toArray()).toEqual([Buffer.alloc(2)])
})
