import { afterEach, beforeEach, expect, test } from 'vitest'
import { DiskGuard } from './guard.ts'
import type { Level } from './usage.ts'

const MiB = 1024 ** 2
const GiB = 1024 ** 3
const plenty: Level = { free: Infinity, floor: GiB }
let free: number
let guard: DiskGuard
let evicted: string[]
let done: AbortController

beforeEach(() => {
  free = 0
  evicted = []
  done = new AbortController()
  guard = new DiskGuard(() => ({ files: { free, floor: GiB }, layers: plenty, inodes: plenty }), 5)
})
afterEach(() => done.abort())

function task(
  name: string,
  {
    files = 0,
    layers = 0,
    baseline = 0,
    requested = 0,
    opaque = false,
    owner = name,
    wasFree = 0,
    hangs = false,
  },
) {
  const usage = { files, layers, inodes: 0, opaque }
  guard.watch(
    {
      requested,
      owner,
      baseline: () => ({
        files: baseline,
        layers: 0,
        inodes: 0,
        at: 0,
        free: { files: wasFree, layers: null, inodes: null },
      }),
      measure: () => (hangs ? new Promise(() => undefined) : Promise.resolve({ ...usage })),
      async evict({ grown, discard }) {
        evicted.push(discard ? `${name}, files deleted` : name)
        if (discard) free += grown
      },
    },
    done.signal,
  )
  return usage
}

test('stops the task that filled the disk, not the largest task or one on another disk', async () => {
  task('large', { files: 500 * GiB, baseline: 500 * GiB - 100 * MiB })
  task('elsewhere', { layers: 50 * GiB })
  task('writer', { files: 4 * GiB })
  await guard.check()
  expect(evicted).toEqual(['writer, files deleted'])
})

test('stops several small tasks on a full disk until enough space is free', async () => {
  for (let at = 0; at < 100; at++) task('small', { files: 40 * MiB })
  await guard.check()
  expect(evicted).toHaveLength(13)
})

test('first stops the task that uses more disk space than requested when the disk is full', async () => {
  task('within', { files: 3 * GiB, requested: 10 * GiB })
  task('beyond', { files: 2 * GiB, requested: GiB })
  await guard.check()
  expect(evicted).toEqual(['beyond, files deleted'])
})

test('deletes no files of a smaller writer when a task fills the disk at once within its request', async () => {
  task('within', { files: 3 * GiB, requested: 10 * GiB })
  task('bystander', { files: GiB })
  await guard.check()
  expect(evicted).toEqual(['within, files deleted'])
})

test('stops only tasks that are still writing when another program has filled the disk', async () => {
  free = 400 * MiB
  task('quiet', { files: 200 * MiB })
  const first = task('first', {})
  const second = task('second', {})
  await guard.check()
  expect(evicted).toEqual([])
  first.files = 100 * MiB
  second.files = 70 * MiB
  await guard.check()
  expect(evicted).toEqual(['first'])
  free = 200 * MiB
  await guard.check()
  expect(evicted).toEqual(['first', 'second'])
})

test("stops the task that filled the disk even if measuring another task's disk usage hangs", async () => {
  task('slow', { hangs: true })
  task('writer', { files: 4 * GiB })
  await guard.check()
  expect(evicted).toEqual(['writer, files deleted'])
})

test('on a full disk, stops tasks of the user who wrote the most, not the largest task', async () => {
  task('bystander', { files: 400 * MiB })
  for (let at = 0; at < 8; at++) task('array', { files: 270 * MiB })
  await guard.check()
  expect(evicted).toEqual(['array, files deleted', 'array, files deleted'])
})

test('stops no task on a full disk when other programs use most of the space', async () => {
  free = 400 * MiB
  task('bystander', { files: 800 * MiB, wasFree: 3 * GiB })
  await guard.check()
  expect(evicted).toEqual([])
})

test('stops tasks with unknown or high disk usage as a last resort on a full disk', async () => {
  task('writing', { files: 100 * MiB })
  task('hiding', { opaque: true })
  task('quiet', { files: MiB })
  await guard.check()
  expect(evicted).toEqual([])
  while (await guard.evictAny());
  expect(evicted).toEqual(['hiding', 'writing, files deleted'])
})
