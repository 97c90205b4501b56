// Packaged agents, started as their service starts them, are upgraded while tasks run and writes continue.
// The cluster starts from the data directory that the previous release wrote.
import { type ChildProcess, execFile, spawn, execFileSync } from 'node:child_process'
import { createPrivateKey } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { openAsBlob } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { releaseBundle } from '../../agent/api/testing/releases.ts'
import { upgradesFrom } from '../../agent/daemon/version.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { type Client, createClient, type Upgrade } from '../../contract/index.ts'
import { packageAgent } from '../../resources/agent-package/package.ts'
import { packageRelease } from '../../resources/agent-package/release.ts'
import { endTasksIn, eventually, freePorts, password } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { extractFrozen, type Frozen, frozenClock, verifyFrozen } from './frozen-release.ts'

const run = promisify(execFile)
const newer = '7.1.0'
const installer = `submarine-console_${newer}_amd64.deb`

interface Host {
  readonly name: string
  readonly data: string
  readonly url: string
  service: ChildProcess
  readonly start: () => ChildProcess
}

let directory: string
let supervise: string
const hosts: Host[] = []
let frozen: Frozen
let clock: NodeJS.ProcessEnv
const releases = new Map<string, string>()

/** Returns a client that uses the first host that responds. */
function clientOf(urls: () => readonly string[]): Client {
  return createClient(async (at, init) => {
    for (const end = performance.now() + 30_000; ;) {
      for (const url of urls()) {
        const headers = { ...(init.headers as object), authorization: `Bearer ${frozen.token}` }
        const response = await fetch(url + at, { ...init, headers }).catch(() => undefined)
        if (response && response.status !== 503) return response
      }
      if (performance.now() > end) throw new Error(`no agent answered ${at}`)
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
  })
}
const client = clientOf(() => hosts.map(({ url }) => url))

/** Starts an agent, and returns its address. */
async function startHost(name: string, how: string): Promise<string> {
  const [tls, http] = await freePorts(2)
  const data = path.join(directory, name)
  const settings = path.join(directory, `${name}.env`)
  const options = `--name ${name} --bind 127.0.0.1:${tls} --advertise 127.0.0.1:${tls} --gateway-port 0 --http-loopback ${http} --no-docker --process-runtime --share-cpu 2 --share-memory 1Gi --log-level info`
  await writeFile(settings, `SUBMARINE_FIRST_START="${how}"\nSUBMARINE_OPTIONS="${options}"\n`)
  const env = {
    PATH: '/usr/sbin:/usr/bin:/sbin:/bin',
    HOME: directory,
    LANG: 'C.UTF-8',
    SUBMARINE_SETTINGS: settings,
    SUBMARINE_DATA: data,
    SUBMARINE_TRIAL_SECONDS: '60',
    ...clock,
  }
  const log = path.join(directory, `${name}.log`)
  const start = () => spawn('sh', ['-c', `exec "$0" >>"$1" 2>&1`, supervise, log], { env, stdio: 'ignore' })
  hosts.push({ name, data, url: `http://127.0.0.1:${http}`, service: start(), start })
  return `127.0.0.1:${tls}`
}

const versions = async () =>
  (await client.call('nodes.list', {})).items.map(({ inventory }) => inventory?.agent_version)

async function settled(): Promise<Upgrade> {
  let now: Upgrade | undefined
  await eventually(
    'the upgrade is over',
    async () => {
      now = await client.call('upgrade.get', {})
      return now.state !== 'running'
    },
    180,
  ).catch(async (error: unknown) => {
    const logs = await Promise.all(
      hosts.map(({ name }) => readFile(path.join(directory, `${name}.log`), 'utf8')),
    )
    throw new Error(
      `${String(error)}: ${JSON.stringify(now)}\n${logs.map((log) => log.slice(-3000)).join('\n---\n')}`,
    )
  })
  return now as Upgrade
}

async function packThis(key: string): Promise<string> {
  const { packed } = await packageAgent(path.join(directory, 'old'), key, () => undefined)
  return packed.find(({ platform }) => platform === `linux-${process.arch}`)?.tar ?? ''
}

beforeAll(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'submarine-upgrade-'))
  const key = path.join(directory, 'key.pem')
  await run('openssl', ['genpkey', '-algorithm', 'ed25519', '-out', key])
  const tar = await packThis(key)
  await run('tar', ['-xzf', tar, '-C', directory])
  const [unpacked = ''] = (await readdir(directory)).filter((name) => name.startsWith('submarine-agent-'))
  supervise = path.join(directory, unpacked, 'bin/supervise')
  const outDir = path.join(directory, 'new')
  await mkdir(path.join(outDir, 'desktop'), { recursive: true })
  await writeFile(path.join(outDir, 'desktop', installer), 'a stand-in for the desktop app')
  releases.set(newer, await packageRelease({ outDir, keyFile: key, version: newer, say: () => undefined }))
  frozen = await extractFrozen(upgradesFrom, directory)
  clock = frozenClock(frozen)
  const address = await startHost('host-1', '')
  await eventually(
    'the node has announced its new address',
    async () => (await client.call('cluster.get', {})).members[0]?.address === address,
  )
  for (const name of ['host-2', 'host-3'])
    await startHost(name, `--join ${(await client.call('joinTokens.create', {})).token}`)
  await eventually('three nodes vote', async () => {
    const { items } = await client.call('nodes.list', {})
    const ready = items.filter(
      ({ liveness, role, inventory }) => liveness === 'ready' && role === 'voter' && inventory,
    )
    return ready.length === 3
  })
}, 600_000)

