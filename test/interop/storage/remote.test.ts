import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { buffer, text } from 'node:stream/consumers'
import { inspect } from 'node:util'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { openRemote } from '../../../agent/external-storage/open.ts'
import type { Connection, Remote } from '../../../agent/external-storage/remote.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { type Lan, startLan } from '../../docker/lan.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { startAzurite, startHdfs, startS3 } from './servers.ts'

const servers = ['s3', 'azure', 'hdfs'] as const
type Type = (typeof servers)[number] | 'nfs'

const put = (remote: Remote, key: string, content: string | Buffer) =>
  remote.write(key, Readable.from([Buffer.from(content)]))
const keys = async (remote: Remote, key: string) =>
  (await Array.fromAsync(remote.list(key))).map((one) => one.key)

/** Returns the problem's code, message and hint, after checking that nothing in it is a credential. */
async function failure(work: Promise<unknown>, ...secrets: string[]): Promise<string> {
  const error = await work.catch((thrown: unknown) => thrown)
  if (!(error instanceof ProblemError)) throw new Error(`Expected a ProblemError: ${inspect(error)}`)
  for (const secret of secrets) expect(inspect(error, { depth: 9 })).not.toContain(secret)
  return `${error.code}: ${error.message} ${error.hint}`
}

describe('storage clients', allOf(needs.namespaces, commands('micromamba', 'java', 'mvn')), () => {
  let lan: Lan
  let share: string
  let s3: Awaited<ReturnType<typeof startS3>>
  let azure: Awaited<ReturnType<typeof startAzurite>>
  let hdfs: Awaited<ReturnType<typeof startHdfs>>

  beforeAll(async () => {
    lan = await startLan(1)
    share = await mkdtemp(path.join(tmpdir(), 'submarine-share-'))
    s3 = await startS3(lan.hosts[0]!)
    azure = await startAzurite(lan.hosts[0]!, { tls: true })
    hdfs = await startHdfs(lan.hosts[0]!)
  }, 20 * 60_000)

  afterAll(async () => {
    for (const started of [s3, azure, hdfs, lan] as ({ stop(): Promise<void> } | undefined)[])
      await started?.stop()
    await rm(share, { recursive: true })
  })

  function open(type: Type, changes: Partial<Connection> = {}): Promise<Remote> {
    const connection = {
      s3: { url: s3.secureUrl, ca: s3.ca, credentials: s3.credentials },
      azure: { url: azure.url, ca: azure.ca, credentials: azure.credentials },
      hdfs: { url: hdfs.url, credentials: hdfs.credentials },
      nfs: { url: share, credentials: {} },
    }[type]
    return openRemote({ id: 'lab', type, ...connection, ...changes })
  }

  /** Starts an HTTP server that plays a hostile or broken storage, and returns its URL. */
  async function serve(address: string, listener: RequestListener): Promise<string> {
    const server = createServer(listener).listen(0, address)
    await once(server, 'listening')
    onTestFinished(() => void server.close().closeAllConnections())
    return `http://${address}:${(server.address() as AddressInfo).port}`
  }

  describe.each([...servers, 'nfs'] as const)('file operations on %s', (type) => {
    test('writes, lists, reads, replaces and deletes files on external storage', async () => {
      const remote = await open(type)
      await remote.check()
      const names = ['a b+c%20&d=#?.txt', 'b', 'c', 'deep/er/数据', 'empty'].map(
        (name) => `data/tree/${name}`,
      )
      for (const key of [...names, 'data/tree-2']) await put(remote, key, key.endsWith('empty') ? '' : key)
      expect(await keys(remote, 'data/tree')).toEqual(names)
      expect(await keys(remote, 'data')).toEqual(expect.arrayContaining(names))
      expect(await keys(remote, 'data/tre')).toEqual([])
      const children = await Array.fromAsync(remote.children('data/tree'))
      expect(children).toHaveLength(5)
      expect(children).toContainEqual({ name: 'deep', type: 'directory', bytes: 0 })
      expect(children).toContainEqual({ name: 'b', type: 'file', bytes: 11 })
      for (const key of ['data/tre', 'data/tree/b'])
        expect(await Array.fromAsync(remote.children(key))).toEqual([])
      for (const key of names)
        expect(await text((await remote.read(key)).body)).toBe(key.endsWith('empty') ? '' : key)

      const [before] = await Array.fromAsync(remote.list('data/tree/b'))
      expect(await Array.fromAsync(remote.list('data/tree'))).toContainEqual(before)
      await put(remote, 'data/tree/b', 'new')
      const after = await Array.fromAsync(remote.list('data/tree/b'))
      expect(after).toMatchObject([{ key: 'data/tree/b', bytes: 3 }])
      expect(after[0]?.version).not.toBe(before?.version)

      await remote.delete('data/tree/b')
      await remote.delete('data/tree/b')
      expect(await failure(remote.read('data/tree/b'))).toMatch(/^not_found: File data\/tree\/b not found/)
    })

    test('uploads a large file to external storage in parts, and reads byte ranges', async () => {
      const remote = await open(type)
      const content = randomBytes(40 * 1024 ** 2)
      await put(remote, 'data/large', content)
      expect((await buffer((await remote.read('data/large')).body)).equals(content)).toBe(true)
      for (const start of [0, content.length - 4]) {
        const { bytes, body } = await remote.read('data/large', { start, end: start + 9 })
        expect([bytes, await buffer(body)]).toEqual([content.length, content.subarray(start, start + 10)])
      }
    })

    test.each([0, 40])(
      'keeps the old file on external storage if overwriting it fails after %i MiB',
      async (size) => {
        const remote = await open(type)
        await put(remote, 'data/failed/file', 'old')
        function* broken() {
          for (let sent = 0; sent < size; sent++) yield Buffer.alloc(1024 ** 2)
          throw new ProblemError('conflict', 'The source broke.')
        }
        expect(await failure(remote.write('data/failed/file', Readable.from(broken())))).toContain(
          'source broke',
        )
        expect(await keys(remote, 'data/failed')).toEqual(['data/failed/file'])
        expect(await text((await remote.read('data/failed/file')).body)).toBe('old')
      },
    )

    test('rejects path traversal in a file path on external storage', async () => {
      expect(await failure((await open(type)).read('data/../../etc/passwd'))).toContain('is not supported')
    })
  })

  describe.each(servers)('connections to %s', (type) => {
    test('external storage allows reads and denies writes with read-only credentials', async () => {
      await put(await open(type), 'data/shared', 'text')
      const { reader } = { s3, azure, hdfs }[type]
      const remote = await open(type, { credentials: reader, buckets: ['data'] })
      await remote.check()
      expect(await text((await remote.read('data/shared')).body)).toBe('text')
      expect(await failure(put(remote, 'data/shared', 'x'), ...Object.values<string>(reader))).toMatch(
        /denied access to data\/shared.*submarine storage login lab/,
      )
    })

    test('suggests logging in to an external storage when it rejects the credentials', async () => {
      const wrong = randomBytes(24).toString('base64url')
      const credentials = {
        s3: { ...s3.credentials, secret_key: wrong },
        azure: { account_key: wrong },
        hdfs: { delegation_token: wrong },
      }[type]
      // HDFS without Kerberos ignores tokens, so the user is anonymous and may not write.
      const remote = await open(type, { credentials })
      const work = type === 'hdfs' ? put(remote, 'data/x', 'x') : remote.check()
      expect(await failure(work, wrong)).toMatch(/^source_failed.*`submarine storage login lab`/)
    })

    test('storage errors distinguish an unknown host, a refused connection and a wrong protocol', async () => {
      const check = async (url: string) => failure((await open(type, { url: `${url}/lab` })).check())
      expect(await check('http://storage.invalid')).toContain('the host name is unknown')
      expect(await check(`http://${lan.hosts[0]!.address}:9`)).toContain('the connection was refused')
      expect(await check(s3.url.replace('http', 'https'))).toContain('uses another protocol')
    })

    test('refuses to connect to a storage on localhost or a loopback address', async () => {
      const listener = vi.fn<RequestListener>((_, response) => response.end())
      const url = await serve('127.0.0.1', listener)
      for (const host of ['127.0.0.1', 'localhost', '[::ffff:127.0.0.1]']) {
        const remote = await open(type, { url: `${url.replace('127.0.0.1', host)}/lab` })
        expect(await failure(remote.check())).toContain('loopback or link-local')
      }
      expect(listener).not.toHaveBeenCalled()
    })

    test('reports a truncated download from external storage', async () => {
      const url = await serve(`${lan.bridge.prefix}.1`, (request, response) => {
        const FileStatus = { pathSuffix: '', type: 'FILE', length: 100, modificationTime: 1 }
        if (request.url?.includes('GETFILESTATUS')) return void response.end(JSON.stringify({ FileStatus }))
        response
          .writeHead(200, { 'content-length': 100, etag: '"1"' })
          .write('half', () => response.socket?.end())
      })
      const remote = await open(type, { url: `${url}/lab` })
      expect(await failure(remote.read('data/x').then(({ body }) => text(body)))).toMatch(/^source_failed/)
    })
  })

  test.each(['s3', 'azure'] as const)(
    'reports a missing bucket and an untrusted certificate on %s',
    async (type) => {
      expect(await failure(keys(await open(type), 'absent/x'))).toMatch(/^not_found: \w+ absent not found/)
      expect(await failure((await open(type, { ca: undefined })).check())).toMatch(
        /certificate is not trusted.*submarine storage set lab --ca FILE/,
      )
    },
  )

  test('accesses S3 anonymously without credentials, and ignores AWS environment variables', async () => {
    await put(await open('s3'), 'public/file', 'text')
    vi.stubEnv('AWS_ACCESS_KEY_ID', s3.credentials.access_key)
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', s3.credentials.secret_key)
    onTestFinished(() => void vi.unstubAllEnvs())
    const remote = await open('s3', { credentials: {} })
    expect(await text((await remote.read('public/file')).body)).toBe('text')
    expect(await failure(keys(remote, 'private'))).toContain('requires credentials')
  })

  test('rejects an HDFS redirect to a loopback address', async () => {
    const listener = vi.fn<RequestListener>((_, response) => response.end())
    const location = `${await serve('127.0.0.1', listener)}/?delegation=TOKEN`
    const url = await serve(`${lan.bridge.prefix}.1`, (_, response) =>
      response.writeHead(307, { location }).end(),
    )
    expect(await failure(put(await open('hdfs', { url }), 'data/x', 'x'), 'TOKEN')).toMatch(
      /redirected to a DataNode.*loopback or link-local/,
    )
    expect(listener).not.toHaveBeenCalled()
  })

  test('follows NFS symlinks only inside the share', async () => {
    await mkdir(path.join(share, 'inner'))
    await writeFile(path.join(share, 'inner/file'), 'text')
    await symlink('file', path.join(share, 'inner/link'))
    await symlink('.', path.join(share, 'inner/cycle'))
    await symlink('..', path.join(share, 'inner/out'))
    const remote = await open('nfs', { url: path.join(share, 'inner') })
    expect(await text((await remote.read('link')).body)).toBe('text')
    for (const work of [
      () => remote.read('out/data/large'),
      () => put(remote, 'out/new/x', 'x'),
      () => keys(remote, ''),
    ])
      expect(await failure(work())).toContain('leads outside the share')
    expect(await readdir(share)).not.toContain('new')
    await rm(path.join(share, 'inner/out'))
    expect(await keys(remote, '')).toEqual(['file', 'link'])
    expect(await failure(keys(await open('nfs', { url: '/no/such' }), 'x'))).toContain('is not available')
  })
})
