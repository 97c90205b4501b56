import { once } from 'node:events'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { type Actor, ProblemError } from '../../../../contract/index.ts'
import type { HubImport } from '../../../../contract/serving/hub.ts'
import { createBlobs } from '../../../api/blobs.ts'
import { admin, World } from '../../../api/testing/world.ts'
import { ResumableUploads } from '../../../api/uploads.ts'
import { storageOf } from '../../../state/storage/storage.ts'
import { MirrorService } from '../../mirror/service.ts'
import { HubImports } from './imports.ts'
import { commit, HubDouble, weights } from '../testing/hub.ts'

const [ana, bob] = ['ana', 'bob'].map((name): Actor => ({ kind: 'user', name, role: 'member' })) as [
  Actor,
  Actor,
]

describe('importing a model from the hub', () => {
  let world: World
  let hub: HubDouble
  let imports: HubImports

  async function start(options: { url?: string; leaseMs?: number } = {}) {
    const url = options.url ?? (await hub.start())
    const services = { blobs: createBlobs(world.deps()), uploads: new ResumableUploads(world.deps()) }
    onTestFinished(() => services.uploads.close())
    imports = new HubImports(world.deps(), services, new MirrorService(world.deps()), {
      retryMs: 1,
      leaseMs: 60_000,
      ...options,
      url,
    })
    onTestFinished(() => imports.close())
  }
  beforeEach(async () => {
    world = await World.create(1)
    onTestFinished(() => world.close())
    for (const name of ['ana', 'bob']) world.addUser(name)
    hub = new HubDouble()
    onTestFinished(() => hub.stop())
    await start()
  })

  async function imported(actor: Actor, request: Partial<HubImport> = {}, model = 'tiny') {
    for (;;) {
      const { version } = await imports.import(actor, model, { source: 'hf://org/tiny', ...request })
      if (version) return version
    }
  }

  it('checks in a dry run whether an endpoint could serve a model, and stores nothing', async () => {
    const dryRun = (memory: string) =>
      imports.import(ana, 'tiny', {
        source: 'hf://org/tiny',
        dry_run: true,
        endpoint: { name: 'chat', resources: { memory } },
      })
    expect(await dryRun('1Gi')).toMatchObject({
      version: null,
      total_bytes: 5010,
      fit: { runtime: 'llama.cpp' },
    })
    await expect(dryRun('9000Gi')).rejects.toMatchObject({ code: 'never_fits' })
    expect([world.log.state.resources.size, world.log.state.blobs.size]).toEqual([0, 0])
  })

  it('downloads a Hugging Face model once for all users, and records its commit', async () => {
    const [first, second] = await Promise.all([imported(ana, { aliases: ['best'] }), imported(bob)])
    expect(first).toMatchObject({
      model: 'ana/tiny',
      aliases: ['best'],
      format: 'gguf',
      files: 2,
      source: { kind: 'hub', repository: 'org/tiny', commit },
    })
    expect(second).toMatchObject({ model: 'bob/tiny', bytes: first.bytes })
    expect(await imported(ana)).toMatchObject({ version: 1 })
    expect(hub.downloads).toHaveLength(1)
    expect(storageOf(world.log.state, 'bob').used).toBeGreaterThan(weights.length)
  })

  it('gives a gated Hugging Face model only to users whose own token the hub accepts', async () => {
    hub.token = 'hf_private'
    await imported(ana, { token: hub.token })
    expect(hub.downloads[0]?.headers.authorization).toBeUndefined()
    expect(JSON.stringify(world.log.state)).not.toContain(hub.token)
    await expect(imported(bob)).rejects.toThrow('denied access to org/tiny without a token')
    await expect(imported(bob, { token: 'hf_other' })).rejects.toThrow('with your token')
    expect(await imported(bob, { token: hub.token })).toMatchObject({ model: 'bob/tiny' })
  })

  it('reuses no gated weights for a commit whose largest file is public', async () => {
    hub.token = 'hf_private'
    await imported(ana, { token: hub.token })
    hub.commit = 'd'.repeat(40)
    hub.files['README.md'] = '#'.repeat(2 * weights.length)
    await expect(imported(bob)).rejects.toThrow('denied access')
    await imported(ana, { token: hub.token })
    await expect(imported(bob)).rejects.toThrow('denied access')
  })

  it('resumes an interrupted model download', async () => {
    hub.send = (response, rest) => void response.write(rest.slice(0, 600), () => response.end())
    expect(await imported(ana)).toMatchObject({ format: 'gguf' })
    expect(hub.downloads.slice(0, 3).map(({ headers }) => headers.range)).toEqual([
      undefined,
      'bytes=600-',
      'bytes=1200-',
    ])
  })

  it('downloads no weights for another name of a repository, or for a commit that changes only its README', async () => {
    await imported(ana, { source: 'hf://tiny' })
    await imported(bob, { source: 'hf://Org/Tiny' })
    hub.commit = 'd'.repeat(40)
    hub.files['README.md'] = '# New'
    expect(await imported(bob)).toMatchObject({ version: 2, source: { commit: hub.commit } })
    expect(hub.downloads).toHaveLength(1)
  })

  it("continues a download after an expired URL of the hub's storage, and after its rate limit", async () => {
    hub.send = (response, rest) => {
      hub.failures = [403, ...Array<number>(12).fill(429), 503]
      response.end(rest.slice(0, 3000))
    }
    await imported(ana)
    expect(hub.downloads.map(({ headers }) => headers.range)).toEqual([undefined, 'bytes=3000-'])
  })

  it('continues a failed model download after a restart of the agent', async () => {
    hub.send = (response, rest) => void response.end(rest === weights ? rest.slice(0, 600) : '')
    await expect(imported(ana)).rejects.toThrow('was interrupted')
    hub = new HubDouble()
    onTestFinished(() => hub.stop())
    await start()
    await imported(ana)
    expect(hub.downloads.map(({ headers }) => headers.range)).toEqual(['bytes=600-'])
  })

  it.each<[string, HubDouble['send'], string]>([
    ['corrupt content', (response, rest) => void response.end(rest.toUpperCase()), 'size and checksum'],
    ['too many bytes', (response, rest) => void response.end(`${rest}w`), 'size and checksum'],
    ['an empty file', (response) => void response.end(), 'was interrupted'],
  ])('registers no model if the Hugging Face hub sends %s', async (_, send, error) => {
    hub.send = send
    await expect(imported(ana)).rejects.toThrow(error)
    expect(world.log.state.resources.size).toBe(0)
    expect([...world.log.state.blobs.values()].filter(({ bytes }) => bytes > 1000)).toEqual([])
  })

  it.each(['../../etc/cron.d/x', '/etc/passwd', 'a//b', 'tiny.gguf/x', 'x'.repeat(300), 'a\u001b[2J'])(
    'rejects a Hugging Face model with the unsafe file name %j',
    async (name) => {
      hub.files[name] = 'x'
      await expect(imported(ana)).rejects.toMatchObject({ code: 'hub_failed' })
      expect(hub.downloads).toEqual([])
    },
  )

  it('checks disk space and the storage quota before downloading a model', async () => {
    world.space.check = (_share?: number, bytes = 0) => {
      if (bytes > 1000) throw new ProblemError('disk_low')
    }
    await expect(imported(ana)).rejects.toMatchObject({ code: 'disk_low' })
    world.log.propose(
      { type: 'quota.put', subject: 'user:ana', change: { limits: { storage: 1000 } } },
      admin,
    )
    await expect(imported(ana)).rejects.toMatchObject({ code: 'storage_quota_exceeded' })
    expect(hub.downloads).toEqual([])
  })

  it('reports model import progress, limits imports per user, and cancels abandoned imports', async () => {
    await start({ leaseMs: 1500 })
    let closed: Promise<unknown> | undefined
    hub.send = (response, rest) => {
      closed = once(response, 'close')
      response.write(rest.slice(0, 600))
    }
    const requestImport = (model: string) => imports.import(ana, model, { source: 'hf://org/tiny/tiny.gguf' })
    const [first, , third] = await Promise.allSettled(['a', 'b', 'c'].map(requestImport))
    expect(first).toMatchObject({ value: { version: null } })
    expect(third).toMatchObject({ reason: { code: 'limit_exceeded' } })
    await expect
      .poll(() => requestImport('a'), { timeout: 20_000 })
      .toMatchObject({ bytes: 600, total_bytes: weights.length, version: null })
    await closed
  })

  it('uses only the configured model hub, and explains how to work offline', async () => {
    await expect(imported(ana, { hub: 'http://10.0.0.1' })).rejects.toThrow(
      'Your HF_ENDPOINT is http://10.0.0.1',
    )
    await start({ url: 'http://127.0.0.1:2' })
    await expect(imported(ana)).rejects.toMatchObject({
      message: 'The agent cannot reach 127.0.0.1:2 (ECONNREFUSED).',
      hint: expect.stringContaining('hf download'),
    })
  })
})
