import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ExperimentSpec, parseSpec } from './spec.ts'
import { merge } from '../flows/document.ts'

const GiB = 1024 ** 3
function read(input: unknown): ExperimentSpec {
  const parsed = parseSpec(input)
  if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
  return parsed.spec
}

describe('valid specs', () => {
  it('fills in defaults for a spec with only a name and a command', () => {
    expect(read({ name: 'hello', command: 'echo hello' })).toEqual({
      name: 'hello',
      type: 'script',
      tags: [],
      roles: {
        worker: {
          replicas: 1,
          resources: { cpu: 1, memory: GiB, gpu: 0, disk: 0 },
          defaulted: ['cpu', 'memory'],
          command: ['/bin/sh', '-c', 'echo hello'],
          env: {},
        },
      },
    })
  })

  it("parses Apache Submarine's field names to the same spec as ours", () => {
    const design = {
      experiment: {
        name: 'abc-distributed',
        type: 'adhoc',
        ps: { resource_constraint: { res: 'mem=20gb, vcore=3, gpu=0' }, environment: { image: 'tf:cpu' } },
        worker: {
          resource_constraint: { res: 'mem=20gb, vcore=3, gpu=2' },
          environment: { image: 'tf:gpu' },
        },
        parameter: 'python /code/training.py --iteration 10\n--input=s3://bucket/input\n',
        timeout: '30 mins',
      },
    }
    const ours = {
      name: 'abc-distributed',
      type: 'script',
      timeout: 1800,
      command: 'python /code/training.py --iteration 10\n--input=s3://bucket/input',
      roles: {
        ps: { environment: { image: 'tf:cpu' }, resources: { memory: '20Gi', cpu: 3 } },
        worker: { environment: { image: 'tf:gpu' }, resources: 'cpu=3,memory=20480M,nvidia.com/gpu=2' },
      },
    }
    expect(read(design)).toEqual(read(ours))
  })

  it("a task role's settings override the top-level settings of the job spec", () => {
    const spec = read({
      name: 'x',
      command: ['python', 'train.py'],
      env: { A: '1', B: 2, C: true },
      environment: { image: 'registry.lab:5000/team/image:tag' },
      roles: { worker: { replicas: 3, env: { B: 'role' } }, ps: { command: 'serve' } },
    })
    expect(spec.roles.worker).toMatchObject({
      replicas: 3,
      image: 'registry.lab:5000/team/image:tag',
      command: ['python', 'train.py'],
      env: { A: '1', B: 'role', C: 'true' },
    })
    expect(spec.roles.ps?.command).toEqual(['/bin/sh', '-c', 'serve'])
  })

  it('does not modify the input when it parses a spec', () => {
    const input = { experiment: { name: 'x', ps: { parameter: 'a' }, worker: { parameter: 'b' } } }
    const before = structuredClone(input)
    read(input)
    expect(input).toEqual(before)
  })

  it.each([
    ['enabled', 'enabled'],
    [true, 'enabled'],
    ['disabled', undefined],
    [false, undefined],
  ])('parses the tensorboard field with the value %s', (tensorboard, stored) => {
    expect(read({ experiment: { name: 'abc', parameter: 'python t.py', tensorboard } }).tensorboard).toBe(
      stored,
    )
  })

  it('a parsed job spec matches the schema for stored specs', async () => {
    const word = fc.stringMatching(/^[a-z0-9]{1,12}$/)
    const role = fc.record(
      {
        replicas: fc.integer({ min: 1, max: 8 }),
        command: fc.array(word, { minLength: 1, maxLength: 4 }),
        resources: fc.record({ cpu: fc.integer({ min: 1, max: 64 }), gpu: fc.integer({ min: 0, max: 8 }) }),
        env: fc.dictionary(
          fc.stringMatching(/^[A-R_][A-Z0-9_]{0,8}$/),
          fc.string({ maxLength: 20, unit: 'grapheme-ascii' }),
        ),
      },
      { requiredKeys: ['command'] },
    )
    const input = fc.record(
      {
        name: word,
        tags: fc.array(word, { maxLength: 5 }),
        timeout: fc.integer({ min: 1, max: 86_400 }),
        roles: fc.dictionary(fc.stringMatching(/^[a-z]{1,8}$/), role, { minKeys: 1, maxKeys: 4 }),
      },
      { requiredKeys: ['name', 'roles'] },
    )
    await fc.assert(
      fc.property(input, (given) => {
        const spec = read(given)
        expect(ExperimentSpec.parse(spec)).toEqual(spec)
        expect(Object.keys(spec.roles)).toEqual(Object.keys(given.roles))
      }),
    )
  })

  it('never throws when it parses arbitrary input as a spec', async () => {
    await fc.assert(
      fc.property(fc.anything({ maxDepth: 4 }), (input) => {
        expect(['spec', 'errors']).toContain(Object.keys(parseSpec(input))[0])
      }),
    )
  })
})

it('reads "image" in a spec or a role, and lets it override an inherited environment', () => {
  const job = { name: 'x', command: 'true' }
  const { roles } = read({ ...job, image: 'a:1', roles: { ps: {}, worker: { image: 'b:1' } } })
  expect(roles).toMatchObject({ ps: { image: 'a:1' }, worker: { image: 'b:1' } })
  expect(read(merge({ ...job, environment: 'e' }, { image: 'a:1' }))).toEqual(read({ ...job, image: 'a:1' }))
  expect(read(merge({ ...job, image: 'a:1' }, { environment: 'e' }))).toEqual(
    read({ ...job, environment: 'e' }),
  )
  for (const wrong of [{ image: 'a b' }, { image: 5 }, { image: 'a:1', environment: 'e' }])
    expect(parseSpec({ ...job, ...wrong })).toMatchObject({ errors: [{ pointer: '/image' }] })
})
