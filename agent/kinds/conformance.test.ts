// Every kind of resource must pass this suite. It runs over HTTP, with the real state machine.
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest'
import { createClient, limits, type Sharing, type WatchEvent } from '../../contract/index.ts'
import { createOnly } from '../../contract/api/resource-client.ts'
import { resourcesPerUser, versionsRetained } from '../../contract/kinds/define.ts'
import { notificationLimits } from '../../contract/kinds/notification.ts'
import { type KindName, kinds, type ResourceOf } from '../../contract/kinds/index.ts'
import { admin } from '../api/testing/world.ts'
import { serve, type Served } from '../http/testing/served.ts'
import { keyId, openEnvelope, rewrap } from '../pki/crypto/envelope.ts'
import { newClusterKey } from '../pki/crypto/seal.ts'
import { Backups } from '../recovery/backups.ts'
import { openBackup } from '../recovery/content.ts'
import { passphraseKey } from '../recovery/passphrase.ts'
import { unusedUploads } from '../state/storage/blobs.ts'
import { resourceContext, sealedDigest, sealedIn } from '../state/nodes/sealed.ts'
import type { Ref } from '../state/state.ts'
import { imageLines, isHistory, readImage, Tables } from '../store/metadata/snapshot.ts'
import { tableOf } from './index.ts'
import { workOf } from '../state/resources/rules.ts'
import type { Project } from '../../contract/kinds/project.ts'

type User = 'ana' | 'ben'
let served: Served
let tokens: Record<User, string>
beforeAll(async () => {
  served = await serve({ nodes: 1 })
})
afterAll(() => served.close())
afterEach(async () => {
  vi.restoreAllMocks()
  await served.reset()
})

const clientOf = (user: User) =>
  createClient((url, init) =>
    served.fetch(url, {
      ...init,
      headers: { ...(init.headers as object), authorization: `Bearer ${tokens[user]}` },
    }),
  )
const sharedWithBen = (level: Sharing['shares'][number]['level']): Sharing => ({
  visibility: 'private',
  shares: [{ with: 'user:ben', level }],
})

