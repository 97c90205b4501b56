import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { admin } from '../../agent/api/testing/world.ts'
import { addVersion, contentOfUpload } from '../../agent/kinds/model/register.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import {
  checkTeamStorage,
  noStorage,
  overStorage,
  storageOf,
  storageParts,
} from '../../agent/state/storage/storage.ts'
import { entriesOf, manifestOf } from '../../agent/store/testing/trees.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { type Actor, createClient } from '../../contract/index.ts'
import { render } from '../../contract/messages/cluster.ts'
import { publishUserUsage } from '../../agent/store/quota/measure.ts'
import { publishTeamUsage } from '../../agent/store/upkeep/disk-usage.ts'
import { DeletionRequest, type DeletionTarget } from '../../contract/data/deletion.ts'
import { publishUsage } from '../../agent/tracking/maintenance.ts'

const [ana, ben] = ['ana', 'ben'].map((name) => ({ kind: 'user', name, role: 'member' })) as [Actor, Actor]
const exceeded = { code: 'storage_quota_exceeded' }

let served: Served
beforeEach(async () => {
  served = await serve()
  for (const name of ['ana', 'ben']) served.world.addUser(name)
})
afterEach(() => served.close())

const cli = (user: string, ...args: string[]) =>
  runCli(args, { env: { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn(user) } })
const setQuota = (subject: string, storage: number | null) =>
  served.world.log.propose({ type: 'quota.put', subject, change: { limits: { storage } } }, admin)
const bodyOf = (content: string) => Readable.from([Buffer.from(content)])
const upload = (actor: Actor, content: string) => served.services.blobs.create(actor, bodyOf(content), {})
const archive = (...ids: string[]) =>
  served.world.log.propose({ type: 'workloads.archive', ids }, { kind: 'system' })
const submit = (dryRun = false) =>
  served.services.experiments.create(ana, { name: 'x', command: 'true' }, { dryRun })

/** Returns a user's stored bytes, and checks the running totals against a count from scratch. */
function used(user: string): number {
  const { state } = served.world.log
  const fresh = {
    ...state,
    tasks: state.tasks.map((row) => ({ ...row })),
    blobs: state.blobs.map((row) => ({ ...row })),
  }
  expect(storageOf(state, user)).toEqual(storageOf(fresh, user))
  return storageOf(state, user).used
}

/** Runs an experiment that stores `bytes` of outputs. */
function finished(id: string, owner: string, bytes: number, upload?: string): void {
  const { world } = served
  const [task = ''] = world.submit(id, { owner, ...(upload && { upload }) })
  world.run(id)
  const output = { files: 1, sha256: 'd', holders: ['node-1', 'node-2'] }
  // The files are sparse, so they store less than their size.
  const artifacts = { ...output, bytes: 2 ** 40, stored: bytes - 3 }
  world.finish(task, { artifacts, log: { ...output, bytes: 2 }, metrics: { ...output, bytes: 1 } })
}

async function uploadTree(actor: Actor, files: Record<string, string>): Promise<string> {
  for (const content of Object.values(files)) await upload(actor, content)
  const manifest = manifestOf(entriesOf(files, '', (content) => served.world.blobs.add(content)))
  return (await served.services.blobs.createTree(actor, bodyOf(manifest))).sha256
}

const remove = (user: string, job: string) => cli(user, 'experiment', 'delete', job, '--permanent', '--yes')

describe('storage usage', () => {
  it('tracks the storage usage of uploads and outputs through archiving and deletion', async () => {
    expect(used('ana')).toBe(0)
    for (const actor of [ana, ana, ben]) await upload(actor, '12345')
    finished('small', 'ana', 100)
    finished('large', 'ana', 2000)
    finished('other', 'ben', 40)
    expect([used('ana'), used('ben')]).toEqual([2105, 45])
    archive('large', 'other')
    expect([used('ana'), used('ben')]).toEqual([2105, 45])
    expect((await cli('ana', 'storage', 'usage')).stdout).toMatch(
      /ana +2.1 KiB +1 TiB +5 B +2.1 KiB +0 B +0 B +0 B +0 B\n[^]*large .* 2 KiB.*\nsmall .* 100 B.*\n\n/,
    )
    await remove('ana', 'large')
    expect([used('ana'), used('ben')]).toEqual([105, 45])
  })

  it("shows other users' storage usage only to admins", async () => {
    finished('other', 'ben', 40)
    expect((await cli('admin', 'storage', 'usage', '--all')).stdout).toMatch(
      /USER.*\nben +40 B.*\nadmin.*\nana/,
    )
    expect((await cli('ana', 'storage', 'usage', '--all')).stdout).toMatch(/USER.*\nana.*\n$/)
    expect(await cli('ana', 'storage', 'usage', 'ben')).toMatchObject({ code: 4 })
    expect(await cli('admin', 'storage', 'usage', 'nobody')).toMatchObject({ code: 3 })
  })
})

