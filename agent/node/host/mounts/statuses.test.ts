import { expect, test } from 'vitest'
import { render } from '../../../../contract/messages/cluster.ts'
import { cluster } from '../../../cluster/testing/replica.ts'
import { whyUnavailable } from '../../../state/scheduling/host-paths.ts'
import { statusOf } from './statuses.ts'

test.for([
  ['an unused UID', 1700, 1700, 0o700, /edit cy --uid 1700`; use --uid only if .* own host account\)$/],
  [
    "a member's UID and a shared group",
    1500,
    2001,
    0o750,
    /another user; it needs group 2001; [^;]*--groups 2001`\)$/,
  ],
  ["a member's UID and private group", 1500, 1500, 0o750, /another user; ask its owner/],
  ['a system group', 0, 999, 0o750, /\(ask its owner/],
  ['nobody', 65_534, 65_534, 0o750, /\(ask its owner/],
] as const)('gives safe advice for an unreadable directory with %s', ([, uid, gid, mode, advice]) => {
  const replica = cluster([0])
  replica.do({ type: 'user.create', name: 'ana', uid: 1500, role: 'member', password_hash: 'x' })
  const state = { ...replica.state, upgrade: replica.state.upgrade.set('self', { level: 2 } as never) }
  const request = { root: '/data', path: '/data/x', user: { uid: 20_001 } }
  const status = statusOf(state, request, { status: 'denied', owner: { uid, gid, mode, isDirectory: true } })
  expect(status !== 'found' && render(whyUnavailable(status, request.path, 'cy'))).toMatch(advice)
})
