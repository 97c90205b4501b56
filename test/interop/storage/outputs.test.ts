// Logs and outputs that are moved to a real S3 server.
import { hash } from 'node:crypto'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openRemote } from '../../../agent/external-storage/open.ts'
import type { Experiment } from '../../../contract/index.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { Hosts } from '../training/hosts.ts'
import { startS3 } from './servers.ts'
import { sh, User } from './users.ts'

const longWait = { timeout: 150_000, interval: 1000 }

describe('outputs on a storage', { ...allOf(needs.engine, commands('micromamba')), timeout: 300_000 }, () => {
  let hosts: Hosts
  let s3: Awaited<ReturnType<typeof startS3>>
  let [admin, ana] = [] as unknown as [User, User]
  let digest = ''
  const at = (...parts: string[]) => path.join(hosts.directory, ...parts)
  const login = (keys: typeof s3.reader) =>
    admin.ok(['storage', 'login', 's3', '--user', keys.access_key, '--password-stdin'], keys.secret_key)
  const isMoved = async (name: string) => {
    const [task] = (await ana.json<Experiment>('experiment', 'get', name)).tasks
    return !!task?.log?.on_storage && !!task.artifacts?.on_storage
  }
  async function storedTasks(): Promise<string[]> {
    const remote = await openRemote({ id: 's3', type: 's3', url: s3.url, credentials: s3.credentials })
    const files = await Array.fromAsync(remote.list('data/outputs'))
    return [...new Set(files.flatMap(({ key }) => /exp-[^/]+/.exec(key) ?? []))]
  }

  beforeAll(async () => {
    hosts = await Hosts.start(2)
    s3 = await startS3(hosts.machine('gpu-2').host)
    admin = new User(hosts.env)
    ana = await User.member(hosts, 'ana')
    await admin.ok(['storage', 'set', 's3', '--type', 's3', '--url', s3.url])
  }, 600_000)
  afterAll(async () => {
    await s3?.stop()
    await hosts?.stop()
  })

  it('rejects read-only credentials for the storage that receives job outputs', async () => {
    await login(s3.reader)
    expect(await admin.fails(['storage', 'outputs', 's3://data/outputs'])).toContain('AccessDenied')
    await login(s3.credentials)
    expect(await admin.ok(['storage', 'outputs', 's3://data/outputs'])).toContain(
      'with the credentials of admin',
    )
  })

  it('moves job outputs to S3 and deletes them from the nodes', async () => {
    const script =
      'head -c 20000000 /dev/urandom >/output/big; echo small >/output/small; sha256sum /output/big'
    digest = (await ana.ok(sh(script, '--name', 'train'))).slice(0, 64)
    const isOnNodes = () =>
      hosts.names.some((name) => existsSync(at(name, 'agent/blobs', digest.slice(0, 2), digest)))
    expect(isOnNodes()).toBe(true)
    await expect.poll(() => isMoved('train'), longWait).toBe(true)
    await expect.poll(isOnNodes, longWait).toBe(false)
  })

  it('serves logs, downloads, inputs and models from S3 when no node has a copy', async () => {
    for (const name of hosts.names) {
      await hosts.killAgent(name)
      for (const store of ['blobs', 'streams']) rmSync(at(name, 'agent', store), { recursive: true })
      hosts.restartAgent(name)
    }
    await expect.poll(() => ana.ok(['logs', 'train', '--tail', '1']), longWait).toContain(digest)
    await ana.ok(['cp', 'train:/output/big', at('big')])
    expect(hash('sha256', readFileSync(at('big')))).toBe(digest)
    expect(await ana.ok(sh('cat /in/small; date >/output/x', '--name', 'next', '--input', 'train:/in'))).toBe(
      'small\n',
    )
    await ana.ok(['model', 'register', 'weights', '--from', 'train'])
  })

  it("deletes a deleted experiment's files from S3, unless a registered model uses them", async () => {
    await expect.poll(() => isMoved('next'), longWait).toBe(true)
    const { tasks } = await ana.json<Experiment>('experiment', 'get', 'train')
    for (const name of ['train', 'next']) await ana.ok(['experiment', 'delete', name, '--permanent', '--yes'])
    await expect.poll(storedTasks, longWait).toEqual([tasks[0]?.id])
    await ana.ok(['model', 'download', 'weights', 'big', '--to', at('model')])
    expect(hash('sha256', readFileSync(at('model')))).toBe(digest)
    await ana.ok(['model', 'delete', 'weights', '--permanent', '--yes'])
    await expect.poll(storedTasks, longWait).toEqual([])
  })
})
