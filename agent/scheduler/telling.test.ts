import { expect, test } from 'vitest'
import { cluster, hour, type Replica } from '../cluster/testing/replica.ts'
import { ClusterIndex, finish } from './cluster-index.ts'
import { planSteps } from './plan.ts'
import { calm } from './surroundings.ts'
import type { Tell } from './telling.ts'
import { begin, pass, passAndTell } from './testing/pass.ts'

/** So many small ones were told that there is no room; then a GPU came free, which is kept for the large one. */
function keptFrom(small: number): Replica {
  const replica = cluster([2])
  for (const id of ['long', 'short']) {
    replica.submit(id, { gpu: 1 })
    pass(replica)
    begin(replica, id)
  }
  replica.submit('large', { gpu: 2 })
  for (let at = 0; at < small; at++) replica.submit(`small-${at}`, { gpu: 1 })
  passAndTell(replica)
  replica.end('short', hour)
  return replica
}

function told({ state, now }: Replica, tell: Tell): string[] {
  const { wait } = finish(planSteps(finish(ClusterIndex.build(state)), state, calm(now), { tell }))
  return wait.filter(({ workload }) => workload !== 'large').map(({ reason }) => reason.code)
}

test('in a short queue all are told at once that the room is kept for another', () => {
  expect(told(keptFrom(3), 'cause')).toEqual(['behind', 'behind', 'behind'])
})

test('in a long one that waits until all sentences are made anew', () => {
  const replica = keptFrom(100)
  expect(told(replica, 'cause')).toEqual([])
  expect(told(replica, 'all')).toEqual(Array(100).fill('behind'))
})

test('but a newcomer is told at once, and so is another cause than room', () => {
  const replica = keptFrom(100)
  replica.submit('small-new', { gpu: 1 })
  expect(told(replica, 'cause')).toEqual(['behind'])
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu: 1 } } })
  expect(told(replica, 'cause')).toEqual(Array(101).fill('over_quota'))
})