describe('the storage quota', () => {
  it("uses a user's own storage quota if set, otherwise the default for all users, otherwise 1 TiB", async () => {
    const limit = () => storageOf(served.world.log.state, 'ana').limit
    await cli('admin', 'cluster', 'quota', 'set', 'user:ana', '--gpu', '2')
    expect(limit()).toBe(2 ** 40)
    await cli('admin', 'cluster', 'quota', 'set', 'user:*', '--storage', '1Gi')
    expect(limit()).toBe(2 ** 30)
    expect((await cli('admin', 'cluster', 'quota', 'set', 'user:ana', '--storage', '2Gi')).stdout).toContain(
      '0 B/2 GiB',
    )
    expect(limit()).toBe(2 ** 31)
    expect(render(served.world.log.events.at(-1)!.text)).toBe(
      'admin set the quota of user ana: GPUs 2, storage 2 GiB, guaranteed GPUs 0, fair-share weight 1',
    )
    await cli('admin', 'cluster', 'quota', 'set', 'user:ana', '--storage', 'none')
    expect(limit()).toBe(2 ** 30)
  })

  it('does not allow setting a storage quota on the cluster as a whole', async () => {
    const { stderr } = await cli('admin', 'cluster', 'quota', 'set', 'cluster', '--storage', '1Gi')
    expect(stderr).toContain('storage quotas are supported only for users')
  })

  it('rejects uploads and submissions at the storage quota until data is deleted', async () => {
    setQuota('user:*', 100)
    finished('old', 'ana', 100)
    await expect(upload(ana, 'x')).rejects.toMatchObject({
      ...exceeded,
      message: 'ana uses 100 B of the 100 B storage quota.',
    })
    await expect(uploadTree(ana, {})).rejects.toMatchObject(exceeded)
    for (const dryRun of [true, false]) await expect(submit(dryRun)).rejects.toMatchObject(exceeded)
    await upload(ben, 'x')
    await remove('ana', 'old')
    await upload(ana, 'x')
    await submit()
  })

  it('aborts an upload as soon as it exceeds the storage quota', async () => {
    setQuota('user:ana', 100)
    const { blobs } = served.services
    await expect(blobs.create(ana, new PassThrough(), { bytes: 101 })).rejects.toMatchObject(exceeded)
    const endless = new PassThrough()
    endless.write('x'.repeat(101))
    await expect(blobs.create(ana, endless, {})).rejects.toMatchObject(exceeded)
  })

  it('`run` reports an exceeded storage quota with the usage and a fix', async () => {
    setQuota('user:ana', 1024 ** 2)
    const cwd = await mkdtemp(join(tmpdir(), 'submarine-quota-'))
    await writeFile(join(cwd, 'data.bin'), randomBytes(8 * 1024 ** 2))
    const env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn('ana') }
    const { stderr } = await runCli(['run', '--', 'true'], { env, cwd })
    await rm(cwd, { recursive: true })
    expect(stderr).toMatch(/ana uses 0 B of the 1 MiB storage quota[^]*submarine storage prune/)
  })

  it('enforces the storage quota on concurrent uploads, but allows re-uploading a stored file', async () => {
    setQuota('user:ana', 100)
    const first = await upload(ana, 'x'.repeat(60))
    await served.services.blobs.create(ana, bodyOf('x'.repeat(60)), first)
    await Promise.allSettled(['a', 'b', 'c'].map((letter) => upload(ana, letter.repeat(30))))
    expect(used('ana')).toBe(90)
  })
})

describe('pruning', () => {
  const blobs = () => served.world.log.state.blobs.keySeq().toSet()

  it('deletes unused uploads, but not uploads that a current or archived experiment uses', async () => {
    finished('live', 'ana', 3, await uploadTree(ana, { a: 'live', b: 'shared' }))
    finished('archived', 'ana', 3, await uploadTree(ana, { a: 'archived' }))
    archive('archived')
    const needed = blobs()
    const before = used('ana')
    await uploadTree(ana, { a: 'unused', b: 'shared' })
    await upload(ana, 'interrupted')
    const freed = used('ana') - before
    expect((await cli('ana', 'storage', 'prune')).stdout).toBe(`Freed ${freed} B\n`)
    expect(blobs().equals(needed)).toBe(true)
    expect(used('ana')).toBe(before)
  })

  it("deleting one user's upload does not delete another user's upload of the same content", async () => {
    for (const actor of [ana, ben]) await upload(actor, '12345')
    await served.services.storage.prune(ana, 'ana')
    expect([used('ana'), used('ben'), blobs().size]).toEqual([0, 5, 1])
  })

  it.each(['live', 'archived'])(
    'code deleted by its uploader counts toward the quota of the user whose %s job still uses it',
    async (where) => {
      const { storage } = served.services
      finished('rerun', 'ben', 3, await uploadTree(ana, { a: 'code' }))
      if (where === 'archived') archive('rerun')
      const { freed } = await storage.prune(ana, 'ana')
      expect([used('ana'), used('ben'), blobs().size]).toEqual([0, freed + 3, 2])
      // Paying for a blob grants no access to it: it may hold other files of its uploader.
      expect(await served.services.blobs.missing(ben, [...blobs()])).toHaveLength(2)
      await remove('ben', 'rerun')
      await storage.prune(ben, 'ben')
      expect([used('ben'), blobs().size]).toEqual([0, 0])
    },
  )
})

