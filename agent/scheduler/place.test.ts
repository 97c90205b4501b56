import { expect, it } from 'vitest'
import { cluster, GiB, type Replica } from '../cluster/testing/replica.ts'
import { plan } from './plan.ts'
import { calm, type Surroundings } from './surroundings.ts'
import { because } from '../cluster/testing/reasons.ts'

const retries = { limit: 3, backoff_seconds: 0, max_backoff_seconds: 0 }
const placed = (replica: Replica, more: Partial<Surroundings> = {}) =>
  plan(replica.state, { ...calm(replica.now), ...more }).place.flatMap(({ placements }) =>
    placements.map(({ node }) => node),
  )

it('avoids a node where the task failed to start, unless no other node remains', () => {
  const replica = cluster([1, 1])
  replica.submit('a', {
    gpu: 1,
    retries,
    affinities: [{ attribute: 'node', operator: '=', values: ['host-1'], weight: 100 }],
  })
  expect(placed(replica)).toEqual(['node-1'])
  const fail = (node: string, gpu: string) => {
    replica.place('a', [['a-worker-0', node, [gpu]]])
    replica.report('a-worker-0', 'Failed', { reason: because('start_failed', 'no GPU containers') })
  }
  fail('node-1', 'GPU-1-0')
  expect(placed(replica)).toEqual(['node-2'])
  fail('node-2', 'GPU-2-0')
  expect(placed(replica)).toEqual(['node-1'])
})

it('avoids only the node that failed when retrying a distributed job', () => {
  const replica = cluster([1, 1, 1])
  replica.submit('a', { gpu: 1, replicas: 2, retries })
  replica.place('a', [
    ['a-worker-0', 'node-1', ['GPU-1-0']],
    ['a-worker-1', 'node-2', ['GPU-2-0']],
  ])
  for (const task of ['a-worker-0', 'a-worker-1']) replica.report(task, 'Running', { started_at: replica.at })
  replica.report('a-worker-1', 'Failed', { exit_code: 1 })
  replica.report('a-worker-0', 'Stopped', { exit_code: 143 })
  expect(placed(replica)).toEqual(['node-1', 'node-3'])
})

it("prefers the node that stores a job's code, or for a retry the node with its checkpoint", () => {
  const replica = cluster([1, 1, 1])
  replica.do({ type: 'blob.create', sha256: 'code', bytes: 5 * GiB, holders: ['node-2'] })
  replica.submit('a', { gpu: 1, retries, code: { upload: 'code' } })
  const upload = (sha256: string) => replica.state.blobs.get(sha256)
  expect(placed(replica)).toEqual(['node-1'])
  expect(placed(replica, { upload })).toEqual(['node-2'])
  replica.place('a', [['a-worker-0', 'node-1', ['GPU-1-0']]])
  const artifacts = { files: 1, bytes: 10 * GiB, sha256: 'x', holders: ['node-1', 'node-3'] }
  replica.report('a-worker-0', 'Failed', { started_at: replica.at, exit_code: 1, artifacts })
  expect(placed(replica, { upload })).toEqual(['node-3'])
})

it('spreads the replicas of an endpoint across nodes, even if one has more capacity', () => {
  const replica = cluster([8, 1, 8])
  for (const id of ['a', 'b', 'c', 'd']) replica.submit(id, { gpu: 1 })
  replica.place('a', [['a-worker-0', 'node-1', ['GPU-1-0']]])
  const of = { kind: 'replica', replica: { endpoint: 'ana/chat', revision: 1 } } as const
  const state = { ...replica.state, workloads: replica.state.workloads.map((row) => ({ ...row, ...of })) }
  const nodes = plan(state, calm(replica.now)).place.map(({ placements }) => placements[0]?.node)
  expect(nodes.slice(0, 2).sort()).toEqual(['node-2', 'node-3'])
  expect(nodes).toHaveLength(3)
})
