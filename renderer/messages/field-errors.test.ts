import { expect, test, vi } from 'vitest'
import { ProblemError } from '../../contract/api/problem.ts'
import { fieldError, fieldErrorText, invalid } from '../../contract/messages/validation.ts'
import { parseSpec } from '../../contract/workload/spec.ts'
import { translated } from './problems.ts'
import { yamlFault } from './yaml-errors.ts'

vi.mock(import('./language.ts'), async (original) => ({ ...(await original()), language: 'zh' as const }))

function errorsOf(fields: object): string[] {
  const parsed = parseSpec({ name: 'a', command: 'true', ...fields })
  return 'errors' in parsed ? parsed.errors.map((error) => fieldErrorText(error, 'zh')) : []
}

test.each([
  [{ timeout: 'soon' }, '应为时长，例如 30 mins、1h30m 或 45s，而不是 "soon"'],
  [{ description: 'x'.repeat(8001) }, '应不超过 8000 个字符'],
  [{ comand: 1 }, '未知字段；是否想写“command”？'],
  [{ placement: 'x' }, '应为以下之一：pack, spread'],
  [{ resources: { 'gpu.memory': 8 } }, '缺少单位，例如 8Gi 或 8Mi（单独的 8 表示字节）'],
])('translates a spec validation error to Chinese (case %#)', (fields, chinese) =>
  expect(errorsOf(fields)).toEqual([chinese]),
)

test('translates common spec validation errors to Chinese', () => {
  const faults = errorsOf({
    name: 'a b',
    comand: 1,
    resources: { cpu: -1, memory: 'x' },
    timeout: 'soon',
    tags: 1,
  })
  expect(faults.length).toBeGreaterThan(4)
  expect(faults.filter((fault) => !/\p{Script=Han}/u.test(fault))).toEqual([])
  expect(yamlFault('BAD_INDENT', 'All mapping items must start at the same column')).toBe('缩进不正确')
})

test('the console translates known API validation errors and leaves unknown ones in English', () => {
  const errors = [
    fieldError('/team', invalid('notFound', { kind: 'team', name: 'visoin' })),
    { pointer: '/name', message: 'from a newer agent', key: 'newer' },
  ]
  expect(translated(new ProblemError('invalid_request', undefined, { errors })).errors).toMatchObject([
    { pointer: '/team', message: 'visoin 不存在' },
    { pointer: '/name', message: 'from a newer agent' },
  ])
})
