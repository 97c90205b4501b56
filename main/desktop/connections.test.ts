import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { pipeline } from 'node:stream'
import tls from 'node:tls'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { makeAuthority } from '../../cli/testing/certificates.ts'
import { DoubleAgent, DoubleCluster } from '../../cli/testing/double-agent.ts'
import { clientOf } from './client.ts'
import { createConnections, learnMembers } from './connections.ts'
import { CurrentCluster } from './current-cluster.ts'
import { type Profile, ProfileStore } from './profiles.ts'

let folder: string
let doubles: DoubleCluster
let store: ProfileStore
let cluster: CurrentCluster
let bridge: ReturnType<typeof createConnections>
const file = () => path.join(folder, 'data', 'connections.json')
const origin = (i = 0) => doubles.agents[i]?.origin ?? ''

beforeEach(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
  doubles = new DoubleCluster(await makeAuthority())
  await DoubleAgent.start(doubles)
  await DoubleAgent.start(doubles)
  store = await ProfileStore.open(file())
  cluster = new CurrentCluster()
  const startIfSelected = async () => store.current?.name === 'this-computer'
  bridge = createConnections(store, cluster, { startIfSelected })
})
afterEach(async () => {
  cluster.select(undefined)
  doubles.agents.forEach((agent) => agent.kill())
  await rm(folder, { recursive: true, force: true })
})

const fingerprint = () => doubles.authority?.sha256 ?? ''
const add = () => bridge['connections.add']({ address: origin(), fingerprint: fingerprint() })