describe.each(Object.values(kinds))('$kind', ({ kind, plural, versioned, examples: [first, second] }) => {
  // Members cannot own or change compute clusters. compute/compute.test.ts covers their access rules.
  const isAdminOnly = kind === 'compute'
  const refused = isAdminOnly ? 403 : 404
  beforeEach(() => {
    const { world } = served
    world.addUser('ana', isAdminOnly ? 'admin' : 'member')
    world.addUser('ben')
    tokens = { ana: world.apiToken('ana', { id: 'a' }), ben: world.apiToken('ben', { id: 'b' }) }
  })
  type Reply = ResourceOf<KindName> & { items: ResourceOf<KindName>[]; next_page_token: string | null }
  async function send(user: User, method: string, url: string, body?: object, more: object = {}) {
    const json = body ? { 'content-type': 'application/json' } : {}
    const headers = { authorization: `Bearer ${tokens[user]}`, ...json, ...more }
    const response = await served.fetch(`/api/v2/${plural}${url}`, {
      method,
      headers,
      body: JSON.stringify(body),
    })
    return { status: response.status, body: (await response.json().catch(() => undefined)) as Reply }
  }
  const put = (name = 'x', body: object = first, headers = {}) =>
    send('ana', 'PUT', `/${name}`, body, headers)
  /** The statuses of reading, updating, sharing and deleting ana's resource as ben. */
  async function asBen(): Promise<number[]> {
    const { sharing } = (await send('ana', 'GET', '/x')).body
    return [
      (await send('ben', 'GET', '/ana%2Fx')).status,
      (await send('ben', 'PUT', '/ana%2Fx', second)).status,
      (await send('ben', 'PUT', '/ana%2Fx/sharing', sharing)).status,
      (await send('ben', 'DELETE', '/ana%2Fx')).status,
    ]
  }
  const rows = () => served.world.log.state.resources
  /** No shipped example refers to anything, so the tests add a reference to the next resource that is written. */
  const referringTo = (ref: Ref) => vi.spyOn(tableOf(kind), 'refs').mockReturnValue([ref])

  test('creates, updates and deletes a resource, each with an event and an audit record', async () => {
    expect((await put('x', { ...first, description: 'mine' })).body).toMatchObject({
      id: 'ana/x',
      version: 1,
    })
    expect((await put('x', second)).body).toMatchObject({ version: 2, description: 'mine' })
    await send('ana', 'PUT', '/x/sharing', sharedWithBen('read'))
    expect((await send('ana', 'DELETE', '/x')).status).toBe(204)
    expect((await send('ana', 'GET', '/x')).status).toBe(404)
    const { events, audit } = served.world.log
    const generic = events.filter(({ text }) => text.key.startsWith('resource.'))
    expect(generic.slice(-4).map(({ code }) => code)).toEqual(
      ['created', 'updated', 'shared', 'deleted'].map((verb) => `${kind}.${verb}`),
    )
    const digest = expect.any(String)
    expect(audit.slice(-4)).toMatchObject([
      {
        action: `${kind}.put`,
        actor: 'user:ana',
        object: { kind, id: 'ana/x' },
        before: null,
        after: digest,
      },
      { action: `${kind}.put`, before: audit.at(-4)?.after, after: digest },
      { action: `${kind}.share` },
      { action: `${kind}.delete`, before: digest, after: null },
    ])
  })

  test('hides a private resource from other users in reads, lists and events', async () => {
    const missing = await send('ben', 'GET', '/ana%2Fx')
    await put()
    expect(await asBen()).toEqual([404, refused, 404, 404])
    expect({ ...(await send('ben', 'GET', '/ana%2Fx')).body, request_id: '' }).toEqual({
      ...missing.body,
      request_id: '',
    })
    expect(JSON.stringify(await send('ben', 'GET', '/x'))).not.toContain('ana')
    expect((await send('ben', 'PUT', '/ana%2Fnew', first)).status).toBe(refused)
    expect((await send('ben', 'GET', '')).body.items).toEqual([])
    const visibleEvents = async (user: User) =>
      (await clientOf(user).call('events.list', {})).items.filter(({ subject }) => subject.kind === kind)
    const created = (await visibleEvents('ana')).length
    expect([created > 0, await visibleEvents('ben')]).toEqual([true, []])
    await send('ana', 'DELETE', '/x')
    expect([(await visibleEvents('ana')).length, await visibleEvents('ben')]).toEqual([created + 1, []])
  })

  test.for([
    ['read', [200, 403, 403, 403]],
    ['run', [200, 403, 403, 403]],
    ['write', [200, 200, 403, 403]],
    ['admin', [200, 200, 200, 204]],
  ] as const)('enforces the permissions of a resource shared with %s access', async ([level, statuses]) => {
    await put()
    await send('ana', 'PUT', '/x/sharing', sharedWithBen(level))
    expect(await asBen()).toEqual(isAdminOnly ? [200, 403, 403, 403] : statuses)
  })

  test("rejects an in-flight write to a resource if the user's access was just revoked", async () => {
    await put()
    const ben = { kind: 'user', name: 'ben', role: 'member' } as const
    const late = { type: 'resource.share', kind, id: 'ana/x', sharing: sharedWithBen('admin') } as const
    expect(() => served.world.log.propose(late, ben)).toThrow('Permission denied')
  })

  if (!isAdminOnly)
    test("revokes a creator's access to a team resource only if they leave the team", async () => {
      const { world } = served
      world.addTeam('vision', { ana: 'member', ben: 'member' })
      for (const user of ['ana', 'ben'] as const) await send(user, 'PUT', '/x', { ...first, team: 'vision' })
      world.log.propose({ type: 'team.member', team: 'vision', user: 'ben', role: null }, admin)
      expect((await send('ben', 'PUT', '/x', second)).status).toBe(404)
      world.log.propose({ type: 'team.delete', name: 'vision' }, admin)
      expect([(await send('ana', 'GET', '/x')).body.team, (await send('ben', 'GET', '/x')).status]).toEqual([
        null,
        404,
      ])
    })

  test('honors If-Match when a resource is updated, shared or deleted', async () => {
    const stale = { 'if-match': `"${(await put()).body.resource_version}"` }
    const { status, body } = await put('x', second, stale)
    expect(status).toBe(200)
    expect((await put('x', first, stale)).status).toBe(412)
    expect([
      (await put('x', first, createOnly)).status,
      (await put('new', first, createOnly)).status,
    ]).toEqual([412, 200])
    expect((await put('missing', first, stale)).status).toBe(412)
    expect((await send('ana', 'PUT', '/x/sharing', sharedWithBen('read'), stale)).status).toBe(412)
    expect((await send('ana', 'DELETE', '/x', undefined, stale)).status).toBe(412)
    expect(
      (await send('ana', 'DELETE', '/x', undefined, { 'if-match': `"${body.resource_version}"` })).status,
    ).toBe(204)
  })

  test('applies a request with an Idempotency-Key once', async () => {
    const key = { 'idempotency-key': 'k' }
    await put('x', first, key)
    await put('x', second)
    expect(await put('x', first, key)).toMatchObject({ status: 200, body: { version: 2 } })
    expect((await put('x', second, key)).body).toMatchObject({ code: 'idempotency_mismatch' })
    expect((await put('y', first, key)).body).toMatchObject({ code: 'idempotency_mismatch' })
    if (!isAdminOnly) expect((await send('ben', 'PUT', '/x', first, key)).body).toMatchObject({ id: 'ben/x' })
  })

  test('paginates lists of API resources, and limits how many each user can create', async () => {
    served.world.report('node-1', { state_level: 4 })
    const length = kind === 'notification' ? notificationLimits.perUser : resourcesPerUser
    const names = Array.from({ length }, (_, at) => `r${at}`)
    for (const name of names) await put(name)
    expect((await put('more')).body).toMatchObject({ code: 'limit_exceeded' })
    const one = (await send('ana', 'GET', `?page_size=${length - 2}`)).body
    const two = (await send('ana', 'GET', `?page_size=150&page_token=${one.next_page_token}`)).body
    expect([...one.items, ...two.items].map(({ name }) => name)).toEqual(names.toSorted())
    expect(two.next_page_token).toBeNull()
  })

  test.for(['a%2Fb%2Fc', '-x', 'x%00', 'x@1', 'x'.repeat(64)])(
    'rejects the invalid resource name %s',
    async (name) => {
      expect((await put(name)).status).toBe(400)
    },
  )

  test('sends watch events for a resource only while the user can read it', async () => {
    const resource_version = served.world.log.index
    await put()
    await send('ana', 'PUT', '/x/sharing', sharedWithBen('read'))
    await put('x', second)
    await send('ana', 'PUT', '/x/sharing', { visibility: 'private' })
    await send('ana', 'DELETE', '/x')
    async function watched(user: User): Promise<WatchEvent['type'][]> {
      const types: WatchEvent['type'][] = []
      const done = new AbortController()
      onTestFinished(() => done.abort())
      const query = { kinds: kind, resource_version }
      for await (const { data } of clientOf(user).events('watch', { query, signal: done.signal })) {
        if (data.kind === 'bookmark') break
        expect(data).toMatchObject({ kind, object: { id: 'ana/x' } })
        expect(kinds[kind].resource.strict().safeParse(data.object).error).toBeUndefined()
        types.push(data.type)
      }
      return types
    }
    expect(await watched('ana')).toEqual(['ADDED', 'MODIFIED', 'MODIFIED', 'MODIFIED', 'DELETED'])
    expect(await watched('ben')).toEqual(['ADDED', 'MODIFIED', 'DELETED'])
  })

  test('restores a resource from a snapshot and from a backup', async () => {
    await put()
    await put('x', second)
    const { log, cluster, key } = served.world
    const tables = new Tables()
    for await (const line of readImage(imageLines(log.state, [])))
      if (!isHistory(line)) tables.add(line.table, line.key, line.row)
    expect(tables.state().resources.toObject()).toEqual(rows().toObject())

    const directory = await mkdtemp(path.join(tmpdir(), 'kinds-'))
    onTestFinished(() => rm(directory, { recursive: true }))
    const kdf = { name: 'argon2id', salt: 'A'.repeat(22), memory: 8192, passes: 1, parallelism: 1 } as const
    const image = () => ({ index: log.index, data: imageLines(log.state, []) })
    const stores = {
      blobs: { open: () => Promise.reject(new Error('no files')) },
      streams: { local: { find: async () => undefined } },
    }
    const backups = new Backups({ cluster, ...stores, image, clusterKey: () => key, version: '1' })
    const file = path.join(directory, 'backup')
    await writeFile(
      file,
      await backups.make({ key: (await passphraseKey('passphrase', kdf)).toString('base64url'), kdf }),
    )
    expect((await openBackup(file, 'passphrase')).state.resources.toObject()).toEqual(rows().toObject())
  })

  test('re-encrypts a resource during a key rotation without changing its content', async () => {
    const { log, key: old } = served.world
    const { resource_version: _, ...before } = (await put()).body
    const open = (key: Buffer) =>
      rows()
        .map((row) => row.sealed && openEnvelope(key, row.sealed, resourceContext(row)))
        .first()
    const plaintext = open(old)
    const key = newClusterKey()
    const texts = [...sealedIn(log.state)].map(({ table, id, sealed, context }) => ({
      table,
      id,
      from: sealedDigest(sealed),
      ...rewrap(old, key, sealed, context),
    }))
    log.propose({ type: 'clusterKey.rotate', key: keyId(key), texts }, admin)
    expect((await send('ana', 'GET', '/x')).body).toMatchObject(before)
    expect(open(key)).toBe(plaintext)
    if (plaintext) expect(() => open(old)).toThrow()
  })

  test("retains the uploaded files that a resource refers to, and rejects other users' uploads", async () => {
    const { log } = served.world
    const sha256 = 'a'.repeat(64)
    log.propose({ type: 'blob.create', sha256, bytes: 1, holders: ['node-1'], by: 'user:ana' }, admin)
    const unused = () => unusedUploads(log.state, '2100-01-01T00:00:00.000Z')
    expect(unused()).toEqual([sha256])
    referringTo(`blob:${sha256}`)
    expect((await send('ben', 'PUT', '/x', first)).status).toBe(refused)
    await put()
    expect(unused()).toEqual([])
    await send('ana', 'DELETE', '/x')
    await served.services.trash.expire(Date.parse('2100-01-01'))
    // The trash releases the upload at once.
    expect(unused()).toEqual([...log.state.blobs.keys()])
  })

  describe('deletion', () => {
    const isRestorable = ['project', 'model', 'dataset', 'notebook', 'volume'].includes(kind)
    const isCredential = kind === 'secret' || kind === 'notification'
    const remove = (more = {}, user: User = 'ana') =>
      clientOf(user).call('deletions.create', { body: { targets: [{ kind, ref: 'ana/x' }], ...more } })
    const trashOf = async (user: User) => (await clientOf(user).call('trash.list', {})).items
    const restore = (entry = 'x', body = {}, user: User = 'ana') =>
      clientOf(user).call('trash.restore', { params: { entry }, body })
    const purge = (user: User, ref: string) =>
      clientOf(user).call('deletions.create', { body: { targets: [{ kind: 'trash', ref }] } })
    beforeEach(async () => {
      await put()
    })

    test('deletes exactly the objects of the plan, and nothing if the plan has changed', async () => {
      await put('y')
      const stale = await remove({ dry_run: true })
      await put('x', second)
      const before = rows()
      await expect(remove({ digest: stale.digest })).rejects.toMatchObject({ code: 'precondition_failed' })
      const plan = await remove({ dry_run: true })
      expect(rows()).toBe(before)
      const { trash } = await remove({ digest: plan.digest })
      const gone = [...before.filter((row, key) => rows().get(key) !== row).values()]
      const action = isRestorable ? 'trash' : 'delete'
      expect(plan.objects).toMatchObject(
        gone.map((row) => ({ kind: row.kind, id: row.id, owner: row.owner, action })),
      )
      expect([gone.length, trash.length]).toEqual([1, Number(isRestorable)])
      expect([...served.world.log.state.trash.keys()]).toEqual(trash)
      expect(plan.freed.disk === null).toBe(!isAdminOnly)
    })

    test("needs the owner's override for a resource in use, unless it is a credential", async () => {
      referringTo(`${kind}:ana/x`)
      expect((await send('ben', 'PUT', '/y', first)).status).toBe(refused)
      await put('y')
      await send('ana', 'PUT', '/x/sharing', sharedWithBen('admin'))
      expect((await remove({ dry_run: true })).dependants).toMatchObject([
        { name: 'ana/y', blocks: !isCredential },
      ])
      if (!isCredential) await expect(remove()).rejects.toThrow(`in use by ${kind} ana/y`)
      if (!isCredential && !isAdminOnly)
        await expect(remove({ force: true }, 'ben')).rejects.toThrow(`a private ${kind} of ana`)
      await remove({ force: !isCredential })
      expect([...rows().keys()]).toEqual([`${kind}:ana/y`])
    })

    if (!isRestorable) return

    test('restores the same content, versions and shares', async () => {
      await put('x', second)
      // A restored project shares no jobs.
      const {
        resource_version: _,
        job_shares: _shares,
        own_jobs: _jobs,
        ...before
      }: Reply & Partial<Pick<Project, 'job_shares' | 'own_jobs'>> = (
        await send('ana', 'PUT', '/x/sharing', sharedWithBen('read'))
      ).body
      const { past, sealed } = rows().first() ?? {}
      expect(sealed, 'a secret in the trash').toBeUndefined()
      await send('ana', 'DELETE', '/x')
      expect((await send('ben', 'GET', '/ana%2Fx')).status).toBe(404)
      await restore()
      expect((await send('ben', 'GET', '/ana%2Fx')).body).toMatchObject(before)
      expect([rows().first()?.past, await trashOf('ana')]).toEqual([past, []])
    })

    test('hides the trash from other users, whatever was shared with them', async () => {
      await send('ana', 'PUT', '/x/sharing', { ...sharedWithBen('admin'), visibility: 'everyone' })
      await expect(remove({ permanent: true }, 'ben')).rejects.toMatchObject({ code: 'forbidden' })
      const [entry = ''] = (await remove()).trash
      expect([await trashOf('ben'), (await purge('ben', 'user:*')).objects]).toEqual([[], []])
      for (const ref of [entry, 'ana/x']) {
        await expect(restore(ref, {}, 'ben')).rejects.toMatchObject({ code: 'not_found' })
        await expect(purge('ben', ref)).rejects.toMatchObject({ code: 'not_found' })
      }
      expect(JSON.stringify(await send('ben', 'GET', '/ana%2Fx'))).not.toContain('trash')
      expect(JSON.stringify(await send('ana', 'GET', '/x'))).toContain(`trash restore ${entry}`)
      await purge('ana', entry)
      expect(JSON.stringify(await clientOf('ben').call('events.list', {}))).not.toContain('ana/x')
    })

    test('frees the name at once, and refuses a restore onto it', async () => {
      await remove()
      expect((await put('x', second)).body.version).toBe(1)
      const before = rows()
      await expect(restore()).rejects.toMatchObject({ code: 'already_exists' })
      expect(rows()).toBe(before)
      expect(await restore('x', { name: 'old' })).toMatchObject({ id: 'ana/old' })
      expect((await send('ana', 'GET', '/old')).status).toBe(200)
    })

    test('retains its uploads in the trash until the entry expires', async () => {
      const { log } = served.world
      const sha256 = 'a'.repeat(64)
      log.propose({ type: 'blob.create', sha256, bytes: 1, holders: ['node-1'], by: 'user:ana' }, admin)
      log.propose({ type: 'retention.set', change: { trash: { max_age: 40 * 86_400 } } }, admin)
      referringTo(`blob:${sha256}`)
      await put('x', second)
      await remove()
      const end = Date.parse((await trashOf('ana'))[0]?.deleted_at ?? '') + 40 * 86_400_000
      const isRetained = () => log.state.blobs.has(sha256) && !unusedUploads(log.state, '2100').length
      await served.services.trash.expire(end - 1)
      await served.services.trash.expire(end + 2, end + 1)
      expect([log.state.trash.size, isRetained()]).toEqual([1, true])
      await served.services.trash.expire(end)
      expect([log.state.trash.size, isRetained()]).toEqual([0, false])
    })
  })

  if (!isAdminOnly)
    test("retains a deleted user's resources, except personal credentials", async () => {
      served.world.addTeam('vision', { ana: 'member', ben: 'member' })
      await put('personal')
      await put('common', { ...first, team: 'vision' })
      served.world.log.propose({ type: 'user.delete', name: 'ana' }, admin)
      expect(rows().has(`${kind}:ana/personal`)).toBe(kind !== 'secret' && kind !== 'notification')
      const personal = rows().get(`${kind}:ana/personal`)
      expect(personal && workOf(personal)?.isActive(personal)).toBeFalsy()
      expect((await send('ben', 'GET', '/ana%2Fcommon')).status).toBe(200)
    })

  test('retains earlier versions of a resource only if its kind is versioned', async () => {
    // From state level 5 on, some kinds retain all versions.
    served.world.report('node-1', { state_level: 4 })
    // Notebooks retain more versions, and always the first one.
    const [retained, oldest] =
      kind === 'notebook' ? [limits.notebookVersions, 1] : [kind === 'template' ? 5 : versionsRetained, 2]
    for (let at = 0; at <= retained; at++) await put('x', { ...first, description: `v${at + 1}` })
    if (!versioned) return expect(rows().first()?.past).toEqual([])
    const { items } = (await send('ana', 'GET', '/x/versions')).body
    expect([items.length, items[0]?.version]).toEqual([retained, retained + 1])
    expect((await send('ana', 'GET', `/x@${oldest}`)).body).toMatchObject({
      version: oldest,
      description: `v${oldest}`,
    })
    const dropped = retained + 1 - [...items, null].findIndex((one, at) => one?.version !== retained + 1 - at)
    expect((await send('ana', 'GET', `/x@${dropped}`)).status).toBe(404)
    expect((await send('ben', 'GET', '/ana%2Fx/versions')).status).toBe(404)
    expect((await put()).body.version, 'a PUT that changes nothing').toBe(retained + 1)
  })
})
