import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, it } from 'vitest'
import { DoubleAgent, DoubleCluster } from '../../../cli/testing/double-agent.ts'
import { CurrentCluster } from '../current-cluster.ts'
import { ProfileStore } from '../profiles.ts'
import { membershipOf } from './membership.ts'

it('requests the join token from the target cluster, not the selected one', async () => {
  const folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-membership-'))
  const store = await ProfileStore.open(path.join(folder, 'connections.json'))
  const shown = new CurrentCluster()
  const agents: DoubleAgent[] = []
  for (const id of ['a', 'b']) {
    const agent = await DoubleAgent.start(new DoubleCluster())
    agents.push(agent)
    await store.put({ id, name: id, addresses: [agent.origin] }, true)
    await shown.select(store.current)
    shown.loggedIn('known-token')
  }
  const membership = membershipOf(store, shown)
  expect(membership.selected()?.id).toBe('b')
  expect(await membership.token('a')).toBe('join-me')
  expect(agents.map(({ requests }) => requests.map(({ id }) => id))).toEqual([['joinTokens.create'], []])
  await expect(membership.token('c')).rejects.toMatchObject({ code: 'not_found' })
  await shown.select(undefined)
  for (const agent of agents) agent.kill()
  await rm(folder, { recursive: true, force: true })
})