describe('connections', () => {
  it('the desktop app saves a cluster only after the user confirms its CA fingerprint', async () => {
    const found = await bridge['connections.inspect']({ address: origin() })
    expect(found).toMatchObject({ cluster: 'lab', fingerprint: fingerprint(), address: origin() })
    expect(store.all).toEqual([])
    const { connections } = await add()
    expect(connections).toMatchObject([{ id: 'c1', name: 'lab', current: true }])
    expect(JSON.stringify(connections)).not.toContain('CERTIFICATE')
    expect(cluster.profile?.ca).toContain('BEGIN CERTIFICATE')
    expect((await stat(file())).mode & 0o777).toBe(0o600)
    expect((await ProfileStore.open(file())).current).toEqual(store.current)
  })

  it.each(['/experiments/a', '?next=/a:1', '#top'])(
    'accepts a pasted console URL that ends in %s',
    async (page) => {
      const { address } = await bridge['connections.inspect']({ address: ` ${origin()}${page}\n` })
      expect(address).toBe(origin())
    },
  )

  it('the desktop app connects through a newly added TLS proxy without sending it a saved token', async () => {
    const company = await makeAuthority('company')
    const proxy = tls.createServer(await company.issue('localhost'), (socket) => {
      const agent = tls.connect(+new URL(origin()).port, '127.0.0.1', { rejectUnauthorized: false })
      pipeline(socket, agent, socket, () => undefined)
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    const trusted = tls.getCACertificates()
    onTestFinished(() => {
      tls.setDefaultCACertificates(trusted)
      proxy.close()
    })
    const { port } = proxy.address() as AddressInfo
    const inspect = (host: string) => bridge['connections.inspect']({ address: `${host}:${port}` })
    await expect(inspect('localhost')).rejects.toThrow('certificate')
    tls.setDefaultCACertificates([company.ca])
    await expect(inspect('127.0.0.1')).rejects.toThrow('certificate')
    const found = await inspect('localhost')
    await expect(bridge['connections.add']({ ...found, isPublic: false })).rejects.toThrow('certificate')
    await add()
    cluster.loggedIn('known-token')
    await bridge['connections.add'](found)
    expect(cluster.token).toBeUndefined()
    expect(await clientOf(cluster.transport!).call('version.get', {})).toMatchObject({
      cluster: { id: 'c1' },
    })
  })

  it('the desktop app rejects a cluster whose certificate differs from the confirmed fingerprint', async () => {
    const wrong = bridge['connections.add']({ address: origin(), fingerprint: 'ab'.repeat(32) })
    await expect(wrong).rejects.toMatchObject({ code: 'bad_credentials' })
    expect(store.all).toEqual([])
  })

  it("the desktop app's saved connection has all agent addresses but no login token", async () => {
    await add()
    cluster.loggedIn('known-token')
    await learnMembers(store, cluster)
    expect(store.current?.addresses).toEqual([origin(0), origin(1)])
    expect(await readFile(file(), 'utf8')).not.toContain('known-token')
  })

  it("the desktop app accepts a cluster's new CA after a rotation, but not an older CA", async () => {
    await add()
    cluster.loggedIn('known-token')
    const next = await makeAuthority('test cluster', Date.now() - 30_000)
    doubles.replacement = next
    await learnMembers(store, cluster)
    expect(store.current).toMatchObject({ ca: `${next.ca}\n`, fingerprint: next.sha256 })
    cluster.select({ ...(store.current as Profile), ca: doubles.authority?.ca })
    doubles.replacement = await makeAuthority('test cluster', Date.now() - 90_000)
    await learnMembers(store, cluster)
    expect(store.current?.fingerprint).not.toBe(doubles.replacement.sha256)
  })

  it('the desktop app switches between saved clusters and removes them', async () => {
    await add()
    await store.put({ id: 'c2', name: 'other', addresses: ['https://10.0.0.9:7460'] }, false)
    expect(await bridge['connections.use']({ id: 'c2' })).toEqual({ starts: false })
    expect((await bridge['connections.list']({})).connections).toMatchObject([
      { id: 'c1', current: false },
      { id: 'c2', current: true },
    ])
    await store.put({ id: 'c4', name: 'this-computer', addresses: ['http://127.0.0.1:1'] }, false)
    expect(await bridge['connections.use']({ id: 'c4' })).toEqual({ starts: true })
    await bridge['connections.use']({ id: 'c2' })
    await store.remove('c4')
    await expect(bridge['connections.use']({ id: 'c3' })).rejects.toMatchObject({ code: 'not_found' })
    expect((await bridge['connections.remove']({ id: 'c2' })).connections).toMatchObject([{ id: 'c1' }])
    expect([cluster.profile, store.current]).toEqual([undefined, undefined])
  })

  it.each(['http://192.0.2.1', 'ftp://lab/path', '', 'https://a:b@lab/path'])(
    'rejects the cluster address %j',
    async (address) => {
      await expect(bridge['connections.inspect']({ address })).rejects.toMatchObject({
        code: 'invalid_request',
      })
    },
  )

  it.each([
    ['localhost:1', /no agent is listening on localhost port 1\.$/, /systemctl status submarine/],
    ['no-such-host.invalid', /^Host no-such-host\S+ not found/, /IP address/],
  ])('explains why %s is unreachable and suggests a fix', async (address, message, hint) => {
    const refused = bridge['connections.inspect']({ address })
    await expect(refused).rejects.toMatchObject({
      message: expect.stringMatching(message),
      hint: expect.stringMatching(hint),
    })
  })

  it('the desktop app reports when the server at an address is not a Submarine agent', async () => {
    const server = http.createServer((_, response) => response.end('Hello')).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    const refused = bridge['connections.inspect']({ address: `http://127.0.0.1:${port}` })
    await expect(refused).rejects.toThrow(`The server at 127.0.0.1:${port} is not a Submarine agent.`)
    server.close()
  })

  it('the desktop app renames a damaged connections file instead of overwriting it', async () => {
    await add()
    await writeFile(file(), '{"version":1')
    expect((await ProfileStore.open(file())).all).toEqual([])
    expect(await readdir(path.dirname(file()))).toEqual(['connections.json.damaged'])
  })
})