afterAll(async () => {
  for (const { service } of hosts) {
    const ended = service.exitCode === null ? once(service, 'exit') : undefined
    service.kill('SIGTERM')
    await ended
  }
  for (const { data } of hosts) await endTasksIn(data)
  await rm(directory, { recursive: true, force: true, maxRetries: 10 })
})

/** Writes continuously. The returned function stops, and gives the number of writes and the slowest one, in ms. */
function keepWriting(id: string): () => Promise<{ slowest: number; written: number }> {
  let going = true
  let slowest = 0
  let written = 0
  const work = (async () => {
    while (going) {
      const begun = performance.now()
      await client.call('experiments.edit', {
        params: { experiment: id },
        body: { description: `n ${written}` },
      })
      slowest = Math.max(slowest, performance.now() - begun)
      written++
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  })()
  return async () => {
    going = false
    await work
    return { slowest, written }
  }
}

/** Writes one of each kind of replicated object, with `turn` in its name. */
async function useAll(turn: number): Promise<void> {
  const name = `mixed-${turn}`
  const [node] = (await client.call('nodes.list', {})).items
  await client.call('users.create', { body: { name, password: `${password} ${turn}` } })
  await client.call('teams.put', { params: { team: name }, body: {} })
  await client.call('teams.set_member', { params: { team: name, user: name }, body: { role: 'member' } })
  await client.call('quotas.put', { params: { subject: `team:${name}` }, body: { limits: { cpu: 2 } } })
  await client.call('queues.put', { params: { queue: name }, body: { priority: 'low' } })
  await client.call('secrets.put', { params: { secret: name }, body: { value: 'x', kind: 'generic' } })
  await client.call('nodes.edit', {
    params: { node: node?.id ?? '' },
    body: { labels: { turn: String(turn) } },
  })
  await client.raw('blobs.create', {}, Buffer.from(`a file of ${name}`))
  const body = { name, team: name, queue: name, command: 'echo done', resources: 'cpu=0.1, memory=32Mi' }
  const { id } = await client.call('experiments.create', { body })
  await eventually(
    'it ended',
    async () => (await client.call('experiments.get', { params: { experiment: id } })).state === 'Succeeded',
  )
  await client.call('experiments.delete', { params: { experiment: id } })
}

/** Returns the events about replicas whose state differs. */
async function differences(): Promise<string[]> {
  const found: string[] = []
  for (let token: string | null | undefined; token !== null;) {
    const query = { page_size: 1000, ...(token ? { page_token: token } : {}) }
    const page = await client.call('events.list', { query })
    found.push(
      ...page.items.filter(({ code }) => code === 'node.state_differs').map((event) => event.message),
    )
    token = page.next_page_token ?? null
  }
  return found
}

async function verifyEachHost(): Promise<void> {
  for (const { url } of hosts)
    await verifyFrozen(
      clientOf(() => [url]),
      url,
      frozen,
    )
}

describe('a rolling upgrade', needs.faketime, () => {
  it('all agents report the originally installed version before an upgrade starts', async () => {
    const { stdout } = await run(path.join(path.dirname(supervise), 'submarine'), ['--version'])
    expect([...new Set(await versions())]).toEqual([stdout.trim()])
  })

  it(`loads all data that release ${upgradesFrom} wrote`, verifyEachHost)

  it('upgrades three agents without restarting tasks, rejecting writes or diverging in state', async () => {
    const response = await client.raw('releases.import', {}, await openAsBlob(releases.get(newer) ?? ''))
    expect(await response.json()).toMatchObject({ version: newer })
    const roles = {
      worker: {
        replicas: 3,
        command: ['sleep', '600'],
        resources: { cpu: 0.5, memory: 32 * 2 ** 20, gpu: 0, disk: 0 },
      },
    }
    const { id } = await client.call('experiments.create', { body: { name: 'long', roles } })
    await eventually('all tasks run', async () =>
      (await client.call('experiments.get', { params: { experiment: id } })).tasks.every(
        ({ state }) => state === 'Running',
      ),
    )
    const stop = keepWriting(id)
    await client.call('upgrade.start', { body: { version: newer } })
    await eventually('one has changed', async () => (await versions()).includes(newer), 120)
    await client.call('upgrade.pause', {})
    await eventually(
      'none is changing',
      async () => (await client.call('upgrade.get', {})).turn === null,
      120,
    )
    expect(new Set(await versions()).size).toBe(2)
    // The leader compares the replicas at least every ten seconds. Keep changing the state meanwhile.
    const end = performance.now() + 25_000
    for (let turn = 0; performance.now() < end; turn++) await useAll(turn)
    await client.call('upgrade.resume', {})
    const now = await settled()
    const { slowest, written } = await stop()
    expect(await differences()).toEqual([])
    console.log(`${written} writes, the slowest ${Math.round(slowest)} ms`)
    // An election takes up to 1.4 s, or longer on a busy machine. The leader changes twice.
    expect(slowest).toBeLessThan(10_000)
    expect(now).toMatchObject({ state: 'done', message: null })
    await eventually('all report it', async () => (await versions()).every((version) => version === newer))
    const { tasks } = await client.call('experiments.get', { params: { experiment: id } })
    expect(tasks.map(({ state, attempt }) => [state, attempt])).toEqual(Array(3).fill(['Running', 1]))
  }, 240_000)

  it('retains the data of the old release after the upgrade', verifyEachHost)

  it('gives new hosts the version to which the cluster was upgraded', async () => {
    const response = await client.raw('agentPackage.download', {
      params: { platform: `linux-${process.arch}` },
    })
    const input = Buffer.from(await response.arrayBuffer())
    const manifest = execFileSync('tar', ['-xzO', 'submarine-agent/lib/package.json'], { input })
    expect(JSON.parse(String(manifest))).toMatchObject({ version: newer })
  })

  it("the cluster offers the desktop app's installer for download", async () => {
    const response = await client.raw('releases.file', { params: { release: newer, file: installer } })
    expect(await response.text()).toBe('a stand-in for the desktop app')
  })

  it("rolls back the upgrade on all nodes at an admin's request", async () => {
    await client.call('upgrade.rollback', {})
    expect(await settled()).toMatchObject({ state: 'done', direction: 'back' })
    await eventually('none reports it', async () => (await versions()).every((version) => version !== newer))
  }, 240_000)

  it('rolls back an agent version that fails to start, and stops the upgrade with a reason', async () => {
    // Break the version after it was installed and verified.
    for (const { data } of hosts) {
      const entry = path.join(data, 'versions', newer, 'bin/submarine')
      await writeFile(entry, '#!/bin/sh\nexit 9\n')
    }
    await client.call('upgrade.start', { body: { version: newer } })
    expect(await settled()).toMatchObject({
      state: 'failed',
      message: expect.stringContaining('the agent exited 3 times before catching up') as string,
    })
    expect((await versions()).every((version) => version !== newer)).toBe(true)
    const { items } = await client.call('events.list', {})
    expect(items.map(({ code }) => code)).toContain('upgrade.node_failed')
  }, 240_000)
})

describe('a release from another publisher', needs.faketime, () => {
  const version = '8.0.0'
  const at = (name: string) => path.join(directory, name)
  const trust = (publisher = 'published', oldKey = 'key.pem') => [
    `--trust=${at(`${publisher}/submarine-release.pub`)}`,
    `--old-key=${at(oldKey)}`,
  ]
  const cli = (...args: string[]) =>
    runCli(['cluster', 'upgrade', 'import', at(`published/submarine-release-${version}.tar`), ...args], {
      env: { SUBMARINE_ADDRESS: hosts[0]?.url ?? '', SUBMARINE_TOKEN: frozen.token },
    })

  beforeAll(async () => {
    await run('openssl', ['genpkey', '-algorithm', 'ed25519', '-out', at('published.pem')])
    await packageRelease({
      outDir: at('published'),
      keyFile: at('published.pem'),
      version,
      say: () => undefined,
    })
  }, 600_000)

  it('has checksums that sha256sum and OpenSSL verify, as the guide says', async () => {
    const guide = await readFile('docs/releasing.md', 'utf8')
    const [commands = ''] = /^base64 -d SHA256SUMS.sig[^`]+/m.exec(guide) ?? []
    const { stdout } = await run('sh', ['-ec', commands], { cwd: at('published') })
    expect(stdout).toContain('Signature Verified Successfully')
    expect(stdout).toContain(`submarine-release-${version}.tar: OK`)
  })

  it('refuses the release from an admin who lacks the old key, and names the ways to trust it', async () => {
    for (const args of [[], trust('published', 'published.pem')])
      expect((await cli(...args)).stderr).toMatch(/signed with another key.*--old-key.*as root/s)
    expect((await cli(...trust('old'))).stderr).toContain('The release is not signed with')
    expect((await client.call('releases.list', {})).items.map((one) => one.version)).not.toContain(version)
  })

  it('moves all nodes to the new key with the old key, including a node that was down', async () => {
    const down = hosts[2] as Host
    down.service.kill('SIGTERM')
    await once(down.service, 'exit')
    await eventually('the node is unreachable', async () =>
      (await client.call('nodes.list', {})).items.some(({ liveness }) => liveness !== 'ready'),
    )
    expect(await cli(...trust())).toMatchObject({ code: 0 })
    await client.call('upgrade.start', { body: { version } })
    down.service = down.start()
    expect(await settled()).toMatchObject({ state: 'done', message: null })
    for (const { url } of hosts) {
      const importNext = async (keyFile: string) => {
        const key = createPrivateKey(await readFile(at(keyFile)))
        return clientOf(() => [url]).raw(
          'releases.import',
          {},
          new Blob([new Uint8Array(releaseBundle({ key }))]),
        )
      }
      await expect(importNext('key.pem')).rejects.toThrow('signed with another key')
      expect(await (await importNext('published.pem')).json()).toMatchObject({ version: '9.0.0' })
    }
  }, 240_000)
})
