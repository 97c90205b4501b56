import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { type Cluster, type Experiment, isFinal, type Node } from '../../../contract/index.ts'
import { eventually } from '../../cluster/lab.ts'
import { longestWait, maxWaitMs } from '../../cluster/waits.ts'
import { needs } from '../../setup/needs.ts'
import { Hosts } from '../training/hosts.ts'

const exec = promisify(execFile)
const MiB = 1024 ** 2
const sizeMiB = needs.fullRun.skip ? 64 : 2048
const seconds = needs.fullRun.skip ? 180 : 1200

/** Writes `model` so many times, as a trainer does, and prints the CRC-32 of each version. */
const writeModel = (times: number, pauseSeconds = 0) => `
import os, time, zlib
for version in range(${times}):
    block, total = os.urandom(${MiB}), 0
    with open("/output/model.tmp", "wb") as file:
        for at in range(${sizeMiB}):
            data = at.to_bytes(4, "big") + block[4:]
            total = zlib.crc32(data, total)
            file.write(data)
    os.replace("/output/model.tmp", "/output/model")
    print("crc", total, flush=True)
    time.sleep(${pauseSeconds})
`
const readModel = `
import zlib
total = 0
with open("/in/model", "rb") as file:
    while data := file.read(${MiB}):
        total = zlib.crc32(data, total)
print("crc", total)
`

