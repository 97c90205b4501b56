import { expect, test } from 'vitest'
import { One } from '../testing/one.ts'
import { encodeConfChange } from './codec.ts'
import { EMPTY_CONF } from './types.ts'

test('a Raft node ignores a membership change that is older than a snapshot it has received', () => {
  const one = new One()
  const data = encodeConfChange({ changes: [{ type: 'voter', id: 4 }] })
  const leader = { from: 2, to: 1, term: 1 }
  one.step({
    ...leader,
    type: 'append',
    prevIndex: 1,
    prevTerm: 1,
    entries: [{ index: 2, term: 1, kind: 'config', data }],
  })
  one.node.step({ ...leader, type: 'heartbeat', commit: 2, read: 0 })
  const ready = one.node.ready()
  one.persist(ready)
  expect(ready.committed).toHaveLength(1)

  const conf = { ...EMPTY_CONF, voters: [1, 2, 5] }
  one.node.step({ ...leader, type: 'snapshot', meta: { index: 9, term: 1, conf, bytes: 1, crc32c: 0 } })
  one.apply(ready)
  one.drain()
  expect(one.node.status()).toMatchObject({ applied: 9, conf })
})
