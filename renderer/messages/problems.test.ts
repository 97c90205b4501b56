import { expect, test, vi } from 'vitest'
import { type ProblemCode, ProblemError, problems } from '../../contract/api/problem.ts'
import { translated } from './problems.ts'

vi.mock(import('./language.ts'), async (original) => ({
  ...(await original()),
  language: 'zh' as const,
  texts: (pairs) =>
    Object.fromEntries(
      Object.entries<readonly unknown[]>(pairs).map(([key, pair]) => [key, pair[1]]),
    ) as never,
}))

test('the console explains a cluster outage without Raft jargon', () => {
  const { message, hint } = translated(
    new ProblemError('no_leader', 'A majority of the voters did not respond.'),
  )
  expect(message + hint).not.toMatch(/voter|leader|投票/i)
})

test('the console names the missing node and the ways out in Chinese', () => {
  const detail = 'The cluster has had no leader for 9s, because gpu-1 is unreachable.'
  const { message, hint } = translated(new ProblemError('no_leader', detail, { hint: 'node promote' }))
  expect(message + hint).toMatch(/^gpu-1 不可达.*cluster recover.*tie-breaker/)
})

test('has a Chinese message and hint for every error code', () => {
  const english = (Object.keys(problems) as ProblemCode[]).filter((code) => {
    const { message, hint } = translated(new ProblemError(code))
    return ![message, hint].every((text) => /\p{Script=Han}/u.test(text))
  })
  expect(english).toEqual([])
})

test('translating an API error twice does not repeat its translated prefix', () => {
  const problem = translated(new ProblemError('conflict', 'gpu-01 runs 2 tasks', { hint: 'Drain it first.' }))
  expect(problem).toMatchObject({
    code: 'conflict',
    message: '对象当前的状态不允许此操作：gpu-01 runs 2 tasks',
    hint: 'Drain it first.',
  })
  expect(translated(problem)).toBe(problem)
})
