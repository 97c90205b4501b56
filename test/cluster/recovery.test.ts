import { execFile } from 'node:child_process'
import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { findNode } from '../../cli/pinned-node.js'
import { type Client, createClient, isFinal } from '../../contract/index.ts'
import { cliEntry } from '../setup/cli-entry.ts'
import { Agent, endTasksIn, eventually, Lab, password } from './lab.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
let lab: Lab | undefined
let others: Agent[] = []
afterEach(async () => {
  await Promise.all(others.map((agent) => agent.kill()))
  for (const agent of others) await endTasksIn(agent.data)
  others = []
  await lab?.stop()
  lab = undefined
})

interface CliResult {
  readonly code: number
  readonly out: string
  readonly err: string
}

/** Runs the CLI, logged in to the given agent if there is one. */
function submarine(at: { url: string; token: string } | undefined, ...args: string[]): Promise<CliResult> {
  const env = at ? { ...process.env, SUBMARINE_ADDRESS: at.url, SUBMARINE_TOKEN: at.token } : process.env
  return new Promise((resolve) => {
    execFile(findNode(), [cliEntry, ...args], { cwd: root, env }, (error, out, err) =>
      resolve({ code: error ? Number(error.code) : 0, out, err }),
    )
  })
}

const counting = (to: number, name: string) => ({
  name,
  command: `i=1; while [ $i -le ${to} ]; do echo $i; i=$((i+1)); sleep 0.1; done`,
  resources: 'cpu=1, memory=64Mi',
})
const numbers = (to: number) => Array.from({ length: to }, (_, at) => String(at + 1))
const shareArgs = [
  '--share-cpu',
  '2',
  '--share-memory',
  String(1024 ** 3),
  '--no-docker',
  '--process-runtime',
]

/** Creates an agent outside the lab's cluster, with its own ports. */
async function extraAgent(cluster: Lab, name: string, directory: string): Promise<Agent> {
  await mkdir(join(cluster.folder, directory), { recursive: true })
  const agent = new Agent(name, join(cluster.folder, directory), shareArgs)
  await cluster.newPorts([agent])
  others.push(agent)
  return agent
}

function clientOf(agent: Agent, token = ''): Client {
  return createClient((path, init) =>
    fetch(agent.url + path, {
      ...init,
      headers: {
        ...(init.headers as Record<string, string>),
        ...(token ? { authorization: `Bearer ${token}` } : {}),
      },
    }),
  )
}

async function logIn(agent: Agent): Promise<{ client: Client; token: string }> {
  let token = ''
  await eventually('signed in', async () => {
    token = (
      await clientOf(agent)
        .call('login.create', { body: { user: 'admin', password } })
        .catch(() => ({ token: '' }))
    ).token
    return token
  })
  return { client: clientOf(agent, token), token }
}

async function expectJobSucceeds(client: Client, name: string): Promise<void> {
  const { id } = await client.call('experiments.create', { body: counting(2, name) })
  await eventually(`${name} ends`, async () => {
    const { state } = await client.call('experiments.get', { params: { experiment: id } })
    if (isFinal(state)) expect(state).toBe('Succeeded')
    return isFinal(state)
  })
}

async function joinAll(client: Client, agents: readonly Agent[], voters: number): Promise<void> {
  for (const agent of agents) {
    const { token } = await client.call('joinTokens.create', {})
    await agent.start(['--join', token])
  }
  await eventually('the new members vote', async () => {
    const { items } = await client.call('nodes.list', {})
    const ready = items.filter(({ liveness, inventory }) => liveness === 'ready' && inventory)
    return (
      ready.length === agents.length + 1 && items.filter(({ role }) => role === 'voter').length === voters
    )
  })
}

