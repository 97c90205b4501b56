import { expect, test } from 'vitest'
import { hostAccount } from '../../node/host/mounts/host-account.ts'
import { offerFrom } from './host-accounts.ts'

const group = (name: string, gid: number, is_system = false) => ({ name, gid, is_system })
const account = (uid: number, ...groups: ReturnType<typeof group>[]) => ({
  uid,
  is_system: false,
  groups,
  foreign_group: null,
})

test('offers only the groups that all nodes agree on, and names the others', () => {
  const { offer, notes } = offerFrom('ana', [
    [
      'gpu-1',
      account(1500, group('ana', 1500), group('vision', 2001), group('local', 2002), group('lab', 2003)),
    ],
    ['gpu-2', account(1500, group('ana', 1500), group('vision', 2001), group('docker', 2003, true))],
    ['gpu-3', undefined],
  ])
  expect(offer).toEqual({ uid: 1500, groups: [{ name: 'vision', gid: 2001 }] })
  expect(notes).toEqual([
    expect.stringContaining('on every node: local (2002).'),
    expect.stringContaining('privileged groups: lab (2003).'),
    expect.stringContaining('not found on gpu-3'),
  ])
})

test('offers no UID if the nodes disagree', () => {
  expect(
    offerFrom('ana', [
      ['gpu-1', account(1001)],
      ['gpu-2', account(1002)],
    ]),
  ).toMatchObject({
    offer: null,
    notes: [expect.stringContaining('gpu-1: 1001, gpu-2: 1002')],
  })
})

test.for(['root', 'nobody', '0', 'no-such-account'])(
  "does not offer this host's account %s",
  async (name) => {
    expect(offerFrom(name, [['gpu-1', await hostAccount(name)]]).offer).toBeNull()
  },
)
