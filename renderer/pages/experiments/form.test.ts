import { describe, expect, test } from 'vitest'
import { type ExperimentInput, parseSpec } from '../../../contract/workload/spec.ts'
import { specToInput } from '../../../contract/workload/spec-to-input.ts'
import { commandText } from '../../../contract/workload/command-text.ts'
import { emptyForm, fromInput, fromPartial, fromSpec, toInput } from './form.ts'
import { placeErrors } from './form-errors.ts'

const filled = { ...emptyForm(), name: 'a', command: 'true' }

test('the experiment form converts mounts between text lines and spec fields', () => {
  const input = toInput({ ...filled, mounts: ' /data/my wiki:data \n\n/scratch:/s:rw' })
  expect(input.mounts).toEqual(['/data/my wiki:data', '/scratch:/s:rw'])
  expect(fromInput(input)?.mounts).toBe('/data/my wiki:/code/data\n/scratch:/s:rw')
})

test('the experiment form parses and validates input paths and the output sync interval', () => {
  const input = toInput({ ...filled, inputs: ' base/my model:/model \n\nother:data', syncInterval: '2 mins' })
  expect(specOf(input).sync_interval_seconds).toBe(120)
  expect(fromSpec(specOf(input))).toMatchObject({
    inputs: 'base/my model:/model\nother:/code/data',
    syncInterval: '2 mins',
  })
  expect(Object.keys(errorsOf({ inputs: 'base', syncInterval: 'often' })?.fields ?? {})).toEqual([
    'inputs',
    'syncInterval',
  ])
  expect(fromPartial({ sync_interval: 'often' }).syncInterval).toBe('often')
})

const specOf = (input: unknown) => {
  const parsed = parseSpec(input)
  if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
  return parsed.spec
}
const errorsOf = (values: Partial<typeof filled>) => {
  const parsed = parseSpec(toInput({ ...filled, ...values }))
  return 'errors' in parsed ? placeErrors(parsed.errors) : undefined
}

describe('conversion between the form and a spec', () => {
  test('the experiment form builds a spec from only a name and a command', () => {
    expect(toInput(filled)).toEqual({
      name: 'a',
      command: 'true',
      resources: {},
    })
    expect(specOf(toInput(filled)).roles['worker']?.command).toEqual(['/bin/sh', '-c', 'true'])
  })

  test('the experiment form copies its optional fields into the spec', () => {
    const input = toInput(
      {
        ...filled,
        image: ' python:3.12 ',
        cpu: '500m',
        gpus: '2',
        timeout: '30 mins',
        tags: 'a, b,,',
        replicas: '3',
        env: [
          { name: 'SEED', value: '7' },
          { name: '', value: 'forgotten' },
        ],
      },
      'c'.repeat(64),
    )
    const spec = specOf(input)
    expect(spec).toMatchObject({ tags: ['a', 'b'], timeout_seconds: 1800, code: { upload: 'c'.repeat(64) } })
    expect(spec.roles['worker']).toMatchObject({
      replicas: 3,
      image: 'python:3.12',
      env: { SEED: '7' },
      resources: { cpu: 0.5, gpu: 2 },
    })
  })

  test('submits the same spec when an experiment is cloned through the form', () => {
    const inputs: ExperimentInput[] = [
      {
        name: 'x',
        command: 'python train.py\necho done',
        resources: 'mem=20gb, vcore=3, gpu=2',
        tags: ['t'],
      },
      { name: 'x', command: 'true', timeout: '90s', env: { A: '1' }, roles: { worker: { replicas: 4 } } },
      {
        name: 'x',
        command: 'true',
        code: { url: 'git@git.lab:a.git#v2', secret: 'key' },
        datasets: ['ana/a@2:/data', 'b'],
        storages: ['lab', 'ana/db'],
        localize_artifacts: ['s3://b/my file', { url: 'hdfs:///a', target: '/a' }],
      },
      { name: 'x', nodes: 2, command: 'torchrun train.py' },
      { name: 'x', nodes: 2, type: 'script', command: 'true' },
      { name: 'x', nodes: 3, command: 'spark-submit etl.py' },
      { name: 'x', type: 'spark', command: 'spark-submit etl.py' },
      { name: 'x', type: 'distributed-tf', roles: { ps: { command: 'a' }, worker: { command: 'b' } } },
      { name: 'x', type: 'sql', query: 'SELECT 1', datasets: ['a'], resources: 'cpu=2' },
      {
        name: 'x',
        roles: {
          ps: { command: 'a', replicas: 2 },
          worker: { command: ['b', 'c d'], environment: { image: 'i:1' } },
        },
      },
    ]
    for (const input of inputs) {
      const form = fromInput(input)
      expect(form && specOf(toInput(form))).toEqual(specOf(input))
    }
    expect(fromInput({ name: '../' })).toBeUndefined()
  })

  test('the experiment form preserves GPU, queue and retry options, even those it does not show', () => {
    const input: ExperimentInput = {
      name: 'x',
      command: 'true',
      resources: { cpu: 1, memory: '1Gi', disk: '5Gi', gpu: { count: 2, model: 'A100', memory: '40Gi' } },
      queue: 'night',
      priority: 'high',
      retries: { limit: 3, backoff: '1 min' },
      array: '0-30:10,40-42%2',
    }
    const form = fromInput(input)
    expect(form).toMatchObject({
      gpus: '2',
      gpuModel: 'A100',
      gpuMemory: '40Gi',
      queue: 'night',
      priority: 'high',
      retries: '3',
      array: '0-30:10,40-42%2',
    })
    expect(form && specOf(toInput(form))).toEqual(specOf(input))
    // A stored spec has only the indexes, so the form rebuilds the ranges.
    expect(fromSpec(specOf(input)).array).toBe('0-40:10,41,42%2')
    expect(form && toInput({ ...form, gpus: '0' }).resources).toMatchObject({ gpu: 0 })
  })

  test('fills the experiment form from a spec even if some values are invalid', () => {
    const written = { name: 'a b', envv: 3, resources: { cpu: 'many', gpu: 2 }, tags: ['x'], env: { A: '1' } }
    expect(fromPartial(written)).toEqual({
      ...emptyForm(),
      name: 'a b',
      cpu: 'many',
      gpus: '2',
      tags: 'x',
      env: [{ name: 'A', value: '1' }],
    })
    expect(fromPartial({ nodes: 2, command: 'mpirun a' })).toMatchObject({ type: 'mpi', nodes: '2' })
    expect(fromPartial(null)).toEqual(emptyForm())
    expect(fromPartial('just text')).toEqual(emptyForm())
  })

  test('omits an empty form field from the spec', () => {
    expect(toInput({ ...filled, gpus: '', replicas: '' })).toEqual({
      name: 'a',
      command: 'true',
      resources: {},
    })
  })

  test('the experiment form shows commands with shell quoting and durations with units', () => {
    expect(commandText(['python', 'a b.py', "it's"])).toBe("python 'a b.py' 'it'\\''s'")
    expect(fromInput({ name: 'x', command: 'true', timeout: '1h30m' })?.timeout).toBe('1h30m')
  })
})

