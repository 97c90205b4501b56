import { expect, test } from 'vitest'
import { patched, readSpec } from './spec-text.ts'

const written = `# Best so far.
name: train   # of march
command: python train.py
resources:
  cpu: 4
  gpu.model: A100
queue: night
`

test('editing the experiment form changes only those fields in the YAML and keeps comments', () => {
  const before = { name: 'train', command: 'python train.py', resources: { cpu: 4, memory: '1Gi' } }
  const after = { ...before, name: 'train-2', resources: { cpu: 8, memory: '1Gi' }, tags: ['a'] }
  expect(patched(written, before, after)).toBe(
    written
      .replace('name: train ', 'name: train-2 ')
      .replace('cpu: 4', 'cpu: 8')
      .replace('   # of', ' # of') + 'tags:\n  - a\n',
  )
  expect(patched(patched(written, before, after), after, before)).not.toContain('tags')
})

test('a form edit replaces a synonym in the YAML ("mem" for "memory") instead of keeping both', () => {
  const before = { resources: { cpu: 4, memory: '8Gi', gpu: { count: 1, model: 'A100' } } }
  const after = { resources: { cpu: 4, memory: '9Gi', gpu: { count: 2, model: 'A100' } } }
  const text = 'resources:\n  vcore: 4 # enough\n  mem: 8Gi\n  gpu: 1\n  gpu.model: A100\n'
  expect(patched(text, before, after)).toBe(
    'resources:\n  vcore: 4 # enough\n  gpu:\n    count: 2\n    model: A100\n  memory: 9Gi\n',
  )
})

test('the YAML editor marks the text that caused each spec error', () => {
  const at = (text: string) =>
    readSpec(text).faults.map(({ from, to, message }) => [text.slice(from, to), message])
  expect(at(written)).toEqual([])
  expect(at('name: a b\ncommand: x\n')).toEqual([['a b', expect.stringContaining('expected letters')]])
  expect(at('name: a\ncommand: x\nqueu: night\n')).toEqual([['queu', expect.stringContaining('queue')]])
  expect(at('name: a\n')).toEqual([['name', 'expected a command']])
  expect(at('name: a\n  b: c\n d')[0]?.[1]).toMatch(/\w+/)
})

test('suggests a fix for a trailing comma in YAML', () => {
  const text = 'name: "a",\ncommand: x\n'
  expect(readSpec(text).faults).toEqual([{ from: 9, to: 10, message: 'remove the final ",": name: "a"' }])
})

test('changing the git ref in the experiment form overrides the #ref of the URL in the YAML', () => {
  const code = { url: 'https://git.lab/a.git', sync_mode: 'git', ref: 'v1' }
  const text = patched('code:\n  url: https://git.lab/a.git#v1\n', { code }, { code: { ...code, ref: 'v2' } })
  expect(readSpec(text).input).toEqual({ code: { ...code, ref: 'v2' } })
})
