import { expect, it } from 'vitest'
import { cluster } from '../../../cluster/testing/replica.ts'
import { manyRows } from '../../../state/quotas/accounting.ts'

it('merges old endpoint usage records at the size limit without changing the totals', () => {
  const replica = cluster([1])
  const calls = Array.from({ length: manyRows + 100 }, (_, at) => ({
    day: at < 1000 ? '2026-03-01' : '2026-03-02',
    user: 'ana',
    team: null,
    endpoint: `ben/e${at}`,
    requests: 1,
    prompt_tokens: 2,
    completion_tokens: 3,
  }))
  replica.do({ type: 'calls.record', node: 'node-1', sequence: 1, calls })
  const rows = [...replica.state.calls.values()]
  expect(rows.length).toBeLessThan(manyRows)
  expect(rows.filter(({ endpoint }) => !endpoint)).toMatchObject([{ day: '2026-03-01', requests: 600 }])
  expect(rows.reduce((sum, row) => sum + row.completion_tokens, 0)).toBe(3 * calls.length)
})
