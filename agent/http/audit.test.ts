import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { password } from '../api/testing/world.ts'
import { serve, type Served } from './testing/served.ts'

let agent: Served
const anonymousRecords: object[] = []
beforeEach(async () => {
  agent = await serve({ services: { anonymousDenials: (note) => anonymousRecords.push(note) } })
})
afterEach(async () => {
  anonymousRecords.length = 0
  await agent.close()
})

async function logIn(user = 'admin'): Promise<Record<string, string>> {
  const body = JSON.stringify({ user, password })
  const headers = { 'content-type': 'application/json' }
  const response = await agent.fetch('/api/v2/login', { method: 'POST', headers, body })
  const { token } = (await response.json()) as { token: string }
  return { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
}

const list = async (headers: Record<string, string>, query = '') =>
  (await (await agent.fetch(`/api/v2/audit${query}`, { headers })).json()) as {
    items: Record<string, unknown>[]
  }

const awaitRecords = async (headers: Record<string, string>, query: string) => {
  await expect.poll(async () => (await list(headers, query)).items.length).toBeGreaterThan(0)
  return (await list(headers, query)).items
}

describe('the audit log over HTTP', () => {
  it('records the client address and request ID of a change in the audit log', async () => {
    const headers = await logIn()
    const response = await agent.fetch('/api/v2/queues/night', { method: 'PUT', headers, body: '{}' })
    const [record] = (await list(headers, '?object=queue/night')).items
    expect(record).toMatchObject({
      actor: 'user:admin',
      action: 'queue.put',
      address: '127.0.0.1',
      request: response.headers.get('x-request-id'),
      decision: 'allowed',
    })
  })

  it('finds and exports records by the name of a deleted experiment or a node, and by parts', async () => {
    const headers = await logIn()
    const [task = ''] = agent.world.submit('exp-1', { name: 'second' })
    agent.world.run('exp-1')
    agent.world.finish(task)
    const post = (path: string, body: object) =>
      agent.fetch(`/api/v2/${path}`, { method: 'POST', headers, body: JSON.stringify(body) })
    await post('deletions', { targets: [{ kind: 'experiment', ref: 'exp-1' }], permanent: true })
    await post('nodes/host-2/cordon', {})
    const deletion = { actor: 'user:admin', action: 'experiment.delete', name: 'second' }
    for (const object of ['second', 'SEC', 'exp-1', 'experiment/second'])
      expect((await list(headers, `?action=delete&object=${object}`)).items).toMatchObject([deletion])
    expect((await list(headers, '?object=node/host-2')).items).toMatchObject([
      { action: 'node.cordon' },
      { action: 'node.join' },
    ])
    expect(await (await agent.fetch('/api/v2/audit.jsonl?action=delete', { headers })).json()).toMatchObject(
      deletion,
    )
  })

  it('denies a task access to the audit log, and records repeated denials once', async () => {
    agent.world.submit('e1')
    const [token = ''] = agent.world.run('e1')
    const task = { authorization: `Bearer ${token}` }
    const admin = await logIn()
    for (let times = 0; times < 5; times++)
      expect((await agent.fetch('/api/v2/audit', { headers: task })).status).toBe(403)
    const [first, ...more] = await awaitRecords(admin, '?decision=refused&actor=task:e1-worker-0')
    expect(first).toMatchObject({ action: 'audit.read', code: 'forbidden', count: 1 })
    expect(more).toEqual([])
  })

  it('audits a failed login only if the account exists', async () => {
    const headers = { 'content-type': 'application/json' }
    for (const user of ['admin', 'nobody']) {
      const body = JSON.stringify({ user, password: 'wrong password' })
      expect((await agent.fetch('/api/v2/login', { method: 'POST', headers, body })).status).toBe(401)
    }
    const failed = await awaitRecords(await logIn(), '?decision=refused')
    expect(failed).toMatchObject([
      {
        actor: 'anonymous',
        action: 'token.create',
        object: { kind: 'user', id: 'admin' },
        code: 'bad_credentials',
      },
    ])
    expect(JSON.stringify([failed, anonymousRecords])).not.toMatch(/wrong password|nobody/)
  })

  it('logs denied anonymous requests on the local node, not in the replicated audit log', async () => {
    expect((await agent.fetch('/api/v2/nodes')).status).toBe(401)
    const admin = await logIn()
    expect(anonymousRecords).toMatchObject([
      { actor: 'anonymous', action: 'node.read', code: 'unauthenticated' },
    ])
    expect((await list(admin, '?decision=refused')).items).toEqual([])
  })

  it('exports the audit log as JSON Lines, and audits the export', async () => {
    const admin = await logIn()
    const response = await agent.fetch('/api/v2/audit.jsonl', { headers: admin })
    const lines = (await response.text())
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as { seq: number; action: string })
    expect(lines.map(({ seq }) => seq)).toEqual(lines.map((_, at) => at + 1))
    expect(lines.at(-1)).toMatchObject({ action: 'audit.export' })
  })
})