describe('shared content and the trash', () => {
  const mib = 1024 ** 2
  const weights = 'w'.repeat(2 * mib)
  const state = () => served.world.log.state
  const usedMib = (user = 'ana') => Math.round(used(user) / mib)
  const measure = () => publishUserUsage(served.world.deps())
  const remove = (target: DeletionTarget, options = {}, actor = ana) =>
    served.services.deletions.create(actor, DeletionRequest.parse({ targets: [target], ...options }))
  const trash = { kind: 'trash', ref: 'user:ana' } as const

  const clientOf = (user: string) =>
    createClient((path, init) => {
      const headers = new Headers(init?.headers)
      headers.set('authorization', `Bearer ${served.world.logIn(user)}`)
      return served.fetch(path, { ...init, headers })
    })

  function train(id: string, owner = 'ana'): void {
    const { world } = served
    const [task = ''] = world.submit(id, { owner })
    world.run(id)
    const tree = world.keep({ 'best/w.pt': weights, id })
    world.finish(task, { artifacts: { ...tree, stored: tree.bytes + 1000 } })
  }

  /** Empties the trash, and checks the announced quota against the change. Returns the quota and the disk space in MiB. */
  async function empty(): Promise<number[]> {
    const before = storageOf(state(), 'ana')
    const { freed } = await remove(trash, {}, admin)
    const bytes = before.used - used('ana')
    expect([freed.quota[0]?.bytes ?? 0, before.trash, freed.estimated]).toEqual([bytes, bytes, undefined])
    return [bytes, freed.disk ?? NaN].map((size) => Math.round(size / mib))
  }

  it('counts a file once for each user, until the last copy has left the trash', async () => {
    train('first')
    await measure()
    train('second')
    train('other', 'ben')
    archive('first', 'other')
    await measure()
    expect([usedMib(), usedMib('ben')]).toEqual([2, 2])
    await remove({ kind: 'experiment', ref: 'second' })
    expect(await empty()).toEqual([0, 0])
    await remove({ kind: 'experiment', ref: 'first' })
    expect(storageParts(state(), 'ana')).toEqual({ ...noStorage, trash: used('ana') })
    expect(await empty()).toEqual([2, 0])
    expect([used('ana'), usedMib('ben')]).toEqual([0, 2])
  })

  it('makes a model and a dataset from outputs near the quota, and frees the files with the last of them', async () => {
    train('job')
    setQuota('user:ana', 2 * mib + 10_000)
    expect(await cli('ana', 'model', 'register', 'net', '--from', 'job/best')).toMatchObject({ code: 0 })
    await served.services.datasets.put(ana, 'data', { from: { experiment: 'job', path: 'best' } })
    const before = used('ana')
    await measure()
    expect([used('ana'), usedMib()]).toEqual([before, 2])
    await remove({ kind: 'experiment', ref: 'job' })
    await remove({ kind: 'model', ref: 'net' })
    expect(await empty()).toEqual([0, 0])
    await remove({ kind: 'dataset', ref: 'data' })
    expect(await empty()).toEqual([2, 4])
    expect([used('ana'), state().blobs.size]).toEqual([0, 0])
  })

  it.each(['model register', 'dataset set'])(
    'allows `%s` from outputs up to twice the quota',
    async (verb) => {
      train('job')
      const keep = () => cli('ana', ...verb.split(' '), 'best', '--from', 'job/best')
      setQuota('user:ana', mib)
      expect((await keep()).stderr).toMatch(/storage quota.*--path/s)
      setQuota('user:ana', 1.5 * mib)
      expect(await keep()).toMatchObject({ code: 0 })
    },
  )

  it("counts shared content once against the quota of a handover's receiver", async () => {
    train('job')
    await cli('ana', 'model', 'register', 'net', '--from', 'job/best')
    setQuota('user:ben', 3 * mib)
    const { stderr } = await cli('admin', 'admin', 'hand-over', 'user', 'ana', '--to', 'ben', '--yes')
    expect(stderr).toContain('Adds up to 2 MiB')
    await measure()
    expect([usedMib(), usedMib('ben')]).toEqual([0, 2])
  })

  it('names the files of deleted outputs before it purges them', async () => {
    train('job')
    await remove({ kind: 'outputs', ref: 'job', paths: ['best'] })
    expect((await remove(trash, { dry_run: true })).objects[0]?.name).toMatch(/: best$/)
  })

  it('counts the same file once in runs, outputs and uploads', async () => {
    train('job')
    await upload(ana, weights)
    const client = clientOf('ana')
    const { id: run } = await client.call('runs.create', { body: { project: 'p', name: 'r' } })
    for (const path of ['a', 'b'])
      await client.raw('runs.upload', { params: { run }, query: { path } }, new Blob([weights]))
    await publishUsage(served.world.deps().cluster, served.world.deps().tracking)
    expect(usedMib()).toBe(8)
    await measure()
    expect(usedMib()).toBe(2)
  })

  it('releases the uploads of purged and expired work, except those that other work needs', async () => {
    const { datasets, models } = served.services
    finished('old', 'ana', 3, await uploadTree(ana, { a: 'shared' }))
    const needed = state().blobs.keySeq().sort().toArray()
    archive('old')
    await datasets.put(ana, 'data', { upload: await uploadTree(ana, { a: 'shared', b: weights }) })
    await remove({ kind: 'dataset', ref: 'data' })
    expect((await empty())[0]).toBe(2)
    await models.register(ana, 'net', { from: { upload: await uploadTree(ana, { 'w.pt': weights }) } })
    await remove({ kind: 'model', ref: 'net' })
    expect(usedMib()).toBe(2)
    await served.services.trash.expire(Infinity)
    expect(state().blobs.keySeq().sort().toArray()).toEqual(needed)
  })

  it('refuses a model whose upload is released during the registration', async () => {
    const deps = served.world.deps()
    const content = await contentOfUpload(deps, ana, await uploadTree(ana, { 'w.pt': 'w' }))
    await served.services.storage.prune(ana, 'ana')
    await expect(addVersion(deps, ana, 'net', content)).rejects.toThrow('have just been deleted')
  })

  it('announces the quota of a mounted dataset that is deleted by force', async () => {
    const { datasets, experiments } = served.services
    await datasets.put(ana, 'data', { upload: await uploadTree(ana, { a: weights }) })
    await experiments.create(ana, { name: 'x', command: 'true', datasets: ['data:/data'] }, { dryRun: false })
    const { freed } = await remove({ kind: 'dataset', ref: 'data' }, { force: true })
    expect(freed.quota).toEqual([{ user: 'ana', bytes: used('ana') }])
    expect((await empty())[0]).toBe(2)
  })

  it('says in quota errors and pending reasons how much the trash holds', async () => {
    train('job')
    served.world.submit('pending', { owner: 'ana' })
    await remove({ kind: 'experiment', ref: 'job' })
    setQuota('user:ana', mib)
    const advice = 'Emptying the trash would free 2 MiB'
    await expect(submit()).rejects.toThrow(advice)
    expect(render(overStorage(state(), 'pending')!.text)).toContain(advice)
    await empty()
    await submit()
  })

  it("counts a team's deleted project against its quota", async () => {
    served.world.addTeam('vision', { admin: 'member' })
    const client = clientOf('admin')
    await client.call('projects.put', { params: { project: 'p' }, body: { team: 'vision' } })
    const { id: run } = await client.call('runs.create', { body: { project: 'p', name: 'r' } })
    await client.raw('runs.upload', { params: { run }, query: { path: 'w' } }, new Blob([weights]))
    setQuota('team:vision', mib)
    await remove({ kind: 'project', ref: 'p' }, { force: true }, admin)
    await publishTeamUsage(served.world.deps())
    expect(() => checkTeamStorage(state(), 'vision')).toThrow('Emptying the trash would free 2 MiB')
  })

  it('deletes outputs whose manifest is lost, and marks the figures as estimates', async () => {
    train('job')
    vi.spyOn(served.world.deps().blobs, 'open').mockRejectedValue(new Error('lost'))
    const { freed } = await remove({ kind: 'experiment', ref: 'job' }, { permanent: true })
    expect([freed.estimated, used('ana')]).toEqual([true, 0])
  })

  it('skips only one outdated measurement in a row', () => {
    const record = (read_at: number) => {
      const corrections = { ...noStorage, trash: read_at }
      served.world.log.propose(
        { type: 'user.storage', user: 'ana', corrections, read_at },
        { kind: 'system' },
      )
      return used('ana')
    }
    expect([9, 7, 8].map(record)).toEqual([9, 9, 8])
  })
})
