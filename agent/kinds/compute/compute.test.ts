import { afterEach, beforeEach, expect, test } from 'vitest'
import { computeKind } from '../../../contract/kinds/compute.ts'
import { admin } from '../../api/testing/world.ts'
import { serve, type Served } from '../../http/testing/served.ts'
import { mayOpenForPeer } from '../../state/users/secret-access.ts'
import type { TaskRow } from '../../state/state.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const ben = { kind: 'user', name: 'ben', role: 'admin' } as const
const strong = { consistency: 'strong' } as const
const body = (settings = {}) =>
  computeKind.input.parse({ submitter: 'k8s', settings, credentials: { kubeconfig: 'hunter2' } })
let served: Served
let computes: Served['services']['computes']
beforeEach(async () => {
  served = await serve({ nodes: 2 })
  computes = served.services.computes
  for (const { name, role } of [ana, ben]) served.world.addUser(name, role)
  await computes.put(ben, 'big', body())
})
afterEach(() => served.close())

test('lets members view a shared remote cluster, but not edit it or read its credentials', async () => {
  await expect(computes.get(ana, 'big', strong)).rejects.toMatchObject({ code: 'not_found' })
  const { sharing } = await computes.share(ben, 'big', {
    visibility: 'private',
    shares: [{ with: 'user:ana', level: 'admin' }],
  })
  const seen = await computes.get(ana, 'big', strong)
  expect(seen.credential_names).toEqual(['kubeconfig'])
  const { state, audit, events } = served.world.log
  expect(JSON.stringify([seen, state.resources, audit, events])).not.toContain('hunter2')
  const results = await Promise.allSettled([
    computes.put(ana, 'big', body()),
    computes.check(ana, 'big'),
    computes.share(ana, 'big', sharing),
    computes.delete(ana, 'big'),
  ])
  for (const result of results) expect(result).toMatchObject({ reason: { code: 'forbidden' } })
})

test("keeps a remote cluster's name unique, even after the admin who added it is deleted", async () => {
  for (const name of ['admin/big', 'local', 'docker'])
    await expect(computes.put(admin, name, body())).rejects.toMatchObject({ code: 'conflict' })
  served.world.log.propose({ type: 'user.delete', name: 'ben' }, admin)
  expect(await computes.put(admin, 'big', body())).toMatchObject({ id: 'ben/big', version: 2 })
})

async function submit() {
  const response = await served.fetch('/api/v2/experiments', {
    method: 'POST',
    headers: {
      authorization: `Bearer ${served.world.apiToken('ben', { id: 'e' })}`,
      'content-type': 'application/json',
    },
    body: JSON.stringify({
      name: 'job',
      cluster: 'big',
      environment: { image: 'python:3' },
      command: 'true',
    }),
  })
  expect(response.ok, await response.text()).toBe(true)
}

test('lets an admin edit a remote cluster in use, but not delete it or change its namespace', async () => {
  await submit()
  await expect(computes.delete(ben, 'big')).rejects.toThrow('in use')
  await expect(computes.put(ben, 'big', body({ namespace: 'other' }))).rejects.toThrow('in use')
  expect((await computes.put(ben, 'big', body({ default_image: 'a' }))).used_by).toHaveLength(1)
})

test("gives a node a remote cluster's credentials only for a job there or an admin's request", async () => {
  await submit()
  const { world } = served
  const [ofAna, ofBen] = ['ana', 'ben'].map((id) => world.apiToken(id, { id }))
  const tasks = world.log.state.tasks.map((task): TaskRow => ({ ...task, node: 'node-2' }))
  const may = (node: string, token?: string) =>
    mayOpenForPeer({ ...world.log.state, tasks }, node, 'resource:compute:ben/big@1', token, 0)
  expect([may('node-2'), may('node-1', ofBen), may('node-1'), may('node-1', ofAna)]).toEqual([
    true,
    true,
    false,
    false,
  ])
})