describe('backup and restore', () => {
  it('restores a backup taken under load into a new cluster that other nodes can join', async () => {
    const testLab = (lab = await Lab.start())
    const [one, two] = testLab.agents
    if (!one || !two) throw new Error('expected agents')
    const passphraseFile = join(testLab.folder, 'passphrase')
    await writeFile(passphraseFile, 'a long enough passphrase\n', { mode: 0o600 })
    const pass = ['--passphrase-file', passphraseFile]
    const done = await testLab.ended((await testLab.submit(counting(2, 'done'))).id)
    const running = await testLab.submit(counting(3000, 'running'))
    await testLab.until(running.id, ({ state }) => state === 'Running')

    const acknowledged: string[] = []
    let loaded = true
    const load = (async () => {
      while (loaded) {
        const { id } = await testLab.submit({ ...counting(1, 'waits'), resources: 'cpu=2, memory=64Mi' })
        acknowledged.push(id)
      }
    })()
    await eventually('some load', () => acknowledged.length > 5)
    const file = join(testLab.folder, 'lab.backup')
    const before = [...acknowledged]
    const at = { url: two.url, token: testLab.token }
    const taken = await submarine(at, 'cluster', 'backup', file, ...pass, '-o', 'json')
    loaded = false
    await load
    expect(taken.err).toContain('does not contain logs, artifacts or uploaded code')
    expect(taken.code).toBe(0)
    expect(JSON.parse(taken.out)).toMatchObject({
      path: file,
      cluster: { name: 'lab' },
      contents: { users: 1, nodes: 3 },
    })
    expect((await stat(file)).mode & 0o077).toBe(0)
    expect((await readdir(testLab.folder)).filter((name) => name.endsWith('.tmp'))).toEqual([])
    expect((await submarine(undefined, 'cluster', 'backup', 'verify', file)).out).toContain(
      'checksum verified',
    )
    expect((await submarine(undefined, 'cluster', 'backup', 'verify', file, ...pass)).out).toMatch(
      /1 user, 3 nodes/,
    )

    await Promise.all(testLab.agents.map((agent) => agent.kill()))
    const first = await extraAgent(testLab, 'host-1', 'restored')
    const restore = [
      'cluster',
      'restore',
      file,
      '--data',
      first.data,
      '--name',
      'host-1',
      '--advertise',
      `127.0.0.1:${first.tls}`,
    ]
    const restored = await submarine(undefined, ...restore, ...pass, '-o', 'json')
    expect(restored.err).toContain('Never start the old nodes')
    expect(restored.code).toBe(0)
    expect(JSON.parse(restored.out)).toMatchObject({
      node: 'node-4',
      lost_nodes: ['host-1', 'host-2', 'host-3'],
      failed_tasks: expect.arrayContaining([`${running.id}-worker-0`]),
      same_authority: true,
    })
    expect((await submarine(undefined, ...restore, ...pass)).err).toContain('already belongs to a cluster')

    await first.start()
    const { client } = await logIn(first)
    // Existing login tokens stay valid.
    expect(await clientOf(first, testLab.token).call('me.get', {})).toMatchObject({ name: 'admin' })
    const again = await client.call('experiments.get', { params: { experiment: done.id } })
    expect(again).toMatchObject({
      state: 'Succeeded',
      created_at: done.created_at,
      finished_at: done.finished_at,
    })
    expect(await client.call('experiments.get', { params: { experiment: running.id } })).toMatchObject({
      state: 'Failed',
      reason: { code: 'node_lost' },
      tasks: [{ state: 'Failed' }],
    })
    for (const experiment of before) await client.call('experiments.get', { params: { experiment } })
    // Search by code, because the load created thousands of events.
    for (const code of ['cluster.created', 'cluster.restored', 'node.lost', 'task.failed']) {
      const { items } = await client.call('events.list', { query: { search: code, page_size: 1000 } })
      expect(items.map((event) => event.code)).toContain(code)
    }
    expect((await client.call('nodes.list', {})).items.map(({ id }) => id)).toEqual(['node-4'])
    // Jobs submitted during the backup may be missing from it.
    for (const experiment of acknowledged)
      await client.call('experiments.stop', { params: { experiment } }).catch(() => undefined)

    await joinAll(
      client,
      [await extraAgent(testLab, 'host-2', 'restored'), await extraAgent(testLab, 'host-3', 'restored')],
      3,
    )
    await expectJobSucceeds(client, 'after')

    // The new cluster rejects a member of the old one.
    await submarine(undefined, 'agent', 'set-peer', '--data', two.data, `node-1=127.0.0.1:${first.tls}`)
    await two.start()
    await eventually('the old member is refused', async () =>
      (await two.log()).includes('the peer belongs to another cluster'),
    )
    expect((await client.call('cluster.get', {})).members.map(({ node }) => node)).toEqual([
      'node-4',
      'node-5',
      'node-6',
    ])
  }, 240_000)

  it('rejects a corrupt, truncated or invalid backup and a wrong passphrase with clear errors', async () => {
    const testLab = (lab = await Lab.start({ agents: 1 }))
    const [agent] = testLab.agents
    if (!agent) throw new Error('expected an agent')
    const at = { url: agent.url, token: testLab.token }
    const file = join(testLab.folder, 'a.backup')
    const right = join(testLab.folder, 'right')
    const wrong = join(testLab.folder, 'wrong')
    await writeFile(right, 'the right passphrase\n', { mode: 0o600 })
    await writeFile(wrong, 'another passphrase\n', { mode: 0o600 })
    const withoutPassphrase = await submarine(at, 'cluster', 'backup', file)
    expect(withoutPassphrase).toMatchObject({ code: 2 })
    expect(withoutPassphrase.err).toContain('--passphrase-file')
    expect(
      (await submarine({ ...at, token: 'sdc_nobody' }, 'cluster', 'backup', file, '--passphrase-file', right))
        .code,
    ).toBe(4)
    expect((await submarine(at, 'cluster', 'backup', file, '--passphrase-file', right)).code).toBe(0)
    const again = await submarine(at, 'cluster', 'backup', file, '--passphrase-file', right)
    expect(again).toMatchObject({ code: 2, err: expect.stringContaining('already exists') as string })
    const open = join(testLab.folder, 'open')
    await writeFile(open, 'the right passphrase\n', { mode: 0o644 })
    const insecure = await submarine(at, 'cluster', 'backup', 'verify', file, '--passphrase-file', open)
    expect(insecure).toMatchObject({
      code: 2,
      err: expect.stringContaining('is accessible to other users') as string,
    })
    const bytes = await readFile(file)
    expect(bytes.includes('admin')).toBe(false)

    const data = join(testLab.folder, 'new')
    const restore = async (
      name: string,
      content: Uint8Array | undefined,
      pass = right,
      ...more: string[]
    ) => {
      const path = join(testLab.folder, name)
      if (content) await writeFile(path, content)
      const options = ['--data', data, '--passphrase-file', pass, ...more]
      return submarine(undefined, 'cluster', 'restore', path, ...options)
    }
    const flipped = Buffer.from(bytes)
    flipped.writeUInt8(flipped.readUInt8(bytes.length >> 1) ^ 1, bytes.length >> 1)
    expect((await restore('flipped', flipped)).err).toMatch(/corrupt \(checksum mismatch\)/)
    expect((await restore('cut', bytes.subarray(0, bytes.length - 100))).err).toMatch(/is truncated/)
    expect((await restore('foreign', Buffer.from('not a backup at all, but a file'))).err).toMatch(
      /not a cluster backup/,
    )
    expect((await restore('nowhere', undefined)).err).toMatch(/Cannot read/)
    expect((await restore('sealed', bytes, wrong)).err).toMatch(/Wrong passphrase/)
    expect(await readdir(data).catch(() => 'nothing')).toBe('nothing')

    const copy = await restore('whole', bytes, right, '--new-cluster')
    expect(copy).toMatchObject({
      code: 0,
      err: expect.stringContaining('original cluster is not affected') as string,
    })
    expect(copy.err).not.toContain('Never start the old nodes')
  }, 120_000)
})

