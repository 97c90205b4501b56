import { hash, randomBytes } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { crc32 } from 'node:zlib'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { UploadRequest } from '../../contract/api/uploads.ts'
import { type Actor, limits, ProblemError } from '../../contract/index.ts'
import { Rig } from '../store/testing/rig.ts'
import { admin, World } from './testing/world.ts'
import { ResumableUploads } from './uploads.ts'

const [ana, ben] = ['ana', 'ben'].map((name) => ({ kind: 'user', name, role: 'member' })) as [Actor, Actor]
const content = randomBytes(700_001)
const bytes = content.length
const sha256 = hash('sha256', content)
let world: World
let rig: Rig
let uploads: ResumableUploads

const blobs = () => rig.agent('node-1').blobs
const start = () => (uploads = new ResumableUploads(world.deps(undefined, { blobs: blobs() })))
const restart = () => uploads.close().then(start)
beforeEach(async () => {
  world = await World.create(2)
  for (const name of ['ana', 'ben']) world.addUser(name)
  rig = await Rig.start('node-1', 'node-2')
  start()
})
afterEach(async () => {
  vi.restoreAllMocks()
  await uploads.close()
  await Promise.all([rig.stop(), world.close()])
})

const write = (offset: number, part: Buffer, actor = ana) =>
  uploads.write(actor, 'a', offset, Readable.from([part]))
const later = (ms: number) => vi.spyOn(Date, 'now').mockReturnValue(new Date().getTime() + ms)
async function begin(part = content) {
  await uploads.advance(ana, 'a', { bytes })
  await write(0, part)
}
async function finish(request: Partial<UploadRequest> = { crc32: crc32(content) }, actor = ana) {
  for (;;) {
    const status = await uploads.advance(actor, 'a', { bytes, ...request })
    if (status.state !== 'verifying' && status.state !== 'replicating') return status
  }
}

test('resumes an upload after a restart, and never overwrites a received byte or leaves a gap', async () => {
  await begin(content.subarray(0, 300_000))
  await restart()
  expect(await finish()).toEqual({ state: 'receiving', done: 300_000 })
  expect(await write(0, Buffer.from('forged'))).toEqual({ received: 300_000 })
  expect(await write(300_001, Buffer.from('gap'))).toEqual({ received: 300_000 })
  await Promise.all([write(100, content.subarray(100)), write(0, content)])
  expect(await finish()).toMatchObject({ state: 'stored', sha256 })
  expect((await buffer(rig.agent('node-2').blobs.read(sha256))).equals(content)).toBe(true)
  expect(await readdir(world.partialUploadDirectory)).toEqual([])
})

test('reports the progress of the second copy, which continues after a restart without another upload', async () => {
  vi.spyOn(blobs(), 'replicate').mockImplementationOnce((_sha256, _signal, _together, options) => {
    options?.onProgress?.(1000)
    return new Promise(() => undefined)
  })
  await begin()
  await expect
    .poll(() => uploads.advance(ana, 'a', { bytes, sha256 }), { timeout: 30_000 })
    .toEqual({ state: 'replicating', done: 1000 })
  expect(world.log.state.blobs.size).toBe(0)
  await restart()
  expect(await finish()).toMatchObject({ state: 'stored', sha256 })
})

test("an upload's ID, fingerprint and digest neither reveal nor grant another user's content", async () => {
  const fingerprint = 'f'.repeat(64)
  await begin()
  expect((await uploads.list(ben)).uploads).toEqual([])
  expect(await write(bytes, Buffer.alloc(0), ben)).toEqual({ received: 0 })
  await finish({ sha256, fingerprint })
  expect(await finish({ fingerprint })).toMatchObject({ state: 'needs_digest' })
  for (const request of [{ fingerprint }, { sha256 }])
    expect(await finish(request, ben)).toEqual({ state: 'receiving', done: 0 })
  await write(0, Buffer.alloc(bytes), ben)
  await expect(finish({ sha256 }, ben)).rejects.toMatchObject({ code: 'conflict' })
  expect(world.log.state.blobs.get(sha256)?.uploaders).toEqual(['user:ana'])
  await expect(uploads.advance(ben, '../a', { bytes })).rejects.toThrow('Invalid upload ID')
})

test('an upload reserves quota and disk space before its first byte, until it is abandoned', async () => {
  world.log.propose(
    { type: 'quota.put', subject: 'user:ana', change: { limits: { storage: 1_000_000 } } },
    admin,
  )
  world.space.check = (_share?: number, needed = 0) => {
    if (needed > 1_000_000) throw new ProblemError('disk_low')
  }
  later(0)
  await begin(content.subarray(0, 10))
  await expect(uploads.advance(ana, 'b', { bytes })).rejects.toMatchObject({ code: 'storage_quota_exceeded' })
  await expect(uploads.advance(ben, 'b', { bytes })).rejects.toMatchObject({ code: 'disk_low' })
  later(60_000)
  await expect(uploads.advance(ana, 'b', { bytes: 2 * bytes })).rejects.toThrow('storage quota')
  expect((await uploads.list(ana)).uploads).toMatchObject([{ id: 'a' }])
  await uploads.advance(ana, 'b', { bytes })
  expect(await readdir(world.partialUploadDirectory)).toEqual([])
  for (let n = 0; n < limits.unfinishedUploadsPerUser; n++) await uploads.advance(ben, `${n}`, { bytes: 1 })
  await expect(uploads.advance(ben, 'b', { bytes: 1 })).rejects.toMatchObject({ code: 'limit_exceeded' })
})

test('retains the parts of an upload on a full disk, and deletes them after a day', async () => {
  await begin(content.subarray(0, 10))
  world.space.full = true
  await expect(write(0, content)).rejects.toMatchObject({ code: 'disk_low' })
  world.space.full = false
  later(23 * 3600_000)
  expect((await (await restart()).list(ana)).uploads).toEqual([{ id: 'a', bytes, received: 10 }])
  later(25 * 3600_000)
  await (await restart()).list(ana)
  expect(await readdir(world.partialUploadDirectory)).toEqual([])
})

test('does not store an upload that no longer fits the quota, and finishes it once it does', async () => {
  const setQuota = (storage: number) =>
    world.log.propose({ type: 'quota.put', subject: 'user:ana', change: { limits: { storage } } }, admin)
  await begin()
  setQuota(1000)
  await expect(finish()).rejects.toMatchObject({ code: 'storage_quota_exceeded' })
  expect(await blobs().size(sha256)).toBeUndefined()
  setQuota(2 * bytes)
  expect(await finish()).toMatchObject({ state: 'stored', sha256 })
})

test('a huge upload that sends nothing does not block other users', async () => {
  const free = 50 * 1024 ** 3
  world.space.check = (_share?: number, needed = 0) => {
    if (needed > free) throw new ProblemError('disk_low')
  }
  await uploads.advance(ana, 'a', { bytes: free })
  expect(await uploads.advance(ben, 'a', { bytes: free / 2 })).toEqual({ state: 'receiving', done: 0 })
})
