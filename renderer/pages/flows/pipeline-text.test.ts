import { expect, test } from 'vitest'
import { addStep, readPipeline, removeStep, setLink } from './pipeline-text.ts'

const text =
  'experiment:\n  steps:\n    - name: a # first\n      env: { V: 3.10, A: 007, B: 1.0e-7, C: 12345678901234567891, D: True }\n'
const graphOf = (yaml: string) => readPipeline(yaml).steps.map(({ name, needs }) => [name, ...needs])

test('adding and then removing a pipeline step leaves the YAML unchanged', () => {
  const added = addStep(text, { name: 'b' })
  const linked = setLink(added, readPipeline(added).steps[0]!, 'b', true)
  expect(graphOf(linked)).toEqual([['a', 'b'], ['b']])
  expect(removeStep(linked, readPipeline(linked).steps[1]!)).toBe(text)
})

test('the pipeline editor draws the step graph even from incomplete YAML', () => {
  const steps = 'steps: [null, {name: a, needs: 3}, {name: a}, {name: b, from: a/x, inputs: ["c:/in"]}]'
  expect(graphOf(steps)).toEqual([['a'], ['b', 'c', 'a']])
  expect(readPipeline('steps: *unknown').isReadable).toBe(false)
})
