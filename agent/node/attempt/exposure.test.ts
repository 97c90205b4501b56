import { expect, test } from 'vitest'
import { emptyState } from '../../state/transaction.ts'
import { workloadRow } from '../testing/rows.ts'
import { linkablePaths } from './exposure.ts'

const paths = ['output/model', 'parent/model']
const [root, host] = [{ user: 'root' }, { network: 'host' }] as const
const row = (owner: string, spec: object) =>
  workloadRow({ owner, spec: { ...workloadRow({}).spec, ...spec } })

test.for([
  ["the owner's next job, even as root", root, row('ana', root), 'none', paths],
  ['an earlier job of the owner', {}, row('ana', {}), undefined, ['output/model']],
  ['an earlier root job of the owner', {}, row('ana', root), undefined, []],
  [
    "another user's root job that the task could not reach",
    {},
    row('ben', { ...root, ...host }),
    undefined,
    paths,
  ],
  ["another user's job in the same network", host, row('ben', host), undefined, ['output/model']],
  ["another user's root job in the same network", host, row('ben', { ...root, ...host }), undefined, []],
] as const)('links only the outputs that are safe from %s', async ([, spec, other, exposure, expected]) => {
  const state = { ...emptyState, workloads: emptyState.workloads.set('other', other) }
  const running = {
    task: 'other',
    workload: 'other',
    owner: other.owner,
    runtime: 'docker',
    phase: 'running',
  }
  const context = { cluster: { state: () => state }, records: { all: async () => [running] } } as never
  const mayLink = await linkablePaths(row('ana', spec), { task: 'ended', attempt: 1, exposure }, context)
  expect(paths.filter(mayLink)).toEqual(expected)
})
