import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { open, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { BoundSocket } from 'node:net'
import path from 'node:path'
import { Readable } from 'node:stream'
import { connect, type ConnectionOptions } from 'node:tls'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ProblemError } from '../../../../contract/index.ts'
import { socketsOfNewChild } from '../../testing/inherited-sockets.ts'
import { Rig, until } from '../../testing/rig.ts'
import { replicateTree } from '../../trees/replicate.ts'

const MiB = 1024 ** 2
const content = randomBytes(8 * MiB + 17)
const sha256 = hash('sha256', content)

let rig: Rig
/** The requests for content that node a has got. */
let requests: IncomingMessage[]
const blobsOf = (node: string) => rig.agent(node).blobs
const fileOn = (node: string, name = sha256) =>
  path.join(rig.agent(node).data, 'blobs', name.slice(0, 2), name)
const partOn = (node: string) => path.join(blobsOf(node).local.incoming, sha256)
const isIntactOn = async (node: string) => (await readFile(fileOn(node))).equals(content)
const headers = (name: string) => requests.map((request) => request.headers[name])

beforeEach(async () => {
  rig = await Rig.start('a', 'b')
  await blobsOf('a').put(Readable.from([content]))
  requests = []
  rig.agent('a').peers.before = (request) => void ('x-sums' in request.headers || requests.push(request))
})
afterEach(() => rig.stop())

/** Makes node a wait after 4 MiB, once. `reached` resolves when `onProgress` has reported them. */
function holdHalfway() {
  const reached = Promise.withResolvers<void>()
  const released = Promise.withResolvers<void>()
  const { bandwidth } = blobsOf('a').transfers
  const counts = { sent: 0, reported: 0 }
  bandwidth.step = () => MiB / 4
  bandwidth.pace = async (_priority, bytes) => {
    if ((counts.sent += bytes) === 4 * MiB) await released.promise
  }
  const onProgress = (bytes: number) => void ((counts.reported += bytes) === 4 * MiB && reached.resolve())
  return { reached: reached.promise, release: released.resolve, onProgress, counts }
}

async function damage(file: string, at: number) {
  await using handle = await open(file, 'r+')
  await handle.write('damaged bytes', at)
}

test('a large file bypasses the connections of the main thread', async () => {
  await blobsOf('b').fetch(sha256, ['a'])
  expect(await isIntactOn('b')).toBe(true)
  expect(requests.map(({ socket }) => socket.bytesWritten < 1000)).toEqual([true])
  expect(await readdir(blobsOf('b').local.incoming)).toEqual([])
})

test('a program that the agent starts during a transfer does not inherit its connection', async () => {
  const { reached, release, onProgress } = holdHalfway()
  const fetching = blobsOf('b').fetch(sha256, ['a'], { onProgress })
  await reached
  expect(await socketsOfNewChild()).toBe('')
  release()
  await fetching
})

test.each([
  ['where it was', undefined, 4 * MiB],
  ['at the first block that the crash has damaged', 3 * MiB + 5, 3 * MiB],
])('after a crash of the receiver, a replication continues %s', async (_, damagedAt, start) => {
  const { reached, release, onProgress, counts } = holdHalfway()
  const replicating = blobsOf('a').replicate(sha256, undefined, undefined, { onProgress })
  await reached
  await rig.crash('b')
  release()
  if (damagedAt) await damage(partOn('b'), damagedAt)
  await rig.restart('b')
  expect(await replicating).toEqual(['a', 'b'])
  expect(await isIntactOn('b')).toBe(true)
  expect(headers('range')).toEqual(['bytes=0-', `bytes=${start}-`])
  expect(counts.reported).toBe(content.length)
})

test('a job that needs a file takes over its background transfer', async () => {
  const { reached, release, onProgress } = holdHalfway()
  const sync = new AbortController()
  const joined = Promise.withResolvers<number>()
  blobsOf('b').transfers.bandwidth.step = () => MiB / 4
  const syncing = blobsOf('b').fetch(sha256, ['a'], { priority: 'sync', onProgress, signal: sync.signal })
  await reached
  const fetching = blobsOf('b').fetch(sha256, ['a'], { onProgress: joined.resolve })
  expect(await joined.promise).toBe(4 * MiB)
  sync.abort(new Error('cancelled'))
  await expect(syncing).rejects.toThrow('cancelled')
  release()
  await fetching
  expect(await isIntactOn('b')).toBe(true)
  expect(headers('x-priority')).toEqual(['sync', 'foreground'])
})

test('a full disk ends a transfer, and leaves no partial file', async () => {
  const { reached, release, onProgress } = holdHalfway()
  const fetching = blobsOf('b').fetch(sha256, ['a'], { onProgress })
  await reached
  rig.agent('b').space.full = true
  release()
  await expect(fetching).rejects.toMatchObject({ code: 'disk_low' })
  expect(await readdir(blobsOf('b').local.incoming)).toEqual([])
})

test('a damaged block is never replicated', async () => {
  await damage(fileOn('a'), 5 * MiB)
  await expect(blobsOf('a').replicate(sha256)).rejects.toMatchObject({ code: 'data_damaged' })
  expect(await blobsOf('b').size(sha256)).toBeUndefined()
})

