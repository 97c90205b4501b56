import { expect, test } from 'vitest'
import { expectSeedsToPass } from '../raft-simulation/expect-seeds.ts'

/** Every one of these must happen in some seed. Otherwise the simulation no longer covers it. */
const SOMETIMES = [
  'fault CURRENT lost',
  'fault EIO',
  'fault ENOSPC',
  'fault bad weather',
  'fault clients flood',
  'fault clock jump',
  'fault connections reset',
  'fault disk stalled',
  'fault file bit flip',
  'fault identity bit flip',
  'fault identity lost',
  'fault killed in a disk call',
  'fault message duplicated',
  'fault message late',
  'fault message lost',
  'fault messages held',
  'fault partition',
  'fault pause',
  'fault power cut',
  'fault power cut everywhere',
  'fault process killed',
  'fault reads slow',
  'fault record bit flip',
  'fault restart in order',
  'fault snapshot stream broken',
  'fault state lost',
  'some client told busy',
  'some command repeated through another member',
  'some crowd of clients',
  'some damaged member refused',
  'some damaged member replaced',
  'some joint change done',
  'some joint configuration left by a new leader',
  'some leader stepped down',
  'some learner done',
  'some log tail replaced',
  'some pre-vote lost',
  'some remove done',
  'some segment read',
  'some segment replayed',
  'some session expired',
  'some snapshot installed',
  'some snapshot resumed',
  'some snapshot sent',
  'some snapshot taken',
  'some transfer aborted',
  'some transfer done',
  'some voter done',
]

test('2,000 simulated Raft clusters keep every invariant under random faults', async () => {
  const summary = await expectSeedsToPass(2000, 2)
  expect(SOMETIMES.filter((what) => !summary.counts.get(what))).toEqual([])
})
