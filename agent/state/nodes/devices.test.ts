import { expect, test } from 'vitest'
import type { Gpu, Inventory } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { taskRow } from '../../node/testing/rows.ts'
import type { NodeRow } from '../state.ts'
import { emptyState, Transaction } from '../core/transaction.ts'
import { deviceFaults, ownedOf, recordDeviceEvents } from './devices.ts'
import { because } from '../../cluster/testing/reasons.ts'

const gpu = (uuid: string, fault?: string): Gpu => ({
  uuid,
  index: 0,
  vendor: 'nvidia',
  model: 'L4',
  memory: 1,
  ...(fault ? { fault: because(fault, 'it broke') } : {}),
})
const inventory = (...gpus: Gpu[]) => ({ gpus }) as unknown as Inventory
const row = (n: number, part: Partial<NodeRow> = {}): NodeRow => ({
  id: `node-${n}`,
  name: `host-${n}`,
  member: n,
  address: '',
  joined_at: '',
  inventory: null,
  allocatable: null,
  gpus: [],
  resource_version: 1,
  ...part,
})
const nodes = (...rows: NodeRow[]) => rows.reduce((all, one) => all.set(one.id, one), emptyState.nodes)

test('gives a GPU that is visible to two nodes to the node that reported it first', () => {
  const state = { ...emptyState, nodes: nodes(row(1, { gpus: ['a'] }), row(2, { gpus: ['b'] })) }
  expect(ownedOf({ state }, 'node-2', ['a', 'b', 'c'])).toEqual({
    owned: ['b', 'c'],
    refused: [{ uuid: 'a', owner: 'host-1' }],
  })
})

test('reassigns a GPU to another node only after the task on it ends', () => {
  const task = taskRow({ node: 'node-1', gpus: ['a'], state: 'Running' })
  const second = row(2, { refused_gpus: ['a'] })
  const state = { ...emptyState, nodes: nodes(row(1), second), tasks: emptyState.tasks.set(task.id, task) }
  expect(ownedOf({ state }, 'node-2', ['a', 'b']).owned).toEqual(['b'])
  expect(ownedOf({ state }, 'node-1', ['a']).owned).toEqual(['a'])
  expect(deviceFaults(state, second).map((text) => render(text))).toEqual([
    'a is not allocatable on this node until the task that host-1 runs on it has ended.',
  ])
  const ended = { ...state, tasks: state.tasks.set(task.id, { ...task, state: 'Succeeded' }) }
  expect(ownedOf({ state: ended }, 'node-2', ['a']).owned).toEqual(['a'])
})

test('describes GPU faults, and clears a conflict between two nodes when one releases the GPU', () => {
  const second = row(2, { inventory: inventory(gpu('b', 'gpu_lost'), gpu('c')), refused_gpus: ['a'] })
  const faults = deviceFaults({ ...emptyState, nodes: nodes(row(1, { gpus: ['a'] }), second) }, second).map(
    (text) => render(text),
  )
  expect(faults).toEqual([
    'GPU 0 (L4, b): it broke.',
    'a is not allocatable on this node: host-1 reported it first. Two agents on one host each need --visible-gpus.',
  ])
  expect(deviceFaults({ ...emptyState, nodes: nodes(row(1), second) }, second)).toHaveLength(1)
})

test("emits one event each time a GPU's health or owning node changes", () => {
  const eventsFor = (before: NodeRow, now: Inventory, refused: { uuid: string; owner: string }[] = []) => {
    const tx = new Transaction(emptyState, 1, '2026-01-01T00:00:00.000Z', 'node-2')
    recordDeviceEvents(tx, before, now, refused)
    return tx.end().events.map(({ code }) => code)
  }
  const healthy = row(2, { inventory: inventory(gpu('b')) })
  const faulty = row(2, { inventory: inventory(gpu('b', 'gpu_lost')), refused_gpus: ['a'] })
  expect(eventsFor(healthy, inventory(gpu('b', 'gpu_lost')))).toEqual(['node.gpu_fault'])
  expect(eventsFor(faulty, inventory(gpu('b', 'gpu_lost')), [{ uuid: 'a', owner: 'host-1' }])).toEqual([])
  expect(eventsFor(faulty, inventory(gpu('b')))).toEqual(['node.gpu_well'])
  expect(eventsFor(healthy, inventory(gpu('b')), [{ uuid: 'a', owner: 'host-1' }])).toEqual([
    'node.gpu_refused',
  ])
})
