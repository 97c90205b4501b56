import { generateKeyPairSync } from 'node:crypto'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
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

const give = (made: MadeRelease = {}) =>
  upgrade.import(admin, Readable.from([releaseBundle({ version: '2.0.0', ...made })]), {})
const step = () => nextStep(world.cluster)
const turn = (node: string) => world.log.propose({ type: 'upgrade.turn', node }, { kind: 'system' })
const comesUp = (node: string, version: string) => {
  world.report(node, { agent_version: version })
  world.log.propose({ type: 'upgrade.done', node, version }, { kind: 'node', node })
}
const codes = () => world.log.events.map(({ code }) => code).filter((code) => code.startsWith('upgrade.'))
/** Gives all their turn, as the leader does; answers in which order. */
function all(version: string): string[] {
  const order: string[] = []
  for (let next = step(); next && 'turn' in next; next = step()) {
    order.push(next.turn)
    turn(next.turn)
    comesUp(next.turn, version)
  }
  expect(step()).toEqual({ finish: true })
  world.log.propose({ type: 'upgrade.finish' }, { kind: 'system' })
  return order
}

describe('a release', () => {
  it('is kept, with its files, when the trusted key signed it', async () => {
    expect(await give({ files: { 'agent-x64.tar.gz': 'a', 'console.AppImage': 'bc' } })).toMatchObject({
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
      'signed by somebody else',
      { key: generateKeyPairSync('ed25519').privateKey },
      'not signed with the key',
    ],
    ['with another file than was signed', { changed: { 'agent-x64.tar.gz': 'agenx' } }, 'has the digest'],
    [
      'with a longer file than was signed',
      { changed: { 'agent-x64.tar.gz': 'agent!' } },
      'has 6 bytes, but the manifest says 5',
    ],
    ['with a file more', { changed: { extra: 'x' } }, 'not in its manifest'],
    [
      'with another manifest than was signed',
      { changed: { 'manifest.json': '{}' } },
      'not signed with the key',
    ],
  ])('is refused %s', async (_, made, why) => {
    await expect(give(made)).rejects.toThrow(why)
    expect((await upgrade.releases(admin, strong)).items).toEqual([])
  })

  it('is refused by agents that know no key, and beside another of its version', async () => {
    const keyless = createUpgrade(world.deps(world.cluster, { releaseKey: async () => undefined }))
    await expect(keyless.import(admin, Readable.from([releaseBundle()]), {})).rejects.toThrow(
      'has no public key',
    )
    await give()
    await expect(give({ state_level: 2 })).rejects.toThrow('different release 2.0.0')
  })
})

describe('an upgrade', () => {
  it('gives each node its turn, the leader last, and the next one only when the one before is back', async () => {
    await give()
    await upgrade.start(admin, { version: '2.0.0' })
    expect(step()).toEqual({ turn: 'node-2' })
    turn('node-2')
    expect(() => turn('node-3')).toThrow('turn')
    expect(await upgrade.get(admin, strong)).toMatchObject({
      turn: 'node-2',
      message: 'host-2 is switching versions',
    })
    comesUp('node-2', '2.0.0')
    expect(all('2.0.0')).toEqual(['node-3', 'node-1'])
    const now = await upgrade.get(admin, strong)
    expect(now).toMatchObject({ state: 'done', no_way_back: null })
    expect(now.nodes.map(({ version, before, state }) => [version, before, state])).toEqual(
      Array(3).fill(['2.0.0', '1.0.0', 'done']),
    )
  })

  it('waits while a voter is silent, and while it is paused', async () => {
    await give()
    await upgrade.start(admin, { version: '2.0.0' })
    world.log.liveness.set('node-3', { liveness: 'suspect', silent_ms: 5000, usage: null })
    expect(step()).toEqual({ wait: message('upgrade.voters_down', { nodes: ['host-3'] }) })
    world.log.liveness.set('node-3', { liveness: 'ready', silent_ms: 0, usage: null })
    await upgrade.pause(admin)
    expect([step(), (await upgrade.get(admin, strong)).state]).toEqual([undefined, 'paused'])
    await upgrade.resume(admin)
    expect(step()).toEqual({ turn: 'node-2' })
  })

  it('stops where a version does not come up, can be begun again, and be rolled back', async () => {
    await give()
    await upgrade.start(admin, { version: '2.0.0' })
    turn('node-2')
    comesUp('node-2', '2.0.0')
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
    expect(all('1.0.0')).toEqual(['node-2', 'node-3'])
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

  it('can be rolled back if every node supported the level before', async () => {
    for (const node of world.log.state.nodes.keys())
      world.report(node, { agent_version: '1.0.0', state_level: 2 })
    await give({ state_level: 2 })
    await upgrade.start(admin, { version: '2.0.0' })
    all('2.0.0')
    expect(await upgrade.get(admin, strong)).toMatchObject({ state: 'done', no_way_back: null })
  })

  it('raises the form of the state when all run it, and then there is no way back', async () => {
    await give({ state_level: 2 })
    await upgrade.start(admin, { version: '2.0.0' })
    expect((await upgrade.get(admin, strong)).state_level).toBe(1)
    all('2.0.0')
    expect(await upgrade.get(admin, strong)).toMatchObject({
      state_level: 2,
      no_way_back: expect.stringContaining('older versions cannot read'),
    })
    await expect(upgrade.rollback(admin)).rejects.toThrow('Cannot roll back')
    await give({ version: '3.0.0', state_level: 1 })
    await expect(upgrade.start(admin, { version: '3.0.0' })).rejects.toThrow('cannot read the current format')
  })

  it.each<[string, Parameters<World['report']>[1], string]>([
    [
      'an agent that no service started',
      { agent_version: '1.0.0', self_upgrade: false },
      'host-3 cannot upgrade itself',
    ],
    [
      'a machine that it has no agent for',
      { agent_version: '1.0.0', arch: 'arm64' },
      'host-3 is an arm64 machine',
    ],
    [
      'an agent that is too old',
      { agent_version: '0.4.0' },
      'host-3 runs 0.4.0, but upgrading to 2.0.0 requires 0.5.0',
    ],
    ['a newer agent', { agent_version: '10.0.0' }, 'host-3 runs 10.0.0, which is newer'],
  ])('is refused as a whole because of %s', async (_, report, why) => {
    await give({ upgrades_from: '0.5.0' })
    world.report('node-3', report)
    await expect(upgrade.start(admin, { version: '2.0.0' })).rejects.toThrow(why)
    expect(step()).toBeUndefined()
  })
})
