import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { afterEach, describe, expect, it } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { certificatesIn, fingerprint } from '../../agent/pki/crypto/ca.ts'
import { faketime, needs } from '../setup/needs.ts'
import { type Agent, eventually, Lab, password } from './lab.ts'

let lab: Lab | undefined
afterEach(async () => {
  await lab?.stop()
  lab = undefined
})

const day = 24 * 3_600_000
const aYearLater = { LD_PRELOAD: faketime, FAKETIME: '+400d', FAKETIME_DONT_FAKE_MONOTONIC: '1' }

async function daysUntilExpiry(agent: Agent): Promise<number> {
  const cert = new X509Certificate(await readFile(join(agent.data, 'tls', 'node.pem')))
  return (cert.validToDate.getTime() - Date.now()) / day
}

/** Returns the fingerprints of the CA certificates on an agent's disk. */
const trusted = async ({ data }: Agent) =>
  certificatesIn(await readFile(join(data, 'tls', 'ca.pem'), 'utf8')).map(fingerprint)

/** Checks that the agent's TLS certificate can be verified with this CA. */
async function isTrustedByCa(ca: string, { tls }: Agent): Promise<boolean> {
  const socket = connect({ host: '127.0.0.1', port: tls, ca, checkServerIdentity: () => undefined })
  try {
    await once(socket, 'secureConnect')
    return socket.authorized
  } finally {
    socket.destroy()
  }
}

describe('the certificate authority', () => {
  it('rotates the CA without downtime, and lets a node that was offline reconnect', async () => {
    const testLab = (lab = await Lab.start())
    await testLab.ready()
    const [offline, ...others] = testLab.agents.toReversed() as [Agent, ...Agent[]]
    const old = await readFile(join(offline.data, 'tls', 'ca.pem'), 'utf8')
    const config = join(testLab.folder, 'config.json')
    const cli = (args: string[], input = '') => runCli(args, { env: { SUBMARINE_CONFIG: config }, input })
    const loginFlags = ['--trust-fingerprint', fingerprint(old), '--password-stdin']
    expect(
      await cli(['login', `https://127.0.0.1:${offline.tls}`, ...loginFlags], `${password}\n`),
    ).toMatchObject({
      code: 0,
    })
    expect((await cli(['cluster', 'rotate-ca'])).stdout).toContain(
      'The old CA stays trusted until all nodes have new certificates',
    )
    await eventually('all have new certificates', async () => {
      const { items } = await testLab.client().call('events.list', {})
      return items.some(({ code }) => code === 'cluster.ca_retired')
    })
    // The first command connects with the old CA and pins the new one. The second uses only the new CA.
    expect(await cli(['node', 'list'])).toMatchObject({ code: 0 })
    const pinned = JSON.parse(await readFile(config, 'utf8')) as { contexts: { ca: string }[] }
    expect(pinned.contexts.map(({ ca }) => fingerprint(ca))).not.toEqual([fingerprint(old)])
    expect(await cli(['node', 'list'])).toMatchObject({ code: 0 })
    await offline.kill()
    const rotation = await testLab.client().call('cluster.rotate_ca', {})
    expect(rotation.waiting).toContain(offline.name)
    const only = [rotation.ca_sha256]
    await eventually('only the offline node lacks a new certificate', async () => {
      const { warnings } = await testLab.client().call('cluster.get', {})
      return warnings.some((text) => text.includes(`trusted. ${offline.name} will get a new certificate`))
    })
    expect(await testLab.client().call('cluster.finish_ca', {})).toMatchObject({ former_sha256: null })
    await eventually('the old CA is removed from the other nodes', async () => {
      const found = await Promise.all(others.map(trusted))
      return found.every((one) => one.join() === only.join())
    })
    await offline.start()
    await testLab.ready()
    await eventually(
      'the restarted node trusts only the new CA',
      async () => (await trusted(offline)).join() === only.join(),
    )
    for (const agent of testLab.agents) expect(await isTrustedByCa(old, agent)).toBe(true)
    const { id } = await testLab.submit({
      name: 'after',
      command: 'echo done',
      resources: 'cpu=0.5, memory=64Mi',
    })
    expect((await testLab.ended(id)).state).toBe('Succeeded')
    for (const agent of testLab.agents) await agent.kill()
    for (const agent of testLab.agents) await agent.start()
    await testLab.ready()
  })
})

describe('expired node certificates', needs.faketime, () => {
  it('renews expired node certificates at startup, even without a quorum', async () => {
    const testLab = (lab = await Lab.start({ agents: 4 }))
    const nodes = await testLab.ready()
    const learner = testLab.agentOf(nodes.find(({ role }) => role !== 'voter')?.id ?? null)
    const [voter, ...others] = testLab.agents.filter((agent) => agent !== learner) as [Agent, ...Agent[]]
    const { id } = await testLab.submit({
      name: 'before',
      command: 'echo done',
      resources: 'cpu=0.5, memory=64Mi',
    })
    await testLab.ended(id)
    for (const agent of testLab.agents) await agent.kill()
    expect(await daysUntilExpiry(learner)).toBeLessThan(366)
    // A single voter cannot elect a leader.
    for (const agent of [voter, learner]) await agent.start([], aYearLater)
    await eventually(
      'both nodes have new certificates',
      async () => (await daysUntilExpiry(voter)) > 700 && (await daysUntilExpiry(learner)) > 700,
    )
    for (const agent of others) await agent.start([], aYearLater)
    await testLab.signIn()
    await testLab.ready()
    expect((await testLab.get(id)).state).toBe('Succeeded')
    const after = await testLab.submit({
      name: 'after',
      command: 'echo done',
      resources: 'cpu=0.5, memory=64Mi',
    })
    expect((await testLab.ended(after.id)).state).toBe('Succeeded')
  })
})