test('a file is fetched from two replicas that are damaged in different places, and both are repaired', async () => {
  await blobsOf('b').fetch(sha256, ['a'])
  await damage(fileOn('a'), 2 * MiB)
  await damage(fileOn('b'), 5 * MiB)
  await (await rig.add('c')).blobs.fetch(sha256, ['a', 'b'])
  expect(await isIntactOn('c')).toBe(true)
  await until(async () => (await isIntactOn('a')) && isIntactOn('b'))
})

test('a sparse file stays sparse', async () => {
  const sparse = Buffer.alloc(8 * MiB).fill(1, MiB, MiB + 10)
  const stored = await blobsOf('a').put(Readable.from([sparse]))
  await blobsOf('b').fetch(stored.sha256, ['a'])
  expect((await readFile(fileOn('b', stored.sha256))).equals(sparse)).toBe(true)
  expect((await stat(fileOn('b', stored.sha256))).blocks * 512).toBeLessThan(MiB)
})

test('a connection without the key gets nothing', async () => {
  using reserved = new BoundSocket()
  const { port: localPort } = reserved.address()
  const request = { path: `/blobs/${sha256}`, headers: { 'x-transfer-port': String(localPort) } }
  const { body } = await rig.agent('b').peers.request('a', { method: 'GET', ...request })
  const { remotePort: port } = (body as IncomingMessage).socket
  const pskCallback = () => ({ identity: 'file', psk: randomBytes(32) })
  const socket = connect({
    host: '127.0.0.1',
    port,
    localPort,
    pskCallback,
    rejectUnauthorized: false,
  } as ConnectionOptions)
  await expect(once(socket, 'secureConnect')).rejects.toThrow()
  body.destroy()
})

test('a file arrives through a proxy that changes ports', async () => {
  rig.agent('a').peers.before = ({ headers }) => void (headers['x-transfer-port'] &&= '1')
  await blobsOf('b').fetch(sha256, ['a'])
  expect(await isIntactOn('b')).toBe(true)
})

test('a tree follows its large file to the node that has space for it', async () => {
  await rig.add('c')
  const limit = (node: string) => {
    rig.agent(node).space.check = (_share = 1, bytes = 0) => {
      if (bytes > MiB) throw new ProblemError('disk_low')
    }
  }
  const entry = { path: 'model', type: 'file', mode: 0o644, mtime_us: 0, bytes: content.length, sha256 }
  const tree = await blobsOf('a').put(Readable.from([`${JSON.stringify(entry)}\n`]))
  const { signal } = new AbortController()
  const options = { blobs: blobsOf('a'), key: 'job', patienceMs: 3600_000, preferred: ['b'], signal }
  for (const node of ['b', 'c']) limit(node)
  expect(await replicateTree(tree, options)).toEqual(['a'])
  await rig.add('d')
  expect(await replicateTree(tree, options)).toEqual(['a', 'd'])
  expect(await blobsOf('d').size(tree.sha256)).toBe(tree.bytes)
})

test('a writable copy of a remote file uses a transfer, and leaves only a cached replica', async () => {
  const { files } = blobsOf('b')
  const copy = path.join(rig.agent('b').data, 'copy')
  await using to = await open(copy, 'wx+')
  expect(await files.copy({ sha256, bytes: content.length, mode: 0o644, mtime_us: 0 }, to, {}, ['a'])).toBe(
    true,
  )
  expect((await readFile(copy)).equals(content)).toBe(true)
  expect(headers('x-transfer-port')).toEqual([expect.any(String)])
  await files.release()
  expect(await blobsOf('b').size(sha256)).toBeUndefined()
})

test('a file that arrives both as an input and as a replica outlasts the cache', async () => {
  const { reached, release, onProgress } = holdHalfway()
  const { files } = blobsOf('b')
  const joined = Promise.withResolvers<number>()
  const link = path.join(rig.agent('b').data, 'link')
  const replicating = blobsOf('a').replicate(sha256, undefined, undefined, { onProgress })
  await reached
  const file = { sha256, bytes: content.length, mode: 0o644, mtime_us: 0 }
  const linking = files.link(file, Buffer.from(link), ['a'], { onProgress: joined.resolve })
  await joined.promise
  release()
  expect(await Promise.all([replicating, linking])).toEqual([['a', 'b'], true])
  await rm(link)
  await files.release()
  expect(await blobsOf('b').size(sha256)).toBe(content.length)
})

test('deletes an idle partial file when a download needs its space', async () => {
  const idle = path.join(blobsOf('b').local.incoming, '0'.repeat(64))
  await writeFile(idle, content)
  rig.agent('b').space.check = (_share = 1, bytes = 0) => {
    if (bytes > MiB && existsSync(idle)) throw new ProblemError('disk_low')
  }
  await blobsOf('b').fetch(sha256, ['a'])
  expect(await isIntactOn('b')).toBe(true)
})

test.each(['nothing', 'a lease before', 'a lease after', 'another node'])(
  'a cancelled sync deletes its copy at once, unless something else uses it: %s',
  async (user) => {
    using lease = blobsOf('b').lease()
    using other = blobsOf('b').lease()
    if (user === 'a lease before') other.retain(sha256)
    await lease.put(Readable.from([content]))
    if (user === 'a lease after') other.retain(sha256)
    if (user === 'another node') await blobsOf('a').copyTo(sha256, ['b'])
    await lease.replicate(sha256, AbortSignal.abort())
    lease.discard()
    expect(existsSync(fileOn('b'))).toBe(user !== 'nothing')
  },
)
