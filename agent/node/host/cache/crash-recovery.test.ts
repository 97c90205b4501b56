import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ask } from '../tool.ts'
import { readJson, writeJson } from '../files.ts'
import { CacheRecovery } from './crash-recovery.ts'

vi.mock('../tool.ts', { spy: true })

let data: string
const at = (...parts: string[]) => path.join(data, 'tasks/.caches', ...parts)
const inCache = (name: string) => at('ana@1/data', name)

async function write(file: string): Promise<void> {
  await mkdir(path.dirname(file), { recursive: true })
  await writeFile(file, '')
}

/** Returns the notes for the next task, after a boot that ended while the cache was in use. */
async function reboot(changes: object = {}): Promise<string[]> {
  const marker = (await readJson(at('.unflushed'))) as object | undefined
  if (marker) await writeJson(at('.unflushed'), { ...marker, boot: 'earlier', ...changes })
  const recovery = new CacheRecovery(at())
  void recovery.recover()
  return recovery.beginUse('ana@1')
}

beforeEach(async () => {
  data = await mkdtemp(path.join(os.tmpdir(), 'cache-recovery-'))
  await new CacheRecovery(at()).beginUse('ana@1')
  await write(inCache('uv/archive/torch/__init__.py'))
})
afterEach(() => rm(data, { recursive: true }))

test('deletes the entries of a cache that were written shortly before a crash, and follows no symlink', async () => {
  await write(inCache('huggingface/hub/models--new/blobs/1'))
  await mkdir(inCache('huggingface/hub/models--other'))
  await write(path.join(data, 'outside/file'))
  await symlink(path.join(data, 'outside'), inCache('torch'))
  expect(await reboot()).toEqual([expect.stringContaining('deleted: huggingface/hub/models--new, uv.')])
  expect(await readdir(inCache('huggingface/hub'))).toEqual(['models--other'])
  expect(await readdir(path.join(data, 'outside'))).toEqual(['file'])
})

test('does not start a process for each entry of a cache', async () => {
  for (let n = 0; n < 50; n++) await write(inCache(`${n}/file`))
  vi.mocked(ask).mockClear()
  await reboot()
  expect(await readdir(inCache(''))).toEqual([])
  expect(vi.mocked(ask).mock.calls.map(([program]) => program)).toEqual(['find', 'rm'])
})

test('retains files that were written to disk before a crash', async () => {
  expect(await reboot({ since: Date.now() + 2000 })).toEqual([])
})

test('retains a cache after a clean shutdown', async () => {
  await mkdir(path.join(data, 'node'))
  await writeJson(path.join(data, 'node/flushes'), [['earlier', 'shutdown']])
  expect(await reboot()).toEqual([])
})

test('retains a cache that was flushed after its last use', async () => {
  const recovery = new CacheRecovery(at())
  await recovery.recover()
  await recovery.flush(() => false, new AbortController().signal, 0)
  expect(await reboot()).toEqual([])
})
