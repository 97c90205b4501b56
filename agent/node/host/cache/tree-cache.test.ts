import { randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, rm, utimes, writeFile } from 'node:fs/promises'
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
  await writeFile(path.join(root, 'dataset-a-1/content'), randomBytes(65_536), { flush: true })
  const check = (_?: number, bytes = 0) => {
    if (bytes > 0) throw new Error('Not enough disk space.')
  }
  const cache = new TreeCache(data, { all: async () => [] }, { check })
  await cache.evict(2 ** 60)
  await cache.evict(10_000_000)
  expect(await readdir(root)).toEqual(['dataset-a-1'])
  await cache.evict(1024)
  expect(await readdir(root)).toEqual([])
})

test("evicts an endpoint's files only for space, and after newer files", async () => {
  const data = await mkdtemp(path.join(tmpdir(), 'tree-cache-'))
  onTestFinished(() => rm(data, { recursive: true }))
  const root = path.join(data, 'trees')
  let capacity = 2
  const check = () => {
    if (readdirSync(root).length > capacity) throw new Error('Not enough disk space.')
  }
  const cache = new TreeCache(data, { all: async () => [] }, { check })
  cache.retained = () => new Set(['model'])
  for (const name of ['model', 'other'])
    await cache.entries.create(path.join(root, name), (to) => mkdir(to), name)
  await utimes(path.join(root, 'model'), 1, 1)
  for (const left of [['model', 'other'], ['model'], []]) {
    capacity = left.length
    await cache.evict()
    expect(await readdir(root)).toEqual(left)
  }
})
