// Measures what users wait for. Each function returns samples in ms.
import assert from 'node:assert/strict'
import type { Client } from '../../contract/index.ts'
import { oldestName, range } from './jobs.ts'
import { type Site, timed, until } from './site.ts'

/** Takes 15 samples after a first request, or fewer if they need more than half a minute. */
async function repeated(work: () => Promise<unknown>): Promise<number[]> {
  console.error(`  first request: ${Math.round(await timed(work))} ms`)
  const deadline = performance.now() + 30_000
  const samples: number[] = []
  while (samples.length < 15 && performance.now() < deadline) samples.push(await timed(work))
  return samples
}

/** Follows page tokens like the CLI and the console, until there are `count` experiments or no more. */
async function list(client: Client, count: number, filter: object = {}): Promise<string[]> {
  const names: string[] = []
  for (let next = {}; ;) {
    const page = await client.call('experiments.list', { query: { page_size: count, ...filter, ...next } })
    names.push(...page.items.map(({ name }) => name))
    if (names.length >= count || !page.next_page_token) return names
    next = { page_token: page.next_page_token }
  }
}

/** The filters match many experiments, a few, or none. */
export const listExperiments = ({ admin, member, newcomer }: Site) =>
  repeated(async () => {
    for (const filter of [
      {},
      { owner: 'user7' },
      { state: 'Failed' },
      { state: 'Stopped' },
      { state: 'Running' },
    ])
      await list(admin, 50, filter)
    await list(member, 50, { owner: 'user0', top_level: '1' })
    assert.deepEqual(await list(newcomer, 50), [])
  })

/** Finds the oldest job by its name like the CLI, and by a part of it like the console. */
export const findByName = ({ admin, member }: Site) =>
  repeated(async () => {
    for (const client of [admin, member]) {
      await client.call('experiments.get', { params: { experiment: oldestName } })
      assert.deepEqual(await list(client, 200, { search: oldestName.slice(2, -2), top_level: '1' }), [
        oldestName,
      ])
    }
  })

/** Sends the requests that the overview needs to show all its parts, for three users in turn. */
export const overview = ({ admin, member, newcomer }: Site) =>
  repeated(async () => {
    const query = { consistency: 'local' } as const
    // A cluster in use changes between two visits, which invalidates cached answers.
    await admin.call('joinTokens.create', {})
    for (const client of [admin, member, newcomer])
      await Promise.all([
        list(client, 500),
        client.call('cluster.get', {}),
        client.call('nodes.list', {}),
        client.call('events.list', { query: { page_size: 40 } }),
        // A strong read makes the agent count again, as on a visit after a pause.
        client.call('cluster.replication', client === admin ? {} : { query }),
        client.call('sessions.list', { query }),
        client.call('endpoints.list', { query }),
        client.call('reservations.list', { query }),
      ])
  })

/** Each job reuses the code of the oldest one. */
export async function submitToRunning({ lab, admin }: Site): Promise<number[]> {
  const { spec } = await admin.call('experiments.get', { params: { experiment: oldestName } })
  const body = {
    name: 'train',
    command: 'sleep 1',
    resources: 'cpu=1, memory=64Mi',
    code: { upload: spec.code?.upload ?? '' },
  }
  const samples: number[] = []
  for (const _ of range(9)) {
    const began = performance.now()
    const { id } = await admin.call('experiments.create', { body })
    await until('the job runs', async () => (await lab.get(id)).started_at)
    samples.push(performance.now() - began)
    assert.equal((await lab.ended(id)).state, 'Succeeded')
  }
  return samples
}
