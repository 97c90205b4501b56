import { describe, expect, test } from 'vitest'
import type { Event, WatchEvent } from '../../contract/api/objects.ts'
import { experiment, node, usage } from '../testing/objects.ts'
import { applied, emptySnapshot, listed } from './snapshot.ts'

const before = listed(emptySnapshot, [node()], [experiment({ resource_version: 5 })])
const change = (type: 'ADDED' | 'MODIFIED' | 'DELETED', more: object): WatchEvent => ({
  kind: 'experiment',
  type,
  object: experiment(more),
})
const event = (id: string): WatchEvent => ({
  kind: 'event',
  type: 'ADDED',
  object: {
    id,
    at: '',
    code: 'task.running',
    subject: { kind: 'task', id: 't' },
    message: '',
    reason: null,
    actor: '',
  } satisfies Event,
})

describe('watch events', () => {
  test('the console ignores a live update that is older than the data it already has', () => {
    const newer = applied(before, [change('MODIFIED', { state: 'Succeeded', resource_version: 7 })])
    expect(newer.experiments.get('exp-1')?.state).toBe('Succeeded')
    const again = applied(newer, [change('MODIFIED', { state: 'Running', resource_version: 6 })])
    expect(again.experiments.get('exp-1')?.state).toBe('Succeeded')
  })

  test('the console removes a deleted experiment without mutating its previous state object', () => {
    expect(applied(before, [change('DELETED', { resource_version: 9 })]).experiments.size).toBe(0)
    expect(before.experiments.size).toBe(1)
  })

  test('lists cluster events newest first without duplicates', () => {
    const { events } = applied(before, [event('1'), event('2'), event('1')])
    expect(events.map(({ id }) => id)).toEqual(['2', '1'])
  })

  test("the console keeps a node's live resource usage when other details of the node change", () => {
    const updated = applied(before, [
      {
        kind: 'usage',
        type: 'MODIFIED',
        object: [{ node: 'node-1', liveness: 'suspect', silent_ms: 5000, usage: usage() }],
      },
      {
        kind: 'node',
        type: 'MODIFIED',
        object: node({ tasks: 2, liveness: 'unknown', silent_ms: null, resource_version: 8 }),
      },
    ])
    expect(updated.nodes.get('node-1')).toMatchObject({
      tasks: 2,
      liveness: 'suspect',
      silent_ms: 5000,
      usage: { cpu_percent: 25 },
    })
  })

  test('reloading the cluster state removes deleted experiments and retains node usage', () => {
    const updated = applied(before, [
      {
        kind: 'usage',
        type: 'MODIFIED',
        object: [{ node: 'node-1', liveness: 'ready', silent_ms: 0, usage: usage() }],
      },
    ])
    const again = listed(updated, [node()], [])
    expect(again.experiments.size).toBe(0)
    expect(again.nodes.get('node-1')?.usage?.cpu_percent).toBe(25)
  })
})
