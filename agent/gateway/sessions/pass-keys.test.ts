import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import type { ClusterStatus } from '../../cluster-interface/cluster.ts'
import { open, seal } from '../../pki/crypto/seal.ts'
import { passKeys } from './pass-keys.ts'

const key = randomBytes(32)
const voter = {
  seal: async (text: string, context: string) => seal(key, text, context),
  open: async (sealed: string, context: string) => open(key, sealed, context),
}
const lostVoter = { seal: () => new Promise<string>(() => {}), open: () => Promise.reject(new Error('down')) }
const keysOf = (node: string, shared: typeof voter) =>
  passKeys(
    { status: () => ({ leader: shared === voter ? 'node-1' : null }) as ClusterStatus },
    shared,
    () => node,
  )

test('a session cookie works on every node with a voter, and on its own node without one', async () => {
  const cookie = await keysOf('a', voter).seal('token', 'lab')
  expect(await keysOf('b', voter).open(cookie, 'lab')).toBe('token')
  expect(await keysOf('a', lostVoter).open(cookie, 'lab')).toBe('token')
  await expect(keysOf('b', lostVoter).open(cookie, 'lab')).rejects.toThrow()
  await expect(keysOf('a', voter).open(cookie, 'other')).rejects.toThrow()
})

test('a node issues a link to a session while no voter responds', async () => {
  const keys = keysOf('a', lostVoter)
  expect(await keys.open(await keys.seal('ticket', 'lab'), 'lab')).toBe('ticket')
})
