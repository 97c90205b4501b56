import { expect, it } from 'vitest'
import { rankOf } from './distributed.ts'
import { specToInput } from './spec-to-input.ts'
import { type ExperimentSpec, parseSpec } from './spec.ts'

function read(input: object): ExperimentSpec {
  const parsed = parseSpec({ name: 'x', ...input })
  if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
  return parsed.spec
}

// prettier-ignore
it.each([
  [{ nodes: 2, command: 'torchrun train.py' }, 'distributed-pytorch', ['worker 2'], 'host'],
  [{ nodes: 1, command: 'torchrun train.py' }, 'distributed-pytorch', ['worker 1'], undefined],
  [{ nodes: 1, command: 'torchrun --standalone train.py' }, 'distributed-pytorch', ['worker 1'], undefined],
  [{ nodes: 10, command: 'torchrun --nnodes 10 train.py --standalone' }, 'distributed-pytorch', ['worker 10'], 'host'],
  [{ nodes: 3, command: ['/opt/mpi/bin/mpirun', 'a.out'] }, 'mpi', ['worker 3'], 'host'],
  [{ nodes: 2, command: 'cd etl && spark-submit etl.py' }, 'spark', ['driver 1', 'executor 2'], 'host'],
  [{ nodes: 2, type: 'script', command: 'mpirun a.out' }, 'script', ['worker 2'], undefined],
  [{ type: 'spark', parameter: 'etl.py' }, 'spark', ['driver 1'], undefined],
  [{ type: 'mpi', worker: { replicas: 2 }, launcher: { command: 'mpirun a.out' } }, 'mpi', ['launcher 1', 'worker 2'], 'host'],
  [{ type: 'distributed-tf', command: 'x', roles: { ps: {}, worker: {} }, chief: {} }, 'distributed-tf', ['chief 1', 'worker 1', 'ps 1'], 'host'],
])('expands the distributed training settings %j into a full spec and back', (input, type, roles, network) => {
  const spec = read(input)
  expect([spec.type, spec.network]).toEqual([type, network])
  expect(Object.entries(spec.roles).map(([name, { replicas }]) => `${name} ${replicas}`)).toEqual(roles)
  expect(specToInput(spec)).not.toHaveProperty('network')
  expect(read(specToInput(spec))).toEqual(spec)
})

// prettier-ignore
it.each([
  [{ nodes: 2 }, '/command', 'expected a command'],
  [{ type: 'spark' }, '/command', 'expected a command'],
  [{ nodes: 2, command: 'x', worker: {} }, '/nodes', 'cannot be combined with roles'],
  [{ nodes: 2, command: 'x', array: '1-3' }, '/array', 'not allowed for type distributed-pytorch'],
  [{ type: 'distributed-pytorch', command: 'x', ps: {} }, '/ps', 'expected master, worker'],
  [{ type: 'distributed-tf', command: 'x', chief: { replicas: 2 } }, '/chief/replicas', 'must be 1'],
  [{ type: 'distributed-tf', command: 'x', ps: {} }, '/type', 'requires the role "worker"'],
  [{ type: 'mpi', command: 'x', launcher: {}, worker: { command: 'sshd' } }, '/worker/command', 'the launcher starts'],
])('rejects the distributed training settings %j', (input, pointer, message) => {
  expect(parseSpec({ name: 'x', ...input })).toMatchObject({
    errors: [{ pointer, message: expect.stringContaining(message) as string }],
  })
})

it('assigns distributed training ranks across all roles, starting with the chief', () => {
  const spec = read({ type: 'distributed-tf', command: 'x', ps: {}, worker: { replicas: 2 }, chief: {} })
  expect([rankOf(spec, 'chief', 0), rankOf(spec, 'worker', 1), rankOf(spec, 'ps', 0)]).toEqual([0, 2, 3])
})
