import { beforeEach, expect, test } from 'vitest'
import { cluster, GiB, type Replica } from '../cluster/testing/replica.ts'
import { storedInputsOf } from '../state/scheduling/prefetch.ts'
import { finish } from '../scheduler/cluster-index.ts'
import { upcomingSteps } from './forecaster.ts'
import { calm } from '../scheduler/surroundings.ts'
import { pass, passAndTell } from '../scheduler/testing/pass.ts'

let replica: Replica

/** Submits jobs for one GPU, in this order. No node has their image. */
function queue(jobs: Record<string, Parameters<Replica['submit']>[1]>): void {
  for (const [id, spec] of Object.entries(jobs)) {
    replica.now += 1000
    replica.submit(id, { gpu: 1, ...spec })
  }
  passAndTell(replica)
}

const commands = () => finish(upcomingSteps(replica.state, calm(replica.now)))

function upcoming() {
  for (const command of commands()) replica.do(command)
  return ['node-1', 'node-2'].map((node) => replica.state.nodes.get(node)?.upcoming?.join() ?? '')
}

beforeEach(() => {
  replica = cluster([1, 1])
  replica.submit('long', { gpu: 1, owner: 'eve', timeout_seconds: 7200 })
  replica.run('long', 'node-1', ['GPU-1-0'])
  replica.submit('short', { gpu: 1, owner: 'eve', timeout_seconds: 60 })
  replica.run('short', 'node-2', ['GPU-2-0'])
})

test('prefetches for the first pending jobs on the nodes that are free first, and follows the queue', () => {
  queue({ a: {}, b: {}, c: {} })
  expect(upcoming()).toEqual(['b-worker-0', 'a-worker-0'])
  expect(commands()).toEqual([])
  for (const id of ['a', 'b']) replica.do({ type: 'workload.stop', id })
  expect(upcoming()).toEqual(['', 'c-worker-0'])
})

test('prefetches only for as many jobs as a quota allows', () => {
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu: 1 } } })
  replica.do({ type: 'quota.put', subject: 'user:eve', change: { limits: { gpu: 2 } } })
  queue({ blocked: { owner: 'eve' }, a: {}, b: {} })
  expect(upcoming()).toEqual(['', 'a-worker-0'])
})

test('prefetches on all nodes of a gang, also behind a job that fits nowhere', () => {
  queue({ huge: { gpu: 8 }, gang: { replicas: 2 } })
  expect(upcoming()).toEqual(['gang-worker-0', 'gang-worker-1'])
})

test.for(['stores', 'has prefetched'])('places a job on the node that %s its input', (how) => {
  const artifacts = { files: 1, bytes: GiB, sha256: 'a'.repeat(64), holders: ['node-2'] }
  replica.report('short-worker-0', 'Succeeded', { finished_at: replica.at, artifacts })
  replica.end('long', 1000)
  replica.submit('a', { gpu: 1, inputs: [{ experiment: 'short', target: '/in' }] })
  if (how === 'stores') pass(replica, { inputs: (id) => storedInputsOf(replica.state, id) })
  else pass(replica, { prefetched: () => [{ node: 'node-2', bytes: GiB }] })
  expect(replica.state.tasks.get('a-worker-0')?.node).toBe('node-2')
})
