import { setImmediate } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import type { Actor, UserActor } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { cluster as replicaWith } from '../../cluster/testing/replica.ts'
import type { Archived, WorkloadRow } from '../../state/state.ts'
import { emptyState } from '../../state/core/transaction.ts'
import { oldJob, openArchive } from '../../store/testing/archive.ts'
import { findExperiment, mayRead } from '../access/authorize.ts'
import { type ExperimentFilter, listExperiments } from './list.ts'
import type { ProjectRow } from '../../state/tracking/projects.ts'

const user = (name: string, more: Partial<UserActor> = {}): Actor => ({
  kind: 'user',
  name,
  role: 'member',
  ...more,
})
const admin = user('admin', { role: 'admin' })
const replica = replicaWith([0])
replica.submit('model')
const { spec } = replica.state.workloads.get('model') as WorkloadRow

/** There are ten jobs on each day. */
const job = (n: number, fields: Partial<WorkloadRow>): Archived => ({
  workload: { ...oldJob(n * 144).workload, spec, tasks: [], reason: null, ...fields },
  tasks: [],
})

/** Returns a cluster whose agent has restarted since it archived these records. */
async function clusterWith(records: readonly Archived[], state = emptyState) {
  const first = await openArchive()
  await first.db.indexes.build()
  for (const record of records) first.change(record)
  await first.flush()
  await first.db.close()
  const store = await openArchive(first.directory)
  const cluster = {
    state: () => state,
    archive: store.read,
    status: () => ({ applied: 1 }),
    peers: { liveness: () => new Map() },
  } as unknown as Cluster
  async function list(actor: Actor, filter: ExperimentFilter, page_token?: string): Promise<string[]> {
    const { items, next_page_token } = await listExperiments(cluster, actor, {
      ...filter,
      page_size: 45,
      page_token,
    })
    return [
      ...items.map(({ id }) => id),
      ...(next_page_token ? await list(actor, filter, next_page_token) : []),
    ]
  }
  return { store, cluster, list }
}

test('lists the same archived experiments as a check of every record', { timeout: 30_000 }, async () => {
  let seed = 1
  const pick = <T>(...values: T[]) => values[(seed = (seed * 48_271) % 2_147_483_647) % values.length] as T
  const randomJob = (n: number) =>
    job(n, {
      name: pick('train', 'train-2', `resnet-${n}`, `bert-${seed}`),
      owner: pick('ana', 'ana2', 'bob'),
      state: pick('Succeeded', 'Succeeded', 'Failed'),
      spec: { ...spec, ...pick({}, { team: 'nlp' }), tags: pick([], [], ['Größe'], ['基线模型']) },
      ...pick({}, {}, {}, { parent: 'sweep' }, { trashed: 'entry' }),
      sharing: {
        visibility: pick('private', 'private', 'team', 'everyone'),
        shares: pick([], [], ['user:ana'], ['team:nlp']).map((one) => ({ with: one, level: 'read' })),
      },
    })
  const records = Array.from({ length: 300 }, (_, n) => randomJob(n))
  const { store, list } = await clusterWith(records)
  for (let round = 0; round < 150; round++) {
    store.change((records[round] = randomJob(round)))
    if (pick(true, false)) await store.flush()
    const actor = pick(
      admin,
      user('ana'),
      user('eve'),
      user('eve', { teams: { nlp: pick('admin', 'viewer') } }),
    )
    const equal = {
      ...pick({}, {}, { owner: 'ana' }, { name: 'train' }),
      ...pick({}, { state: 'Failed' as const }),
    }
    const search = pick(
      '',
      ' ',
      'NET-1',
      '7',
      'größe bob',
      '线模型',
      'ob14',
      records[round]?.workload.name ?? '',
    )
    const top_level = pick(true, false)
    const has = (row: WorkloadRow, word: string) =>
      [row.id, row.name, row.owner, ...row.spec.tags].some((part) => new RegExp(word, 'i').test(part))
    const expected = records
      .map(({ workload }) => workload)
      .filter((row) => mayRead(emptyState, actor, row) && !(top_level && row.parent))
      .filter((row) => Object.entries(equal).every(([key, value]) => row[key as keyof WorkloadRow] === value))
      .filter((row) => search.split(' ').every((word) => has(row, word)))
    expect(await list(actor, { ...equal, search, top_level })).toEqual(expected.map(({ id }) => id).reverse())
  }
})

const crowded = [
  job(0, {
    name: 'train',
    owner: 'ana',
    tags: { trace: 'a56604d5e62b2014' },
    spec: { ...spec, team: 'nlp' },
  }),
  ...Array.from({ length: 100 }, (_, n) => job(n + 1, { name: 'train', owner: 'bob' })),
]

