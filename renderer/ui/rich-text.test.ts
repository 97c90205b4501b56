import { expect, test } from 'vitest'
import { pieces } from './rich-text.ts'

test('parses markup and placeholders in English and Chinese text', () => {
  expect(pieces('**Stop** it on {node}.')).toEqual([
    { kind: 'strong', text: 'Stop' },
    { kind: 'plain', text: ' it on ' },
    { kind: 'part', text: 'node' },
    { kind: 'plain', text: '.' },
  ])
  expect(pieces('在 {node} 上运行 `npm test`')).toEqual([
    { kind: 'plain', text: '在 ' },
    { kind: 'part', text: 'node' },
    { kind: 'plain', text: ' 上运行 ' },
    { kind: 'code', text: 'npm test' },
  ])
  expect(pieces('See /docs/admin/upgrade.')[1]).toEqual({ kind: 'docs', text: '/docs/admin/upgrade' })
  expect(pieces('2 * 3 ** 4')).toEqual([{ kind: 'plain', text: '2 * 3 ** 4' }])
})
