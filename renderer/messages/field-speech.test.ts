import { expect, test, vi } from 'vitest'
import { ProblemError } from '../../contract/api/problem.ts'
import { parseSpec } from '../../contract/workload/spec.ts'
import { fieldFault, yamlFault } from './field-speech.ts'
import { translated } from './problems.ts'

vi.mock(import('./language.ts'), async (original) => ({ ...(await original()), language: 'zh' as const }))

test.each([
  [
    'expected a duration such as 30 mins, 1h30m or 45s, not "soon"',
    '应为时长，例如 30 mins, 1h30m or 45s，而不是 "soon"',
  ],
  ['expected at most 1024 characters', '应不超过 1024 个字符'],
  ['unknown field; did you mean "command"?', '未知字段；是否想写“command”？'],
  ['there is no team visoin', '不存在 visoin'],
])('%s', (english, chinese) => expect(fieldFault(english)).toBe(chinese))

test('what the form finds wrong in a spec is said in Chinese', () => {
  const parsed = parseSpec({
    name: 'a b',
    comand: 1,
    resources: { cpu: -1, memory: 'x' },
    timeout: 'soon',
    tags: 1,
  })
  const faults = 'errors' in parsed ? parsed.errors.map(({ message }) => fieldFault(message)) : []
  expect(faults.length).toBeGreaterThan(4)
  expect(faults.filter((fault) => !/\p{Script=Han}/u.test(fault))).toEqual([])
  expect(yamlFault('BAD_INDENT', 'All mapping items must start at the same column')).toBe('缩进不正确')
})

test('so is what an agent refuses, at its field', () => {
  const errors = [{ pointer: '/name', message: 'expected a name' }]
  expect(translated(new ProblemError('invalid_request', undefined, { errors })).errors).toEqual([
    { pointer: '/name', message: '应为名称' },
  ])
})
