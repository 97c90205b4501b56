import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { DoubleAgent, DoubleCluster } from '../../../cli/testing/double-agent.ts'
import { CurrentCluster } from '../current-cluster.ts'
import { ProfileStore } from '../profiles.ts'
import { membershipOf } from './membership.ts'

it('host setup gets the join token from the cluster being joined, not the one on screen', async () => {
  const folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-membership-'))
  const store = await ProfileStore.open(path.join(folder, 'connections.json'))
  const shown = new CurrentCluster()
  const agents: DoubleAgent[] = []
  for (const id of ['a', 'b']) {
    const agent = await DoubleAgent.start(new DoubleCluster())
    agents.push(agent)
    await store.put({ id, name: id, addresses: [agent.origin] }, true)
    shown.select(store.current)
    shown.loggedIn('known-token')
  }
  const membership = membershipOf(store, shown)
  expect(membership.selected()?.id).toBe('b')
  expect(await membership.joinMode('a').token()).toBe('join-me')
  expect(agents.map(({ requests }) => requests.map(({ id }) => id))).toEqual([['joinTokens.create'], []])
  await expect(membership.joinMode('c').token()).rejects.toMatchObject({ code: 'not_found' })
  shown.select(undefined)
  for (const agent of agents) agent.kill()
  await rm(folder, { recursive: true, force: true })
})

it('the desktop app saves the addresses of all hosts that join a cluster at the same time', async () => {
  const folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-membership-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const file = path.join(folder, 'connections.json')
  const store = await ProfileStore.open(file)
  const selected = new CurrentCluster()
  const cluster = { id: 'c1', name: 'lab' }
  await store.put({ ...cluster, addresses: ['https://a:7460'] }, true)
  selected.select(store.current)
  const membership = membershipOf(store, selected)
  const addresses = ['a:7460', 'b:7460', 'c:7460']
  await Promise.all(addresses.map((address) => membership.saveAddress({ cluster, address })))
  const origins = addresses.map((address) => `https://${address}`)
  expect((await ProfileStore.open(file)).current?.addresses).toEqual(origins)
  expect(selected.transport?.addresses).toEqual(origins)
})
