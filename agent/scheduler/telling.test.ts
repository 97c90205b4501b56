import { expect, it } from 'vitest'
import { cluster, hour } from '../cluster/testing/replica.ts'
import { plan } from './plan.ts'
import { calm } from './surroundings.ts'
import { begin, passAndTell } from './testing/pass.ts'

it('an array of which one task pauses and another lacks room is told once, not by every pass', () => {
  const replica = cluster([1])
  const retries = { limit: 1, backoff_seconds: 60, max_backoff_seconds: 60 }
  replica.submit('sweep', { gpu: 1, replicas: 2, array: { indices: [0, 1] }, retries })
  passAndTell(replica)
  begin(replica, 'sweep')
  replica.end('sweep', hour, 'Failed')
  replica.submit('urgent', { gpu: 1, priority: 'high' })
  expect(passAndTell(replica)).toEqual(['urgent'])
  expect(plan(replica.state, calm(replica.now)).wait).toEqual([])
})

it('what everybody may read does not name private work, though the one before it in the queue may', () => {
  const replica = cluster([2])
  replica.submit('first', { gpu: 1 })
  replica.run('first', 'node-1', ['GPU-1-0'])
  replica.submit('secret', { gpu: 2 })
  replica.now += hour
  replica.submit('mine', { gpu: 1 })
  replica.submit('open', { gpu: 1 })
  replica.do({ type: 'experiment.share', id: 'open', sharing: { visibility: 'everyone', shares: [] } })
  passAndTell(replica)
  const told = (id: string) => replica.state.experiments.get(id)?.reason?.message
  expect(told('mine')).toContain('kept for secret')
  expect(told('open')).toContain('kept for work of ana')
})
