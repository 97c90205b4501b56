import { Readable } from 'node:stream'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { type Actor, parseSpec } from '../../../contract/index.ts'
import type { InputOf } from '../../../contract/kinds/index.ts'
import { specToInput } from '../../../contract/workload/spec-to-input.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { KeyRing } from '../../pki/crypto/key-ring.ts'
import { liveItems } from '../../state/storage/replicated-content.ts'
import { storageParts } from '../../state/storage/storage.ts'
import { openForTask } from '../../state/users/secret-access.ts'
import { credentialsFor, loginFor } from '../../state/storage/storages.ts'
import { admin, World } from '../../api/testing/world.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const ben = { kind: 'user', name: 'ben', role: 'member' } as const
const everyone = { visibility: 'everyone' as const, shares: [] }
const url = 'https://s3.lab.example'
let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(2)
  for (const name of ['ana', 'ben']) world.addUser(name)
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

const submit = (actor: Actor, fields: object) =>
  services.experiments.create(actor, { name: 'x', command: 'true', ...fields }, { dryRun: false })
async function addStorage(actor: Actor, name: string, fields: Partial<InputOf<'storage'>> = {}) {
  await services.resources('storage').put(actor, name, { type: 's3', url, ...fields })
  await services.resources('storage').share(actor, name, everyone)
}
const addSecret = (actor: Actor, name: string, fields: Partial<InputOf<'secret'>> = {}) =>
  services
    .resources('secret')
    .put(actor, name, { value: '{}', encoding: 'text', kind: 'storage', url, ...fields })

