import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import type { Document } from './document.ts'
import { escapePlaceholders, fill, type Value } from './placeholders.ts'

const filled = (document: Document, values: Record<string, Value>) =>
  fill(document, new Map(Object.entries(values)))
const hostile = [
  'a b',
  "'; echo x; '",
  '"; echo x; "',
  '$(echo x)',
  '`echo x`',
  '\\',
  '*',
  'a\necho x',
  '',
  '$&',
  '{{v}}',
]

it.each(['printf "<%s>" {{v}}', 'printf "<%s>" "{{v}}"', "# it's\nprintf '<%s>' '{{ v }}'"])(
  'quotes any template parameter as one shell argument in the command %j',
  (script) => {
    for (const v of hostile) {
      const { command } = filled({ command: script }, { v }).document
      expect(execFileSync('sh', ['-c', command as string], { encoding: 'utf8' })).toBe(`<${v}>`)
      expect(filled({ command: ['bash', '-ec', script, '{{v}}'] }, { v }).document.command).toEqual([
        'bash',
        '-ec',
        command,
        v,
      ])
      expect(filled({ entrypoint: ['sh', '-c'], command: [script] }, { v }).document.command).toEqual([
        command,
      ])
    }
  },
)

it.each([
  'eval {{v}}',
  'trap "echo {{v}}" EXIT',
  '$SHELL -c "echo {{v}}"',
  'bash -c "echo {{v}}"',
  'echo {{v}} | sh',
  'echo $(({{v}}))',
])('rejects shell metacharacters in a template parameter of the command %j', (command) => {
  expect(filled({ command }, { v: 'a;b' }).errors).toMatchObject([{ pointer: '/command' }])
  expect(filled({ command }, { v: 3 }).errors).toEqual([])
})

it('fills template placeholders with numbers and lists, and omits null values', () => {
  const document = {
    nodes: '{{n}}',
    queue: '{{none}}',
    env: { A: '{{list}}' },
    command: ['a', '{{list}}', '--x={{none}}', '{{n}}'],
  }
  expect(filled(document, { n: 2, none: null, list: ['x: y', 1] }).document).toEqual({
    nodes: 2,
    env: { A: 'x: y 1' },
    command: ['a', 'x: y', '1', '2'],
  })
})

it('template expansion skips escaped placeholders and limits the size of the result', () => {
  const document = { command: ['{{question}}', '\\{{a}}'] }
  expect(filled(escapePlaceholders(document), {})).toMatchObject({ document, errors: [] })
  expect(filled({ name: '{{v}}'.repeat(5000) }, { v: 'x'.repeat(200_000) }).errors).toHaveLength(1)
})
