import { expect, test } from 'vitest'
import type { Gpu, GpuProcess, Node } from '../../contract/cluster/nodes.ts'
import type { Reservation } from '../../contract/workload/scheduling.ts'
import type { Terminal } from '../terminal.ts'
import { gpuUseTable, nodeGpus } from './gpus.ts'

const GiB = 1024 ** 3
const terminal = { paint: (_: string, text: string) => text } as unknown as Terminal
const gpu = (uuid: string, index: number, part: Partial<Gpu> = {}): Gpu => ({
  uuid,
  index,
  vendor: 'nvidia',
  model: 'NVIDIA A100',
  memory: 40 * GiB,
  ...part,
})
const process = (part: Partial<GpuProcess>): GpuProcess => ({
  pid: 7,
  user: 'eva',
  name: 'ollama',
  memory: 2 * GiB,
  kind: 'compute',
  task: null,
  blocking: true,
  ...part,
})
const figures = { utilization_percent: 97, memory_used: GiB, temperature_c: 60, power_w: 301.4 }

test('shows each GPU of a node with its processes and faults', () => {
  const node = {
    inventory: {
      gpus: [
        gpu('GPU-a', 0, { links: { 'GPU-b': 'NV12', 'GPU-c': 'NV12' }, numa: 1, shared: true }),
        gpu('GPU-b', 1),
        gpu('GPU-c', 2, { fault: { code: 'gpu_lost', message: 'gone', text: { key: 'gone' } } }),
      ],
    },
    usage: {
      gpus: [
        { uuid: 'GPU-a', ...figures, processes: [process({ task: 'exp-1-worker-0', blocking: false })] },
        { uuid: 'GPU-b', ...figures, processes: [process({})] },
      ],
    },
    gpus_held: [{ uuid: 'GPU-a', task: 'exp-1-worker-0' }],
    faults: ['GPU 2 (NVIDIA A100, GPU-c): gone.'],
  } as unknown as Node
  const text = nodeGpus(terminal, node)
  expect(text).toMatch(
    /0 +NVIDIA A100 +1 GiB\/40 GiB +97% +60 °C +301 W +1 +NV12×2 +exp-1-worker-0 \(shared, no isolation\) +GPU-a/,
  )
  expect(text).toMatch(/1 +NVIDIA A100 .* used by an external process +GPU-b/)
  expect(text).toMatch(/UNAVAILABLE: gpu_lost +GPU-c/)
  expect(text).toMatch(/1 +7 +eva +2 GiB +compute +external \(blocks GPU\) +ollama/)
  expect(text).toMatch(/0 +7 .* exp-1-worker-0 +ollama/)
  expect(text).toContain('warning: GPU 2 (NVIDIA A100, GPU-c): gone.')
})

test('the CLI marks GPUs that are faulty or not assigned to their node', () => {
  const gpus = [
    gpu('GPU-a', 0),
    gpu('GPU-b', 1, { fault: { code: 'driver_silent', message: 'silent', text: { key: 'silent' } } }),
  ]
  const node = {
    inventory: { gpus },
    gpus_pooled: [],
    gpus_held: [{ uuid: 'GPU-b', task: 'exp-1-worker-0' }],
  }
  const text = nodeGpus(terminal, node as unknown as Node)
  expect(text).toMatch(/UNAVAILABLE: not assigned to this node +GPU-a/)
  expect(text).toMatch(/exp-1-worker-0 \(driver_silent\) +GPU-b/)
})

test('prints no GPU table for a node without GPUs', () => {
  expect(nodeGpus(terminal, { inventory: null, usage: null, gpus_held: [] } as unknown as Node)).toBe('')
})

test('lists the free GPUs of all nodes, and who has the others until when', () => {
  const fault = { code: 'xid', text: { key: 'xid' } }
  const holder = {
    owner: 'ana',
    kind: 'session',
    limit_seconds: null,
    ends_at: null,
    idle_stop_seconds: 3600,
  }
  const node = {
    name: 'gpu-1',
    inventory: { gpus: [...'abcdefgh'].map((uuid, at) => gpu(uuid, at, uuid === 'h' ? { fault } : {})) },
    usage: { gpus: [{ uuid: 'g', ...figures, processes: [process({})] }] },
    gpus_held: [
      { uuid: 'a', task: 'a job of ana', holder },
      {
        uuid: 'd',
        task: 't',
        holder: { ...holder, kind: 'experiment', name: 'unet', idle_stop_seconds: null },
      },
    ],
  } as unknown as Node
  const cordoned = {
    name: 'gpu-2',
    inventory: { gpus: [gpu('i', 0)] },
    gpus_held: [],
    cordon: {},
  } as unknown as Node
  expect(gpuUseTable([node, cordoned]).trim().replaceAll(/  +/g, ' | ').split('\n')).toEqual([
    'NODE | GPUS | MODEL | USE | UNTIL',
    'gpu-1 | 1-2,4-5 | A100 | 4 free | -',
    'gpu-1 | 0 | A100 | ana: notebook | idle for 1h',
    'gpu-1 | 3 | A100 | ana: job unet | no time limit',
    'gpu-1 | 6 | A100 | external process of eva | -',
    'gpu-1 | 7 | A100 | unavailable: xid | -',
    'gpu-2 | 0 | A100 | unavailable: node is cordoned or unhealthy | -',
  ])
})

test.each([
  [{}, /2 unused; the node is reserved for team:nlp +2999-/],
  [{ gpus: 1 }, /2 unused; 1 GPU of the node is reserved for team:nlp +2999-/],
  [{ starts_at: '2999-05-01T00:00:00Z' }, /2 free +-/],
  [{ nodes: ['node-2'] }, /2 free +-/],
])('calls GPUs free only if no reservation has begun on their node: %j', (fields, expected) => {
  const node = { id: 'node-1', name: 'gpu-1', inventory: { gpus: [gpu('a', 0), gpu('b', 1)] }, gpus_held: [] }
  const times = { starts_at: '2020-01-01T00:00:00Z', ends_at: '2999-06-01T00:00:00Z' }
  const reservation = { nodes: ['node-1'], holders: ['team:nlp'], gpus: null, ...times, ...fields }
  expect(gpuUseTable([node as unknown as Node], [reservation as Reservation])).toMatch(expected)
})
