import { expect, test } from 'vitest'
import { bodyOf, formOf } from './form.ts'

const before = {
  id: 'ana/chat',
  command: ['serve', 'two words'],
  resources: { cpu: 2, gpu: { count: 1, model: 'A100' } },
  environment: { image: 'python:3.12' },
  secrets: ['token'],
  stopped: true,
  canary_percent: 10,
}

test('preserves hidden and unchanged fields when a serving endpoint is edited', () => {
  const { id: _, ...unchanged } = before
  expect(bodyOf({ ...formOf(before), max_replicas: '3' }, before)).toEqual({
    ...unchanged,
    min_replicas: 1,
    max_replicas: 3,
  })
})

test('the serving endpoint form shows the command and resources as text, and omits cleared fields', () => {
  const form = formOf(before)
  expect(form).toMatchObject({ command: "serve 'two words'", cpu: '2', gpus: '1', gpuModel: 'A100' })
  expect(bodyOf({ ...form, gpus: '2' }, before).resources).toBe('cpu=2, gpu=2, gpu.model=A100')
  expect(bodyOf({ ...form, command: ' ', image: '' }, before)).toMatchObject({
    command: undefined,
    environment: undefined,
  })
})

test("edits a runtime's arguments with a shell's quotes", () => {
  const args = ['--kwargs', '{"a": "it\'s"}', '', String.raw`blk\.1=CPU`]
  const form = formOf({ args })
  const edited = (text: string) => bodyOf({ ...form, args: text }, { args }).args
  expect(edited(String.raw`${form.args}  --x="a \"b\" \.c"`)).toEqual([...args, String.raw`--x=a "b" \.c`])
  expect(edited(' ')).toBeUndefined()
})
