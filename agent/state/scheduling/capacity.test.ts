import { describe, expect, test } from 'vitest'
import type { Gpu, GpuNeed, Inventory } from '../../../contract/index.ts'
import type { NodeRow, TaskRow } from '../state.ts'
import { asked, devicesFor, freeOf, without } from './capacity.ts'

const GiB = 1024 ** 3

const gpu = (uuid: string, part: Partial<Gpu> = {}): Gpu => ({
  uuid,
  index: 0,
  vendor: 'nvidia',
  model: 'NVIDIA A100-SXM4-40GB',
  memory: 40 * GiB,
  ...part,
})

function node(...gpus: Gpu[]): NodeRow {
  return {
    id: 'node-1',
    name: 'host',
    member: 1,
    address: '',
    joined_at: '',
    resource_version: 1,
    gpus: gpus.map(({ uuid }) => uuid),
    inventory: { gpus } as unknown as Inventory,
    allocatable: { cpu: 8, memory: 64 * GiB, gpu: gpus.length, disk: 0 },
  }
}

const task = (gpus: string[], need?: GpuNeed, count = gpus.length) =>
  ({
    gpus,
    resources: { cpu: 1, memory: GiB, gpu: count, disk: 0 },
    ...(need ? { gpu: need } : {}),
  }) as unknown as TaskRow

const available = (on: NodeRow, holders: TaskRow[], need?: GpuNeed) =>
  devicesFor(on, task([], need, 1), freeOf(on, holders))

describe('devices', () => {
  test('does not count an allocated GPU as available for scheduling', () => {
    const on = node(gpu('a'), gpu('b'))
    expect(available(on, [task(['a'])])).toEqual(['b'])
    expect(freeOf(on, [task(['a'])]).resources).toMatchObject({ gpu: 1, cpu: 7 })
  })
  test("keeps a node's free GPU count correct when one of its allocated GPUs disappears", () => {
    const on = node(gpu('b'), gpu('c'))
    expect(freeOf(on, [task(['a'])])).toMatchObject({ resources: { gpu: 2 }, gpus: ['b', 'c'] })
  })
  test('matches a task only to GPUs of the requested model with enough memory', () => {
    const on = node(gpu('a'), gpu('t', { model: 'Tesla T4', memory: 15 * GiB }))
    expect(available(on, [], { model: 'a100' })).toEqual(['a'])
    expect(available(on, [], { memory: 15 * GiB })).toEqual(['a', 't'])
    expect(available(on, [], { memory: 16 * GiB })).toEqual(['a'])
  })
  test('offers a MIG slice only to a task that requests its profile', () => {
    const slice = (uuid: string, profile: string) => gpu(uuid, { mig: { parent: 'a', profile } })
    const on = node(slice('s1', '1g.5gb'), slice('s2', '2g.10gb'), gpu('b'))
    expect(available(on, [])).toEqual(['b'])
    expect(available(on, [], { mig: '1g.5gb' })).toEqual(['s1'])
    expect(available(on, [task(['s2'], { mig: '2g.10gb' })], { mig: '2g.10gb' })).toEqual([])
  })
})

describe('shared GPUs', () => {
  const on = node(gpu('a', { shared: true }), gpu('b'))
  const share = (bytes: number) => ({ share: bytes })

  test('shares a GPU among tasks until its memory is fully allocated', () => {
    expect(available(on, [], share(10 * GiB))).toEqual(['a'])
    const holders = [task(['a'], share(30 * GiB))]
    expect(available(on, holders, share(10 * GiB))).toEqual(['a'])
    expect(available(on, holders, share(10 * GiB + 1))).toEqual([])
  })
  test('never allocates a GPU as exclusive and shared at the same time', () => {
    expect(available(on, [])).toEqual(['a', 'b'])
    expect(available(on, [task(['a'], share(GiB))])).toEqual(['b'])
    expect(available(on, [task(['a'])], share(GiB))).toEqual([])
  })
  test('does not count a fractional GPU request as a whole GPU', () => {
    expect(asked(task(['a'], share(GiB))).gpu).toBe(0)
    const left = without(freeOf(on, []), task([], share(15 * GiB), 1), ['a'])
    expect(left.gpus).toEqual(['b'])
    expect(left.shares.get('a')).toBe(25 * GiB)
    expect(without(left, task([], undefined, 1), ['b'])).toMatchObject({ gpus: [], resources: { gpu: 0 } })
  })
})