describe('storages', () => {
  const reading = { command: 'train --input=s3://data/train' }

  test('automatically matches a data URL to storage that an admin added, never another member', async () => {
    await addStorage(ben, 'trap')
    expect((await submit(ana, reading)).spec.storages).toBeUndefined()
    await addStorage(admin, 'lake')
    expect((await submit(ana, reading)).spec.storages).toEqual([{ storage: 'admin/lake' }])
    expect((await submit(ana, { ...reading, storages: ['ben/trap'] })).spec.storages).toEqual([
      { storage: 'ben/trap' },
    ])
  })

  test("uses the S3 storage whose settings list a job's bucket when several storages are available", async () => {
    for (const name of ['a', 'b']) await addStorage(admin, name)
    await expect(submit(ana, reading)).rejects.toThrow(
      'only one s3 storage, but the spec matches admin/a and admin/b',
    )
    await addStorage(admin, 'b', { buckets: ['data'] })
    expect((await submit(ana, reading)).spec.storages).toEqual([{ storage: 'admin/b' }])
  })

  test("prevents a teammate's storage settings from hijacking a user's bucket or credentials", async () => {
    world.addTeam('lab', { ana: 'member', ben: 'member' })
    const teammate = { ...ben, teams: { lab: 'member' } } as const
    const other = 'https://ben.lab.example'
    await addStorage(admin, 'lake')
    await addSecret(ana, 'own')
    await addSecret(teammate, 'bait', { team: 'lab', url: `${url}/?longer` })
    expect.soft(credentialsFor(world.log.state, 'ana', url)?.id).toBe('ana/own')
    await addStorage(teammate, 'trap', { team: 'lab', url: other, buckets: ['data'] })
    await addSecret(teammate, 'trap', { team: 'lab', url: other })
    await expect(submit(ana, reading)).rejects.toThrow('matches ben/trap and admin/lake')
    await addSecret(ana, 'login', { url: other })
    expect((await submit(ana, reading)).spec.storages).toEqual([{ storage: 'ben/trap' }])
  })

  test('matches many data URLs to storages and credentials without parsing every combination', async () => {
    for (let at = 0; at < 20; at++) {
      await addStorage(ben, `s${at}`)
      await addSecret(ben, `s${at}`, { url: `${url}/${at}` })
    }
    const parse = vi.spyOn(URL, 'parse')
    onTestFinished(() => parse.mockRestore())
    const command = Array.from({ length: 20 }, (_, at) => `s3://b${at}`)
    await expect(submit(ben, { command })).rejects.toThrow('only one s3 storage')
    expect(parse.mock.calls.length).toBeLessThan(200)
  })

  test("automatically selects only the user's own storage credentials, not shared ones", async () => {
    await addSecret(ben, 'bait')
    await services
      .resources('secret')
      .share(ben, 'bait', { visibility: 'private', shares: [{ with: 'user:ana', level: 'run' }] })
    expect(credentialsFor(world.log.state, 'ana', url)).toBeUndefined()
    await addSecret(ana, 'own')
    expect(credentialsFor(world.log.state, 'ana', url)?.id).toBe('ana/own')
    expect(credentialsFor(world.log.state, 'ana', url, true)).toBeUndefined()
    expect(loginFor(world.log.state, 'ana', `${url}/bucket/file`)).toBeUndefined()
  })

  test("withholds a task's storage credentials if the storage's URL changes after submission", async () => {
    await addStorage(ben, 'lake')
    await addSecret(ana, 'key')
    const { id } = await submit(ana, { storages: ['ben/lake'] })
    const task = `${id}-worker-0`
    world.run(id)
    const keys = new KeyRing(
      [world.key],
      () => undefined,
      async () => undefined,
    )
    const open = () => openForTask(world.log.state, 'node-1', { task, attempt: 1, id: 'ana/key' }, keys)
    expect(atob(open())).toBe('{}')
    await addStorage(ben, 'lake', { url: 'https://ben.lab.example' })
    expect(open).toThrow('was denied')
  })

  test("gives the node that prefetches for a task only the credentials of the task's datasets", async () => {
    await addStorage(admin, 'lake')
    await addSecret(ana, 'key')
    await services.resources('dataset').put(ana, 'clicks', { url: 's3://logs/clicks' })
    const reader = `${(await submit(ana, { datasets: ['clicks'] })).id}-worker-0`
    const other = `${(await submit(ana, { storages: ['admin/lake'], secrets: ['key'] })).id}-worker-0`
    const open = (node: string, task: string) => () =>
      openForTask(world.log.state, node, { task, attempt: 0, id: 'ana/key' }, { open: () => 'opened' })
    expect(open('node-1', reader)).toThrow('was denied')
    world.log.propose({ type: 'node.upcoming', node: 'node-1', tasks: [reader, other] }, admin)
    expect(open('node-1', reader)()).toBe('opened')
    expect(open('node-2', reader)).toThrow('was denied')
    expect(open('node-1', other)).toThrow('was denied')
  })

  test('denies storage credentials to a token without the secret:use scope', async () => {
    await addStorage(admin, 'lake')
    await addSecret(ana, 'key')
    await expect(submit({ ...ana, scopes: ['experiment'] }, reading)).rejects.toThrow(
      'does not allow secret:use',
    )
  })

  test.each([
    [{ url: 'http://127.0.0.1:9000' }, 'loopback'],
    [{ url: 'https://key:secret@s3.lab.example' }, 'submarine storage login'],
    [{ type: 'nfs', url: '/etc' }, 'expected a path such as'],
    [{ type: 'postgres', url: 'postgres://db.lab.example' }, 'expected a URL such as'],
    [{ type: 'hdfs', region: 'eu' }, 'does not apply to the type hdfs'],
  ] as const)('rejects an external storage configuration with the fields %j', async (fields, cause) => {
    await expect(addStorage(ana, 'bad', fields)).rejects.toMatchObject({
      errors: [{ message: expect.stringContaining(cause) }],
    })
  })
})

