import { mkdir, mkdtemp, readdir, rm, utimes } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { TreeCache } from './tree-cache.ts'

test('deletes old cached task inputs, but not inputs that a task used recently', async () => {
  const data = await mkdtemp(path.join(tmpdir(), 'tree-cache-'))
  onTestFinished(() => rm(data, { recursive: true }))
  const root = path.join(data, 'trees')
  for (const name of ['served', 'unused']) {
    await mkdir(path.join(root, name, 'content'), { recursive: true })
    await utimes(path.join(root, name), 1, 1)
  }
  const records = [{ inputs: [{ source: path.join(root, 'served/content') }] }]
  const cache = new TreeCache(data, { all: async () => records }, { check: () => undefined })
  await cache.evict()
  records.length = 0
  await cache.evict()
  expect(await readdir(root)).toEqual(['served'])
})

test("does not clear the node's cache for a dataset that would not fit on the disk anyway", async () => {
  const data = await mkdtemp(path.join(tmpdir(), 'tree-cache-'))
  onTestFinished(() => rm(data, { recursive: true }))
  const root = path.join(data, 'trees')
  await mkdir(path.join(root, 'dataset-a-1'), { recursive: true })
  const check = (_?: number, bytes = 0) => {
    if (bytes) throw new Error('Not enough disk space.')
  }
  const cache = new TreeCache(data, { all: async () => [] }, { check })
  await cache.evict(2 ** 60)
  expect(await readdir(root)).toEqual(['dataset-a-1'])
  await cache.evict(1024)
  expect(await readdir(root)).toEqual([])
})
