import { glob, readFile, truncate, utimes, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually } from '../../cluster/lab.ts'
import { needs } from '../../setup/needs.ts'
import { ServingCluster, small } from '../serving/cluster.ts'

/** Maps its weights, and reads 64 MiB per second. As on NFS, the sparse file causes no reads of a block device. */
const slowServer = `
import http.server, mmap, os, time
weights = mmap.mmap(os.open("/shared/weights", os.O_RDONLY), 0, prot=mmap.PROT_READ)
for at in range(0, len(weights), 2**24):
    weights[at : at + 2**24 : 4096]
    time.sleep(0.25)
http.server.test(http.server.SimpleHTTPRequestHandler, port=int(os.environ["PORT"]), bind="0.0.0.0")`

describe('waking an endpoint', needs.engine, () => {
  let cluster: ServingCluster
  const elastic = [...small, '--min-replicas', '0', '--idle-timeout', '2s']
  const call = (name: string) => cluster.request('gpu-1', `/endpoints/admin/${name}/`)
  const newest = async (name: string) => (await cluster.endpoint(name)).replicas[0]
  const untilIdle = (name: string) =>
    eventually(`${name} is idle`, async () => (await newest(name))?.state === 'stopped', 120)

  beforeAll(async () => void (cluster = await ServingCluster.start({}, [], 2)), 300_000)
  afterAll(() => cluster?.stop())

  it('uses the same node and files after weeks and a restart, or another node if it must', async () => {
    await writeFile(path.join(cluster.project, 'model.bin'), Buffer.alloc(2e6, 1))
    await cluster.cli('node', 'cordon', 'gpu-1')
    await cluster.cli(
      'serve',
      './model.bin',
      '--name',
      'chat',
      ...elastic,
      '--',
      'python3 -m http.server $PORT',
    )
    await cluster.cli('node', 'uncordon', 'gpu-1')
    await untilIdle('chat')
    await cluster.hosts.killAgent('gpu-2')
    const [entry = ''] = await Array.fromAsync(glob(`${cluster.hosts.directory}/gpu-2/agent/trees/*`))
    const entryId = async () => /"id":"[^"]+"/.exec(await readFile(`${entry}/entry.json`, 'utf8'))?.[0]
    const before = await entryId()
    await utimes(entry, 1, 1)
    cluster.hosts.restartAgent('gpu-2')
    // Another model makes the node look for expired files.
    await cluster.cli('model', 'register', 'other', '--from', './streamer.py')
    await cluster.cli(
      'run',
      '--no-upload',
      '--model',
      'other',
      '--constraint',
      'node=gpu-2',
      ...small,
      '--',
      'true',
    )
    expect((await call('chat')).status).toBe(200)
    expect([(await newest('chat'))?.node, await entryId()]).toEqual(['gpu-2', before])
    await untilIdle('chat')
    await cluster.cli('node', 'cordon', 'gpu-2')
    expect((await call('chat')).status).toBe(200)
    expect((await newest('chat'))?.node).toBe('gpu-1')
  }, 300_000)

  it('shows the progress of a load that exceeds the start, hold and idle timeouts and the memory limit', async () => {
    await writeFile(path.join(cluster.shared, 'weights'), '')
    await truncate(path.join(cluster.shared, 'weights'), 2 * 1024 ** 3)
    const options = ['--mount', `${cluster.shared}:/shared`, '--start-timeout', '20s', '--hold-timeout', '1s']
    const serving = cluster.attempt([
      'serve',
      '--name',
      'slow',
      ...elastic,
      ...options,
      '--',
      'python3',
      '-c',
      slowServer,
    ])
    await eventually('a caller is told the progress', async () => {
      const response = await call('slow')
      return /is loading .*iB read/.test(await response.text()) && response.headers.has('retry-after')
    })
    expect(await serving).toMatchObject({ code: 0, stderr: expect.stringContaining('The server is loading') })
    expect((await cluster.endpoint('slow')).replicas).toHaveLength(1)
  }, 300_000)
})
