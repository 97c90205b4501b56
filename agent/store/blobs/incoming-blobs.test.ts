import { createHash, randomBytes } from 'node:crypto'
import { access, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { Incoming } from './incoming-blobs.ts'
import { Rig, until } from '../testing/rig.ts'
import { skipTime } from '../testing/monotonic-clock.ts'

const MiB = 1024 ** 2
const timing = { retryMs: 10, patienceMs: 300, lingerMs: 50, growMs: 15_000 }

describe('a file that several nodes need', () => {
  let rig: Rig
  const incoming = new Map<string, Incoming>()
  beforeEach(async () => {
    rig = await Rig.start('a', 'b', 'c', 'd')
    for (const node of rig.agents.keys()) open(node)
  })
  afterEach(() => rig.stop())

  function open(node: string): void {
    const { peers, blobs } = rig.agent(node)
    const group = { peers, self: node, nodes: rig.network.nodes }
    incoming.set(node, new Incoming({ ...group, blobs, ...timing }))
  }

  const content = randomBytes(6 * MiB + 17)
  const sha256 = createHash('sha256').update(content).digest('hex')
  const storeOn = (...nodes: string[]) =>
    Promise.all(nodes.map((node) => rig.agent(node).blobs.put(Readable.from([content]))))
  async function read(
    node: string,
    holders: string[],
    range?: { start: number; end: number },
  ): Promise<Buffer> {
    const { body } = await (incoming.get(node) as Incoming).read(sha256, content.length, holders, range)
    return buffer(body)
  }
  const requestCount = (node: string) =>
    rig.agent(node).peers.served.filter((line) => line.includes('/incoming/')).length
  const fileOf = (node: string) => path.join(rig.agent(node).data, 'blobs', 'incoming', sha256)

  it('downloads a blob once for concurrent readers and stores it locally', async () => {
    await storeOn('a')
    const got = await Promise.all([
      read('b', ['a']),
      read('b', ['a']),
      read('b', ['a'], { start: 5 * MiB, end: 5 * MiB + 9 }),
    ])
    expect(got[0]?.equals(content) && got[1]?.equals(content)).toBe(true)
    expect(got[2]).toEqual(content.subarray(5 * MiB, 5 * MiB + 10))
    expect(requestCount('a')).toBe(1)
    await until(async () => (await rig.agent('b').blobs.size(sha256)) === content.length)
    expect((await read('b', ['a'])).equals(content)).toBe(true)
    expect(requestCount('a')).toBe(1)
  })

  it('nodes that download the same file relay it to each other so that the source sends it once', async () => {
    await storeOn('a')
    // While one node downloads the blob, node a redirects the other readers.
    let release = () => undefined as void
    const gate = new Promise<void>((resolve) => (release = resolve))
    const { transfers } = rig.agent('a').blobs
    const sent = vi.spyOn(transfers, 'send')
    transfers.bandwidth.step = () => MiB
    transfers.bandwidth.pace = () => gate
    const b = read('b', ['a'])
    const c = read('c', ['a'])
    const d = read('d', ['a'])
    await until(() => ['b', 'c', 'd'].reduce((sum, node) => sum + requestCount(node), 0) >= 2)
    release()
    for (const got of await Promise.all([b, c, d])) expect(got.equals(content)).toBe(true)
    expect(sent).toHaveBeenCalledOnce()
  })

  it('a node resumes fetching a blob from another replica when the source node is killed', async () => {
    await storeOn('a', 'b')
    const killed: string[] = []
    for (const node of ['a', 'b']) {
      const { bandwidth } = rig.agent(node).blobs.transfers
      bandwidth.step = () => MiB
      bandwidth.pace = async () => {
        if (killed.length > 0) return
        killed.push(node)
        await rig.agent(node).peers.kill()
      }
    }
    expect((await read('c', ['a', 'b'])).equals(content)).toBe(true)
    expect(killed).toHaveLength(1)
    const survivor = killed[0] === 'a' ? 'b' : 'a'
    expect(requestCount(survivor)).toBe(1)
  })

  it('resumes a partial file download after a restart, or starts again if the part is corrupt', async () => {
    await storeOn('a')
    await writeFile(fileOf('b'), content.subarray(0, 4 * MiB))
    expect((await read('b', ['a'])).equals(content)).toBe(true)

    await writeFile(fileOf('c'), Buffer.alloc(4 * MiB))
    await expect(
      read('c', ['a']).then(
        (got) => got.equals(content),
        () => false,
      ),
    ).resolves.toBe(false)
    await until(() =>
      readFile(fileOf('c')).then(
        () => false,
        () => true,
      ),
    )
    expect(await rig.agent('c').blobs.size(sha256)).toBeUndefined()
    expect((await read('c', ['a'])).equals(content)).toBe(true)
  })

  it('only one node downloads a file from external storage, and another takes over if it dies', async () => {
    const from: string[] = []
    let release = () => undefined as void
    const gate = new Promise<void>((resolve) => (release = resolve))
    const get = async (node: string) => {
      const origin = async (at: number) => {
        from.push(node)
        return Readable.from(
          (async function* () {
            yield content.subarray(at, at + MiB)
            await gate
            yield content.subarray(at + MiB)
          })(),
        )
      }
      const all = incoming.get(node) as Incoming
      return buffer((await all.read(sha256, content.length, [], undefined, origin)).body)
    }
    const nodes = ['b', 'c', 'd']
    const got = new Map(nodes.map((node) => [node, get(node)]))
    const reading = () => nodes.reduce((sum, node) => sum + requestCount(node), 0)
    await until(() => from.length > 0 && reading() >= 2)
    expect(from).toHaveLength(1)
    const [first = ''] = from
    await rig.agent(first).peers.kill()
    release()
    for (const node of nodes) expect((await got.get(node))?.equals(content), node).toBe(true)
    // Each remaining node fetched from the origin at most once, or read from a node that did.
    expect(from.length).toBeLessThanOrEqual(3)
    expect(new Set(from).size).toBe(from.length)
    expect((await get('a')).equals(content)).toBe(true)
    expect(from).not.toContain('a')
  })

  it('deletes an inactive partial download after an hour, or when the disk is full', async () => {
    const b = rig.agent('b').blobs.downloads
    const exists = (node: string) =>
      access(fileOf(node)).then(
        () => true,
        () => false,
      )
    await writeFile(fileOf('b'), content.subarray(0, MiB))
    await b.sweep()
    expect(await exists('b')).toBe(true)
    skipTime(3600_000)
    await b.sweep()
    expect(await exists('b')).toBe(false)
    await writeFile(fileOf('b'), content.subarray(0, MiB))
    rig.agent('b').space.full = true
    await b.sweep()
    expect(await exists('b')).toBe(false)

    let release = () => undefined as void
    const gate = new Promise<void>((resolve) => (release = resolve))
    let isAsked = false
    const slow = async () => ((isAsked = true), await gate, Readable.from([content]))
    const { body } = await (incoming.get('c') as Incoming).read(sha256, content.length, [], undefined, slow)
    const got = buffer(body)
    // The download creates its file before it checks the space, and asks its source after that.
    await until(() => isAsked)
    rig.agent('c').space.full = true
    await rig.agent('c').blobs.downloads.sweep()
    rig.agent('c').space.full = false
    release()
    expect((await got).equals(content)).toBe(true)
  })

  it('a file download fails when no node with a copy is reachable or the disk is full', async () => {
    await expect(read('b', ['a'])).rejects.toMatchObject({ code: 'node_unreachable' })
    await storeOn('a')
    rig.agent('c').space.full = true
    await expect(read('c', ['a'])).rejects.toMatchObject({ code: 'disk_low' })
  })
})
