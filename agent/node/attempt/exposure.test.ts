import { expect, test } from 'vitest'
import type { WorkloadRow } from '../../state/state.ts'
import { emptyState } from '../../state/core/transaction.ts'
import { workloadRow } from '../testing/rows.ts'
import { linkablePaths, mayReachRoot } from './exposure.ts'

const paths = ['output/model', 'parent/model']
const root = { user: 'root' } as const
const host = { network: 'host' } as const
const row = (owner: string, spec: object) =>
  workloadRow({ owner, spec: { ...workloadRow({}).spec, ...spec } })

test.for([
  ["the owner's next job, even as root", root, row('ana', root), 'none', paths],
  ['an earlier job of the owner', {}, row('ana', {}), undefined, ['output/model']],
  ['an earlier root job of the owner', {}, row('ana', root), undefined, []],
  ["another user's root job, through a relay that has ended", {}, row('ben', root), undefined, []],
  ["another user's job, through a relay that has ended", {}, row('ben', {}), undefined, ['output/model']],
  ["another user's job in the same network", host, row('ben', host), undefined, ['output/model']],
  ["another user's root job in the same network", host, row('ben', { ...root, ...host }), undefined, []],
] as const)('links only the outputs that are safe from %s', async ([, spec, other, exposure, expected]) => {
  expect(await linkable(spec, other, exposure)).toEqual(expected)
})

test("copies outputs if a second user's job could relay a descriptor to a third user's later root job", async () => {
  expect(await linkable(host, row('ben', host), undefined, ['user:eve'])).toEqual([])
  expect(await linkable(host, row('ben', host), 'none', ['user:eve'])).toEqual(paths)
})

test.for([
  ['/wheels/new', ['user:eve'], true],
  ['/wheels/new', [], false],
  ['/scratch', ['user:eve'], false],
] as const)(
  'a build reaches root if a second user can write to %s and root is for %j: %s',
  ([path, users, expected]) => {
    const policy = new Map([
      ['self', { root: users, mounts: [{ path, read_only: false, for: ['user:ben'] }] }],
    ])
    const build = row('ana', { mounts: [{ path: '/wheels' }] })
    expect(mayReachRoot({ ...emptyState, policy } as never, build)).toBe(expected)
  },
)

async function linkable(
  spec: object,
  other: WorkloadRow,
  exposure: 'none' | undefined,
  rootUsers: string[] = [],
) {
  const state = {
    ...emptyState,
    workloads: emptyState.workloads.set('other', other),
    policy: new Map([['self', { root: rootUsers }]]),
  }
  const running = {
    task: 'other',
    workload: 'other',
    owner: other.owner,
    runtime: 'docker',
    phase: 'running',
  }
  const context = { cluster: { state: () => state }, records: { all: async () => [running] } } as never
  const mayLink = await linkablePaths(row('ana', spec), { task: 'ended', attempt: 1, exposure }, context)
  return paths.filter(mayLink)
}