test('reads only the archived records that it lists', async () => {
  const { store, list } = await clusterWith(crowded)
  const scan = vi.spyOn(store.db.archive, 'newestFirst')
  const read = vi.spyOn(store.db.archive, 'getMany')
  expect(await list(user('eve'), {})).toEqual([])
  for (const filter of [{ state: 'Failed' }, { state: 'Running' }, { unsaved: true }] as const)
    expect(await list(admin, filter)).toEqual([])
  expect(await list(user('ana'), { name: 'train' })).toEqual(['job0'])
  expect(await list(admin, { search: '04d5e6' })).toEqual(['job0'])
  expect(scan).not.toHaveBeenCalled()
  expect(read.mock.calls.flatMap(([orders]) => orders)).toHaveLength(2)
})

test('finds an old experiment by a name that many newer ones of other users have', async () => {
  const { cluster } = await clusterWith(crowded)
  for (const actor of [
    user('ana'),
    user('ana', { role: 'admin' }),
    user('eve', { teams: { nlp: 'member' } }),
  ])
    expect((await findExperiment(cluster, actor, 'experiment:read', 'train', 'local')).row.id).toBe('job0')
})

test("reveals nothing about a teammate's private experiments through the page token", async () => {
  const hidden: Partial<WorkloadRow> = {
    name: 'secret',
    spec: { ...spec, team: 'nlp' },
    sharing: { visibility: 'private', shares: [] },
    tasks: Array<string>(2000).fill('task'),
  }
  const { cluster } = await clusterWith(Array.from({ length: 11 }, (_, n) => job(n, hidden)))
  const guess = (search: string) =>
    listExperiments(cluster, user('eve', { teams: { nlp: 'viewer' } }), { search, page_size: 10 })
  expect(await guess('secr')).toEqual(await guess('wrong'))
})

/** Returns the largest increase of a counter within one turn of the event loop, until `work` has ended. */
async function maxPerTurn(count: () => number, work: () => Promise<unknown>): Promise<number> {
  const steps: number[] = []
  let before = count()
  const ended = work().then(() => true)
  for (let isDone = false; !isDone; before = count()) {
    isDone = await Promise.race([ended, setImmediate(false)])
    steps.push(count() - before)
  }
  return steps.reduce((a, b) => Math.max(a, b))
}

const longTags = Object.fromEntries(Array.from({ length: 64 }, (_, at) => [`t${at}`, 'a'.repeat(1000)]))
const large = Array.from({ length: 40 }, (_, n) => job(n, { tags: longTags }))

test.for([{}, { search: 'zz' }])(
  'decodes few large records at once for the filter %o',
  { timeout: 30_000 },
  async (filter) => {
    const { list } = await clusterWith(large)
    using parse = vi.spyOn(JSON, 'parse')
    const decoded = () => parse.mock.calls.filter(([text]) => text.length > 60_000).length
    expect(await maxPerTurn(decoded, () => list(user('ana'), filter))).toBeLessThan(8)
  },
)

test('searches the long tags of few live experiments at once', async () => {
  const { cluster, list } = await clusterWith([])
  const get = vi.fn(() => longTags)
  const rows = large.map(({ workload }) => Object.defineProperty({ ...workload }, 'tags', { get }))
  const workloads = emptyState.workloads.merge(rows.map((row) => [row.id, row]))
  cluster.state = () => ({ ...emptyState, workloads })
  const search = () => list(user('ana'), { search: `${'a '.repeat(90)}zz` })
  expect(await maxPerTurn(() => get.mock.calls.length, search)).toBeLessThan(8)
})

test('finds the archived jobs of a project, and those that it shares, in the index', async () => {
  const share = { owner: 'ana', names: ['ana/paper'], since: 1 }
  const job_shares = [
    { ...share, with: 'user:bob', jobs: 'masked' },
    { ...share, with: 'team:nlp', jobs: 'all' },
  ]
  const project = {
    kind: 'project',
    id: 'ana/paper',
    owner: 'ana',
    team: null,
    spec: {},
    refs: [],
    past: [],
    sharing: { visibility: 'private', shares: job_shares.map((one) => ({ with: one.with, level: 'read' })) },
    status: { number: 1, job_shares },
  } as unknown as ProjectRow
  const records = [
    job(0, { owner: 'ana', project: 'ana/paper' }),
    job(1, { owner: 'ana', project: undefined, spec: { ...spec, project: 'paper' } }),
    job(2, { owner: 'cleo', project: 'ana/paper' }),
    job(3, { owner: 'ana', project: 'ana/other' }),
  ]
  const [recent, old, ofCleo] = records.map(({ workload }) => workload.id)
  const resources = emptyState.resources.set('project:ana/paper', project)
  const { list } = await clusterWith(records, { ...emptyState, resources })
  expect(await list(user('bob'), {})).toEqual([recent])
  expect(await list(user('dan', { teams: { nlp: 'viewer' } }), {})).toEqual([old, recent])
  expect(await list(admin, { project: 'ana/paper' })).toEqual([ofCleo, old, recent])
})
