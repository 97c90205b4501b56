import { generateKeyPairSync } from 'node:crypto'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { stateLevel } from '../../daemon/version.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { nextStep } from '../../upgrade/coordinator.ts'
import { readManifest } from '../../upgrade/verify.ts'
import { createUpgrade, type UpgradeService } from './upgrade.ts'
import { type MadeRelease, releaseBundle } from '../testing/releases.ts'
import { admin, World } from '../testing/world.ts'

let world: World
let upgrade: UpgradeService
const strong = { consistency: 'strong' } as const

beforeEach(async () => {
  world = await World.create(3)
  for (const node of world.log.state.nodes.keys()) {
    world.report(node, { agent_version: '1.0.0' })
    world.log.liveness.set(node, { liveness: 'ready', silent_ms: 0, usage: null })
  }
  upgrade = createUpgrade(world.deps())
})
afterEach(() => world.close())

const importRelease = (options: MadeRelease = {}) =>
  upgrade.import(admin, Readable.from([releaseBundle({ version: '2.0.0', ...options })]), {})
const step = () => nextStep(world.cluster)
const turn = (node: string) => world.log.propose({ type: 'upgrade.turn', node }, { kind: 'system' })
const reportUpgraded = (node: string, version: string) => {
  world.report(node, { agent_version: version })
  world.log.propose({ type: 'upgrade.done', node, version }, { kind: 'node', node })
}
const codes = () => world.log.events.map(({ code }) => code).filter((code) => code.startsWith('upgrade.'))
/** Upgrades the nodes one by one, as the leader does. Returns their order. */
function upgradeAll(version: string): string[] {
  const order: string[] = []
  for (let next = step(); next && 'turn' in next; next = step()) {
    order.push(next.turn)
    turn(next.turn)
    reportUpgraded(next.turn, version)
  }
  expect(step()).toEqual({ finish: true })
  world.log.propose({ type: 'upgrade.finish' }, { kind: 'system' })
  return order
}

describe('the agent for a new host', () => {
  const onArm = () =>
    createUpgrade(
      world.deps(world.cluster, { ownPackage: { ...world.deps().ownPackage, platform: 'linux-arm64' } }),
    )
  const content = async (service: UpgradeService) =>
    text(await (await service.agentPackage(admin, 'linux-x64')).open())

  it("serves another architecture only from the release of the cluster's version", async () => {
    await importRelease()
    await expect(content(onArm())).rejects.toMatchObject({
      code: 'not_found',
      hint: expect.stringContaining('--bundle submarine-agent-1.0.0-linux-x64.tar.gz'),
    })
    await importRelease({ version: '1.0.0' })
    expect([await content(onArm()), await content(upgrade)]).toEqual(['agent', 'own files'])
  })

  it('refuses to serve an agent during an upgrade', async () => {
    await importRelease()
    await upgrade.start(admin, { version: '2.0.0' })
    await expect(content(upgrade)).rejects.toThrow('An upgrade is in progress')
  })
})

describe('release import', () => {
  it('stores an agent release for upgrades if the trusted release key signed it', async () => {
    expect(
      await importRelease({ files: { 'agent-x64.tar.gz': 'a', 'console.AppImage': 'bc' } }),
    ).toMatchObject({
      version: '2.0.0',
      bytes: 3,
      copies: 2,
    })
    const file = await upgrade.file(admin, '2.0.0', 'console.AppImage')
    const parts: Buffer[] = []
    for await (const part of await file.open()) parts.push(part as Buffer)
    expect(Buffer.concat(parts).toString()).toBe('bc')
    const [manifest, signature] = await Promise.all(
      ['manifest.json', 'manifest.json.sig'].map(async (name) =>
        text(await (await upgrade.file(admin, '2.0.0', name)).open()),
      ),
    )
    expect(readManifest(manifest ?? '', signature ?? '', await world.deps().releaseKey()).version).toBe(
      '2.0.0',
    )
  })

  it.each<[string, MadeRelease, string]>([
    [
      'signed with an untrusted key',
      { key: generateKeyPairSync('ed25519').privateKey },
      'signed with another key',
    ],
    [
      'with a file that changed after signing',
      { changed: { 'agent-x64.tar.gz': 'agenx' } },
      'has the digest',
    ],
    [
      'with a file that grew after signing',
      { changed: { 'agent-x64.tar.gz': 'agent!' } },
      'has 6 bytes, but the manifest says 5',
    ],
    ['with an extra file', { changed: { extra: 'x' } }, 'not in its manifest'],
    [
      'with a manifest that changed after signing',
      { changed: { 'manifest.json': '{}' } },
      'signed with another key',
    ],
  ])('refuses to import an agent release %s', async (_, options, error) => {
    await expect(importRelease(options)).rejects.toThrow(error)
    expect((await upgrade.releases(admin, strong)).items).toEqual([])
  })

  it('rejects an agent release if no key can verify it or its version number is already used', async () => {
    const keyless = createUpgrade(world.deps(world.cluster, { releaseKey: async () => undefined }))
    await expect(keyless.import(admin, Readable.from([releaseBundle()]), {})).rejects.toThrow(
      'has no public key',
    )
    await importRelease()
    await expect(importRelease({ state_level: stateLevel + 1 })).rejects.toThrow('different release 2.0.0')
  })
})