describe('recovery from one host', () => {
  it('recovers a cluster from its last voter, keeps its tasks running and lets nodes rejoin', async () => {
    const testLab = (lab = await Lab.start())
    const done = await testLab.ended((await testLab.submit(counting(2, 'done'))).id)
    const running = await testLab.submit(counting(150, 'running'))
    const placed = await testLab.until(running.id, ({ state }) => state === 'Running')
    const survivor = testLab.agentOf(placed.tasks[0]?.node ?? null)
    const recover = ['cluster', 'recover', '--from-data', survivor.data, '--yes']
    expect((await submarine(undefined, ...recover)).err).toMatch(/in use|runs/)
    for (const agent of testLab.agents) {
      await agent.kill()
      if (agent !== survivor) await rm(agent.data, { recursive: true })
    }

    const unconfirmed = await submarine(undefined, ...recover.slice(0, -1))
    expect(unconfirmed).toMatchObject({ code: 2 })
    const recovered = await submarine(undefined, ...recover)
    expect(recovered.code).toBe(0)
    expect(recovered.err).toContain('Possible data loss')
    expect(recovered.out).toContain('node-4')
    expect(await submarine(undefined, ...recover)).toMatchObject({
      code: 5,
      err: expect.stringContaining('is already the only member of lab') as string,
    })
    await survivor.start()
    const { client } = await logIn(survivor)
    expect(await client.call('experiments.get', { params: { experiment: done.id } })).toMatchObject({
      state: 'Succeeded',
    })
    await eventually('the surviving task has ended', async () => {
      const { state } = await client.call('experiments.get', { params: { experiment: running.id } })
      if (isFinal(state)) expect(state).toBe('Succeeded')
      return isFinal(state)
    })
    const lines: string[] = []
    for await (const { data } of client.events('experiments.logs', { params: { experiment: running.id } }))
      lines.push(data.text)
    expect(lines).toEqual(numbers(150))

    const gone = testLab.agents.filter((agent) => agent !== survivor)
    await joinAll(client, gone, 3)
    await expectJobSucceeds(client, 'after')
    await survivor.kill()
    const { client: other } = await logIn(gone[0] ?? survivor)
    expect(await other.call('experiments.get', { params: { experiment: done.id } })).toMatchObject({
      state: 'Succeeded',
    })
  }, 240_000)

  it('recovers a cluster from a Raft learner, and creates a new CA', async () => {
    const testLab = (lab = await Lab.start({ agents: 2 }))
    const [voter, learner] = testLab.agents
    if (!voter || !learner) throw new Error('expected two agents')
    const { ca_sha256 } = await testLab.client().call('version.get', {})
    const key = { params: { secret: 's3' }, body: { value: 'doormat', encoding: 'text' } } as const
    await testLab.client().call('secrets.put', key)
    const done = await testLab.ended((await testLab.submit(counting(2, 'done'))).id)
    await eventually('the learner has it too', async () => {
      const path = `/api/v2/experiments/${done.id}?consistency=local`
      const copy = await fetch(learner.url + path, { headers: { authorization: `Bearer ${testLab.token}` } })
      return copy.ok && isFinal(((await copy.json()) as { state: typeof done.state }).state)
    })
    const passphrase = join(testLab.folder, 'passphrase')
    await writeFile(passphrase, 'a long enough passphrase', { mode: 0o600 })
    const backup = [
      'cluster',
      'backup',
      join(testLab.folder, 'learner.backup'),
      '--passphrase-file',
      passphrase,
    ]
    expect(await submarine({ url: learner.url, token: testLab.token }, ...backup)).toMatchObject({ code: 0 })
    await Promise.all([voter.kill(), learner.kill()])
    await rm(voter.data, { recursive: true })
    const recovered = await submarine(undefined, 'cluster', 'recover', '--from-data', learner.data, '--yes')
    expect(recovered.err).toContain('will get a new CA')
    expect(recovered.err).toContain('must be set again: secret admin/s3.')
    expect(recovered.code).toBe(0)
    await learner.start()
    const { client } = await logIn(learner)
    await client.call('secrets.put', key)
    expect((await client.call('version.get', {})).ca_sha256).not.toBe(ca_sha256)
    await joinAll(client, [voter], 1)
    await expectJobSucceeds(client, 'after')
  }, 240_000)
})
