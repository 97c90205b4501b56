import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { bytesText, specToInput, secondsText } from './spec-to-input.ts'
import { type ExperimentInput, type ExperimentSpec, parseSpec } from './spec.ts'

function read(input: unknown): ExperimentSpec {
  const parsed = parseSpec(input)
  if ('errors' in parsed) throw new Error(JSON.stringify([input, parsed.errors]))
  return parsed.spec
}

const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined })
const word = fc.stringMatching(/^[a-z][a-z0-9]{0,8}$/)
const Resources = fc.oneof(
  fc.record({
    cpu: fc.constantFrom(0.5, 4),
    memory: fc.constantFrom('512Mi', '8Gi', 2_000_001),
    disk: fc.constantFrom(0, '1Gi'),
  }),
  fc.record({
    gpu: fc.record({ count: fc.constantFrom(1, 4), model: fc.constant('A100'), memory: fc.constant('40Gi') }),
  }),
  fc.constantFrom('gpu=1, gpu.mig=1g.10gb', 'gpu=1, gpu.share=8Gi'),
)
const Role = {
  environment: maybe(fc.constant({ image: 'registry.lab:5000/vision:12' })),
  resources: maybe(Resources),
  command: fc.oneof(
    fc.constantFrom('python train.py', 'a\nb'),
    fc.array(word, { minLength: 1, maxLength: 4 }),
  ),
  env: maybe(fc.dictionary(word, fc.string())),
}
const Input = fc.record({
  ...Role,
  name: word,
  description: maybe(fc.constant('Does a smaller batch help?')),
  tags: maybe(fc.array(word, { maxLength: 3 })),
  timeout: maybe(fc.constantFrom('12 hours', 90, '1 min')),
  grace: maybe(fc.constantFrom(0, '2 mins')),
  idle_stop: maybe(fc.constant('1h')),
  team: maybe(word),
  queue: maybe(word),
  priority: maybe(fc.constantFrom('low', 'high')),
  preemptible: maybe(fc.boolean()),
  placement: maybe(fc.constant('spread')),
  even: maybe(fc.boolean()),
  constraints: maybe(
    fc.constantFrom<unknown>(
      'label.zone in (a, b)',
      ['gpu.memory >= 40Gi', 'label.ssd exists'],
      [{ attribute: 'label.note', operator: '=', values: ['(a, b)'] }],
      [{ attribute: 'label.note', operator: 'in', values: ['a, b', '"c"'] }],
    ),
  ),
  affinities: maybe(fc.constant(['label.zone = a weight -20'])),
  loss_policy: maybe(fc.constantFrom('hold', 'lease 10 min', 'replace-now')),
  restart: maybe(fc.constantFrom('on-failure')),
  retries: maybe(fc.constantFrom<unknown>(3, { limit: 2, backoff: '1 min' })),
  mounts: maybe(fc.constant(['/data:/mnt/data:rw'])),
  secrets: maybe(fc.constant(['wandb', { name: 'pass', env: 'PASS' }])),
  roles: maybe(
    fc.oneof(
      fc.record({ worker: fc.record({ replicas: fc.constantFrom(1, 4) }) }),
      fc.record({ worker: fc.record(Role), ps: fc.record({ ...Role, replicas: fc.constantFrom(1, 2) }) }),
    ),
  ),
})
/** Drops undefined fields, as serializing to YAML or JSON would. */
const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value))

it('exporting a stored job spec and parsing it again gives the same spec', async () => {
  await fc.assert(
    fc.property(Input, (given) => {
      const spec = read(plain(given))
      expect(read(plain(specToInput(spec)))).toEqual(spec)
    }),
    { numRuns: 500 },
  )
})

it('exports a stored job spec in the short form that users write', () => {
  const written: ExperimentInput = {
    name: 'sweep',
    command: 'python train.py',
    resources: { cpu: 8, memory: '32Gi', gpu: { count: 2, model: 'A100' } },
    timeout: '720 mins',
    constraints: ['label.zone = a'],
    priority: 'low',
  }
  expect(specToInput(read(written))).toEqual(written)
  const array = { name: 'x', command: ['a', 'b'], array: '1-3%2' }
  expect(read(specToInput(read(array)))).toEqual(read(array))
})

it('formats sizes and durations compactly without rounding', () => {
  expect([2 ** 31, 512 * 2 ** 20, 1000].map(bytesText)).toEqual(['2Gi', '512Mi', '1000'])
  expect([600, 60, 90, 0].map(secondsText)).toEqual(['10 mins', '1 min', '90s', '0'])
})

it('an exported job spec keeps its entrypoint, workdir and default CMD', () => {
  const roles = { worker: { entrypoint: '', command: 'true' }, ps: {} }
  const parsed = parseSpec({ name: 'x', environment: { image: 'tool' }, workdir: '/app', roles })
  if (!('spec' in parsed)) throw new Error(JSON.stringify(parsed))
  expect(parsed.spec.roles).toMatchObject({
    worker: { entrypoint: [] },
    ps: { command: [], workdir: '/app' },
  })
  expect(parseSpec(specToInput(parsed.spec))).toEqual(parsed)
})