describe('rolling upgrades', () => {
  it('upgrades one node at a time, and the leader last', async () => {
    await importRelease()
    await upgrade.start(admin, { version: '2.0.0' })
    expect(step()).toEqual({ turn: 'node-2' })
    turn('node-2')
    expect(() => turn('node-3')).toThrow('turn')
    expect(await upgrade.get(admin, strong)).toMatchObject({
      turn: 'node-2',
      message: 'host-2 is switching versions',
    })
    reportUpgraded('node-2', '2.0.0')
    expect(upgradeAll('2.0.0')).toEqual(['node-3', 'node-1'])
    const now = await upgrade.get(admin, strong)
    expect(now).toMatchObject({ state: 'done', no_way_back: null })
    expect(now.nodes.map(({ version, before, state }) => [version, before, state])).toEqual(
      Array(3).fill(['2.0.0', '1.0.0', 'done']),
    )
  })

  it('upgrades no node while a Raft voter is not responding or the upgrade is paused', async () => {
    await importRelease()
    await upgrade.start(admin, { version: '2.0.0' })
    world.log.liveness.set('node-3', { liveness: 'suspect', silent_ms: 5000, usage: null })
    expect(step()).toEqual({ wait: message('upgrade.voters_down', { nodes: ['host-3'] }) })
    world.log.liveness.set('node-3', { liveness: 'ready', silent_ms: 0, usage: null })
    await upgrade.pause(admin)
    expect([step(), (await upgrade.get(admin, strong)).state]).toEqual([undefined, 'paused'])
    await upgrade.resume(admin)
    expect(step()).toEqual({ turn: 'node-2' })
  })

  it('stops an upgrade when a node fails, and allows a retry and a rollback', async () => {
    await importRelease()
    await upgrade.start(admin, { version: '2.0.0' })
    turn('node-2')
    reportUpgraded('node-2', '2.0.0')
    turn('node-3')
    const failed = {
      type: 'upgrade.failed',
      node: 'node-3',
      version: '2.0.0',
      message: 'it ended 3 times',
    } as const
    world.log.propose(failed, { kind: 'node', node: 'node-3' })
    expect(step()).toBeUndefined()
    expect(await upgrade.get(admin, strong)).toMatchObject({
      state: 'failed',
      message: 'host-3 failed to switch to 2.0.0: it ended 3 times',
    })
    await upgrade.start(admin, { version: '2.0.0' })
    expect(step()).toEqual({ turn: 'node-3' })
    await upgrade.rollback(admin)
    expect(upgradeAll('1.0.0')).toEqual(['node-2', 'node-3'])
    expect(codes()).toEqual([
      'upgrade.started',
      'upgrade.node_started',
      'upgrade.node_done',
      'upgrade.node_started',
      'upgrade.node_failed',
      'upgrade.started',
      'upgrade.rolling_back',
      'upgrade.node_started',
      'upgrade.node_done',
      'upgrade.node_started',
      'upgrade.node_done',
      'upgrade.rolled_back',
    ])
    await expect(upgrade.rollback(admin)).rejects.toThrow('already rolled back')
  })

  it('allows rolling back an upgrade if the old version can read the new data format', async () => {
    await importRelease({})
    await upgrade.start(admin, { version: '2.0.0' })
    upgradeAll('2.0.0')
    expect(await upgrade.get(admin, strong)).toMatchObject({ state: 'done', no_way_back: null })
  })

  it('switches to the new data format after all nodes upgrade, then refuses a rollback', async () => {
    await importRelease({ state_level: stateLevel + 1 })
    await upgrade.start(admin, { version: '2.0.0' })
    expect((await upgrade.get(admin, strong)).state_level).toBe(stateLevel)
    upgradeAll('2.0.0')
    expect(await upgrade.get(admin, strong)).toMatchObject({
      state_level: stateLevel + 1,
      no_way_back: expect.stringContaining('older versions cannot read'),
    })
    await expect(upgrade.rollback(admin)).rejects.toThrow('Cannot roll back')
    await importRelease({ version: '3.0.0' })
    await expect(upgrade.start(admin, { version: '3.0.0' })).rejects.toThrow('cannot read the current format')
  })

  it.each<[string, Parameters<World['report']>[1], string]>([
    [
      'an agent cannot upgrade itself',
      { agent_version: '1.0.0', self_upgrade: false },
      'host-3 cannot upgrade itself',
    ],
    [
      "the release lacks a node's architecture",
      { agent_version: '1.0.0', arch: 'arm64' },
      'host-3 is an arm64 machine',
    ],
    [
      'an agent is too old',
      { agent_version: '0.4.0' },
      'host-3 runs 0.4.0, but upgrading to 2.0.0 requires 0.5.0',
    ],
    ['an agent is newer than the release', { agent_version: '10.0.0' }, 'host-3 runs 10.0.0, which is newer'],
  ])('refuses to start an upgrade if %s', async (_, report, error) => {
    await importRelease({ upgrades_from: '0.5.0' })
    world.report('node-3', report)
    await expect(upgrade.start(admin, { version: '2.0.0' })).rejects.toThrow(error)
    expect(step()).toBeUndefined()
  })
})