describe('a large checkpoint on three hosts', { ...needs.engine, timeout: 2 * seconds * 1000 }, () => {
  let hosts: Hosts
  const jobs: string[] = []
  beforeAll(async () => void (hosts = await Hosts.start(3)), 300_000)
  afterAll(() => hosts?.stop())
  afterEach(async () => {
    for (const id of jobs.splice(0).reverse())
      await hosts.cli(['experiment', 'delete', id, '--permanent', '--yes'])
  })

  async function on(node: string, line: string): Promise<string> {
    const [program = '', ...args] = hosts.machine(node).host.command(line.split(' '))
    return (await exec(program, args)).stdout
  }

  /** Limits what a host sends. The queue holds two seconds, which is longer than Raft waits for a heartbeat. */
  async function slowDown(node: string, megabits: number) {
    await on(node, `tc qdisc replace dev eth0 root tbf rate ${megabits}mbit burst 256k latency 2s`)
    const restore = async () => void (await on(node, 'tc qdisc replace dev eth0 root pfifo'))
    onTestFinished(restore)
    return restore
  }

  async function sentMiB(node: string): Promise<number> {
    const [link] = JSON.parse(await on(node, 'ip -json -stats link show eth0')) as [
      { stats64: { tx: { bytes: number } } },
    ]
    return link.stats64.tx.bytes / MiB
  }

  /** Lists the files on all hosts that are larger than a share of the checkpoint. */
  async function largeFiles(share: number, pattern = '*') {
    const find = `find gpu-*/agent -ignore_readdir_race -type f -path '${pattern}' ! -name reserve -size +${Math.floor(share * sizeMiB)}M`
    const { stdout } = await exec('sh', ['-c', `${find} -printf '%i %p\\n' || true`], {
      cwd: hosts.directory,
    })
    return [...stdout.matchAll(/^(\d+) (gpu-\d)/gm)].map(([, inode, node = '']) => ({ inode, node }))
  }
  const copies = async () => new Set((await largeFiles(0.9)).map(({ inode }) => inode)).size

  async function submit(node: string, script: string, ...options: string[]): Promise<string> {
    const run = [
      'run',
      '--detach',
      '--no-upload',
      '--memory',
      '1Gi',
      '--constraint',
      `node = ${node}`,
      ...options,
    ]
    const id = (await hosts.cli([...run, '--', 'python3', '-c', script])).trim()
    jobs.push(id)
    return id
  }
  const job = (id: string) => hosts.json<Experiment>('experiment', 'get', id)

  /** Waits for a job's success, and returns the last checksum that it printed. */
  async function checksumOf(id: string) {
    await expect
      .poll(async () => isFinal((await job(id)).state), { timeout: seconds * 1000, interval: 500 })
      .toBe(true)
    const log = await hosts.cli(['logs', id])
    expect((await job(id)).state, log).toBe('Succeeded')
    return log.match(/^crc \d+$/gm)!.at(-1)
  }

  /** Saves a checkpoint, and calls `cut` with the receiver when that has about half of it. */
  async function saveWithCut(cut: (receiver: string) => Promise<void>) {
    const restore = await slowDown('gpu-1', Math.min(sizeMiB, 400))
    const before = await sentMiB('gpu-1')
    const id = await submit('gpu-1', writeModel(1))
    let receiver: string | undefined
    const pattern = needs.fullRun.skip ? 'gpu-[23]/*' : '*/incoming/*'
    await eventually(
      'half has arrived',
      async () => (receiver = (await largeFiles(0.45, pattern))[0]?.node),
      seconds,
    )
    await cut(receiver!)
    await restore()
    const checksum = await checksumOf(id)
    expect((await job(id)).tasks[0]).toMatchObject({ attempt: 1, artifacts: { copies: 2 } })
    const sent = (await sentMiB('gpu-1')) - before
    console.log(`A cut transfer sent ${(sent / sizeMiB).toFixed(2)} times the file.`)
    expect(sent).toBeLessThan(1.2 * sizeMiB)
    return { id, checksum }
  }

  async function restart(node: string) {
    await hosts.killAgent(node)
    hosts.restartAgent(node)
  }

  it('leaves every store and cache soon after its experiment is deleted', needs.fullRun, async () => {
    const id = await submit('gpu-1', writeModel(1))
    await checksumOf(id)
    for (const node of hosts.names) await checksumOf(await submit(node, readModel, '--input', `${id}:/in`))
    expect(await copies()).toBeGreaterThanOrEqual(3)
    await hosts.cli(['experiment', 'delete', jobs.shift()!, '--permanent', '--yes'])
    await expect.poll(() => largeFiles(0.9), { timeout: 180_000, interval: 1000 }).toEqual([])
  })

  it('continues after a kill of the receiver, and takes one copy on each node that uses it', async () => {
    const { id, checksum } = await saveWithCut(restart)
    const readers: string[] = []
    for (const node of hosts.names) readers.push(await submit(node, readModel, '--input', `${id}:/in`))
    for (const reader of readers) expect(await checksumOf(reader)).toBe(checksum)
    await expect.poll(copies, { timeout: 60_000 }).toBe(3)
    if (needs.fullRun.skip) return
    await exec('sh', ['-c', 'rm -rf gpu-*/agent/trees/*'], { cwd: hosts.directory })
    await expect.poll(copies, { timeout: seconds * 1000, interval: 1000 }).toBe(2)
  })

  it('continues after a kill of the sender', needs.fullRun, async () => {
    await saveWithCut(() => restart('gpu-1'))
  })

  it('continues after the receiver was unreachable', needs.fullRun, async () => {
    await saveWithCut(async (receiver) => {
      const { host } = hosts.machine(receiver)
      await host.unplug()
      const isLost = async () => (await hosts.json<Node>('node', 'get', receiver)).liveness === 'unreachable'
      await eventually('the outage is noticed', isLost, 120).finally(() => host.plug())
    })
  })

  it.for([
    { link: 'a fast link', megabits: 0 },
    { link: 'a saturated slow link', megabits: 200 },
  ])(
    'is replaced ten times on the leader while the API responds, over $link',
    needs.fullRun,
    async ({ megabits }) => {
      const { leader } = await hosts.json<Cluster>('cluster', 'status')
      const { name } = await hosts.json<Node>('node', 'get', leader!)
      const restore = megabits ? await slowDown(name, megabits) : undefined
      const id = await submit(name, writeModel(10, 10), '--sync-interval', '5s')
      const isSafe = async () => {
        const { artifacts } = (await job(id)).tasks[0] ?? {}
        return artifacts?.copies === 2 && artifacts.bytes >= sizeMiB * MiB
      }
      const versions = async () => (await hosts.cli(['logs', id])).match(/^crc/gm)?.length
      const waitedMs = await longestWait([() => hosts.cli(['ps'])], async () => {
        await expect.poll(isSafe, { timeout: seconds * 1000, interval: 2000 }).toBe(true)
        expect(
          (await job(id)).tasks[0]?.finished_at,
          'a complete version is safe while the job runs',
        ).toBeNull()
        await expect.poll(versions, { timeout: seconds * 1000, interval: 2000 }).toBe(10)
        await restore?.()
        await checksumOf(id)
      })
      expect(waitedMs).toBeLessThan(maxWaitMs)
    },
  )
})
