// An admin can join a machine of their own, or restore an edited backup, and so write any state. These tests do.
import { generateKeyPairSync, sign } from 'node:crypto'
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { render } from '../../contract/messages/cluster.ts'
import { releaseKey } from '../api/testing/releases.ts'
import { admin, World } from '../api/testing/world.ts'
import { upgradeOf } from '../state/nodes/upgrade.ts'
import { NodeUpgrade } from './node.ts'
import { Versions } from './versions.ts'

let world: World
let directory: string

beforeEach(async () => {
  world = await World.create(1)
  directory = await mkdtemp(path.join(os.tmpdir(), 'submarine-forged-'))
})
afterEach(async () => {
  await world.close()
  await rm(directory, { recursive: true })
})

/** Orders a node to run a release with the admin's own signature. Returns why the upgrade failed. */
async function forgeUpgrade(id: string): Promise<string> {
  const { cluster } = world
  const { node } = cluster.self
  world.report(node, { agent_version: '1.0.0' })
  const files = [{ name: 'agent', kind: 'agent', platform: 'linux-x64', bytes: 1, sha256: '0'.repeat(64) }]
  const about = { format: 1, product: 'submarine-docker-cluster', upgrades_from: '1.0.0', state_level: 9 }
  const manifest = JSON.stringify({ ...about, version: '2.0.0', files })
  const signature = sign(null, Buffer.from(manifest), generateKeyPairSync('ed25519').privateKey).toString(
    'base64',
  )
  await cluster.propose({ type: 'release.import', id, manifest, signature, holders: [node] }, admin)
  await cluster.propose({ type: 'upgrade.start', version: id }, admin)
  await cluster.propose({ type: 'upgrade.turn', node }, admin)
  // With a version like this, the check against downgrades refuses nothing.
  const env = { SUBMARINE_VERSIONS: path.join(directory, 'versions'), SUBMARINE_INSTALLED: '1.0.0-dev' }
  const restart = vi.fn<() => void>()
  const upgrade = new NodeUpgrade({
    cluster,
    blobs: world.deps().blobs,
    versions: await Versions.open(env),
    key: releaseKey,
    version: '1.0.0',
    restart,
    log: { info: () => undefined, warn: () => undefined },
  })
  upgrade.start()
  await vi.waitUntil(() => upgradeOf(cluster.state())?.state === 'failed' || restart.mock.calls.length, 5000)
  await upgrade.stop()
  expect(restart).not.toHaveBeenCalled()
  expect(await readdir(env.SUBMARINE_VERSIONS)).toEqual([])
  const message = upgradeOf(cluster.state())?.message
  return message ? render(message) : ''
}

it('installs no release that an admin forged in the state, and names the ways to trust a key', async () => {
  expect(await forgeUpgrade('2.0.0')).toMatch(/signed with another key.*--old-key.*as root/)
})

it("starts no program from a task's directory that a forged version number points to", async () => {
  await mkdir(path.join(directory, 'task'))
  await writeFile(path.join(directory, 'task/SHA256SUMS'), '')
  expect(await forgeUpgrade('../task')).toContain('not a version number')
})