describe('form validation errors', () => {
  test.each([
    ['name', { name: 'no spaces please' }],
    ['image', { image: 'NOT AN IMAGE' }],
    ['command', { command: ' ' }],
    ['cpu', { cpu: 'many' }],
    ['memory', { memory: '1 elephant' }],
    ['gpus', { gpus: '-1' }],
    ['gpuMemory', { gpus: '1', gpuMemory: 'much' }],
    ['queue', { queue: 'a b' }],
    ['priority', { priority: 'urgent' }],
    ['retries', { retries: 'often' }],
    ['array', { array: '3-1' }],
    ['timeout', { timeout: 'soon' }],
    ['tags', { tags: 'x'.repeat(65) }],
    ['code', { code: { url: 'ftp://a/b.tar' } }],
    ['datasets', { datasets: 'a:/b:rw' }],
    ['storages', { storages: 'a/b/c' }],
    ['downloads', { downloads: 'nowhere' }],
    ['query', { type: 'sql' }],
    ['nodes', { type: 'mpi', nodes: '0' }],
    ['replicas', { replicas: '0' }],
    ['env', { env: [{ name: '1BAD', value: '' }] }],
  ] as const)('shows the error for an invalid %s value at its form field', (field, values) => {
    const placed = errorsOf(values as Partial<typeof filled>)
    expect(Object.keys(placed?.fields ?? {})).toEqual([field])
    expect(placed?.rest).toEqual([])
  })

  test('groups server errors by form field and lists unmatched errors separately', () => {
    const placed = placeErrors([
      { pointer: '/environment/image', message: 'bad' },
      { pointer: '/code/upload', message: 'gone' },
      { pointer: '/env/A', message: 'one' },
      { pointer: '/env/B', message: 'two' },
      { pointer: '/elsewhere', message: 'odd' },
    ])
    expect(placed.fields).toEqual({ image: 'bad', code: 'gone', env: 'A: one; B: two' })
    expect(placed.rest).toEqual([{ pointer: '/elsewhere', message: 'odd' }])
  })

  test('the experiment form lists an error in a custom task role separately from its fields', () => {
    expect(placeErrors([{ pointer: '/roles/worker/command', message: 'x' }], true).rest).toHaveLength(1)
  })
})

test('preserves the project and TensorBoard settings in a clone or rerun', () => {
  const fields = { project: 'ana/vision', tensorboard: 'enabled' } as const
  const parsed = parseSpec(toInput({ ...emptyForm(), name: 'train', command: 'true', ...fields }))
  if (!('spec' in parsed)) throw new Error(JSON.stringify(parsed))
  expect(toInput(fromSpec(parsed.spec))).toMatchObject(fields)
  expect(specToInput(parsed.spec)).toMatchObject(fields)
})

test.for([
  { file: false, python: '3.10', asOf: 'commit' },
  { file: 'gpu.txt', extras: ['train', 'viz'], groups: ['test'], with: ['numpy>=1,<2', 'wandb'] },
  { file: false, with: ['wandb'] },
  { pip: ['six'], with: ['wandb'] },
])('the experiment form preserves the kernel of a cloned experiment: %j', (kernel) => {
  const clone = specToInput(specOf({ name: 'a', command: 'true', kernel }))
  expect(toInput(fromSpec(specOf(clone))).kernel).toEqual(kernel)
})

test('keeps every way to use a secret when the form changes', () => {
  const secrets = [
    'a',
    { name: 'b', env: 'B' },
    { name: 'ana/c', file: 'c.pem' },
    { name: 'd', ticket: true },
  ]
  expect(toInput(fromInput({ name: 'x', command: 'true', secrets })!).secrets).toEqual(secrets)
})