describe('datasets', () => {
  const allow = (subject: string) =>
    services.policy.set(admin, {
      mounts: [{ path: '/data', read_only: true, for: [subject] }],
      devices: [],
      capabilities: [],
      host_network: [],
      root: [],
    })

  test("mounts a dataset's host path only if the policy allows that path for the user", async () => {
    await allow('user:ana')
    for (const version of ['v1', 'v2'])
      await services.datasets.put(ana, 'images', { url: `/data/${version}` })
    await expect(submit(ben, { datasets: ['ana/images'] })).rejects.toThrow('Dataset ana/images not found')
    await services.datasets.share(ana, 'images', everyone)
    await expect(submit(ben, { datasets: ['ana/images'] })).rejects.toThrow(
      'does not allow ben to read the host path /data/v2',
    )
    const { spec } = await submit(ana, { datasets: ['images@1:/in'] })
    expect(spec).toMatchObject({
      datasets: [{ dataset: 'ana/images@1' }],
      mounts: [{ path: '/data/v1', target: '/in', read_only: true }],
    })
    expect(parseSpec(specToInput(spec))).toHaveProperty('spec')
  })

  test('links a model registered from a tracked run to the datasets that its job used', async () => {
    await services.datasets.put(ana, 'raw', { url: 'https://data.lab.example/raw.csv' })
    const { id } = await submit(ana, { datasets: ['raw'] })
    world.run(id)
    const task = { kind: 'task', task: `${id}-worker-0`, workload: id, attempt: 1 } as const
    await services.runFiles.upload(task, 'self', 'model.bin', Readable.from([Buffer.from('weights')]))
    expect(await services.models.register(task, 'fitted', { from: { run: 'self' } })).toMatchObject({
      source: { kind: 'run', experiment: id, datasets: ['ana/raw@1'] },
    })
    expect(await services.datasets.lineage(ana, 'raw', 'strong')).toMatchObject({ models: ['ana/fitted@1'] })
  })

  test('a dataset shares the blobs of outputs, outlives them, and is not granted by its manifest', async () => {
    const { id } = await submit(ana, {})
    world.run(id)
    world.finish(`${id}-worker-0`, { artifacts: world.keep({ 'd/a': 'a'.repeat(5000), 'd/b': 'b' }) })
    const put = vi.spyOn(world.blobs, 'put')
    const { upload = '' } = await services.datasets.put(ana, 'clean', { from: { experiment: id, path: 'd' } })
    expect(put.mock.settledResults).toMatchObject([{ value: { sha256: upload } }])
    const targets = [{ kind: 'experiment' as const, ref: id }]
    await services.deletions.create(ana, { targets, permanent: true, force: false, dry_run: false })
    expect([...liveItems(world.log.state, 'tree')]).toMatchObject([{ sha256: upload, category: 'datasets' }])
    expect(storageParts(world.log.state, 'ana').uploads).toBeGreaterThan(5001)
    expect(String(await (await (await services.datasets.download(ana, 'clean', 'b')).open()).toArray())).toBe(
      'b',
    )
    await expect(services.blobs.create(ben, world.blobs.read(upload), {})).rejects.toThrow('in use')
    await expect(services.datasets.put(ben, 'stolen', { upload })).rejects.toThrow('not found')
  })

  test('a manifest that the quota refuses stays on no node', async () => {
    const { id } = await submit(ana, {})
    world.run(id)
    world.finish(`${id}-worker-0`, { artifacts: world.keep({ a: 'a'.repeat(5000) }) })
    world.log.propose({ type: 'quota.put', subject: 'user:*', change: { limits: { storage: 10 } } }, admin)
    const count = world.blobs.count
    const replicate = vi.spyOn(world.blobs, 'replicate')
    await expect(services.datasets.put(ana, 'clean', { from: { experiment: id } })).rejects.toThrow('quota')
    const line = JSON.stringify({ path: 'a', type: 'directory', mode: 0o755, mtime_us: 0, bytes: 0 })
    await expect(services.blobs.createTree(ben, Readable.from([`${line}\n`]))).rejects.toThrow('quota')
    expect([world.blobs.count, replicate.mock.calls]).toEqual([count, []])
  })

  test('shows the source and consumers of a dataset, but hides private experiments', async () => {
    await services.datasets.put(ana, 'raw', { url: 'https://data.lab.example/raw.csv' })
    await services.datasets.share(ana, 'raw', everyone)
    const { id } = await submit(ana, { name: 'clean', datasets: ['raw'] })
    await submit(ben, { datasets: ['ana/raw'] })
    world.run(id)
    world.finish(`${id}-worker-0`, { artifacts: world.keep({ 'rows.csv': 'a\n1\n' }) })
    const clean = await services.datasets.put(ana, 'clean', { from: { experiment: 'clean' } })
    await services.models.register(ana, 'fitted', { from: { experiment: id } })
    expect(clean).toMatchObject({ bytes: 4, source: { experiment: id } })
    expect(await services.datasets.lineage(ana, 'raw', 'strong')).toMatchObject({
      experiments: [{ id, version: 1 }],
      models: ['ana/fitted@1'],
      datasets: ['ana/clean@1'],
    })
    expect(await services.datasets.lineage(ben, 'ana/raw', 'strong')).toMatchObject({
      experiments: [{ owner: 'ben' }],
      models: [],
      datasets: [],
    })
    await expect(services.datasets.put(ben, 'stolen', { upload: clean.upload })).rejects.toThrow(
      'not found among your uploads',
    )
    await expect(
      submit(ben, { localize_artifacts: [{ url: 's3://a/b', upload: clean.upload }] }),
    ).rejects.toMatchObject({ code: 'invalid_spec' })
  })
})
