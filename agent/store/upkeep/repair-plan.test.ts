import { Map as ImmutableMap } from 'immutable'
import { describe, expect, test } from 'vitest'
import { liveItems } from '../../state/storage/replicated-content.ts'
import type { NodeRow, State, TaskRow } from '../../state/state.ts'
import { emptyState } from '../../state/core/transaction.ts'
import { isUselessStream, manifestsOf } from './repair-plan.ts'

const storedOn = (...holders: string[]) => ({ files: 1, bytes: 1, sha256: 'd1', holders })

/** A state of these nodes and one task. */
function stateOf(nodes: string[], task: Partial<TaskRow> = {}): State {
  const row = { id: 't', state: 'Succeeded', attempt: 2, log: null, metrics: null, artifacts: null, ...task }
  return {
    ...emptyState,
    nodes: ImmutableMap(nodes.map((node) => [node, {} as NodeRow])),
    tasks: ImmutableMap([['t', row as TaskRow]]),
  }
}

describe('garbage collection of streams', () => {
  const now = 10 * 3600_000
  const stream = { task: 't', attempt: 2, kind: 'log', touched: now - 3600_000 } as const
  test.each<[string, Partial<TaskRow>, object, boolean]>([
    ['deletes the log of a deleted task', {}, { task: 'deleted' }, true],
    [
      'retains a recently written log of a deleted task',
      {},
      { task: 'deleted', touched: now - 30_000 + 1 },
      false,
    ],
    ['retains the log of a running task', { state: 'Running' }, {}, false],
    ['retains an unsealed log', {}, {}, false],
    ['retains a log on one of its replica nodes', { log: storedOn('a', 'b') }, {}, false],
    ['deletes a log that has two replicas on other nodes', { log: storedOn('b', 'c') }, {}, true],
    ['retains a log when one of its replica nodes was removed', { log: storedOn('b', 'gone') }, {}, false],
    [
      'retains metrics when only the log is replicated',
      { log: storedOn('b', 'c') },
      { kind: 'metrics' },
      false,
    ],
    ['retains the log of an earlier attempt', { log: storedOn('b', 'c') }, { attempt: 1 }, false],
    [
      'retains a replicated log while its attempt runs',
      { state: 'Running', log: storedOn('b', 'c') },
      {},
      false,
    ],
  ])('cleanup of logs and metrics %s', (_, task, other, expected) => {
    const state = stateOf(['a', 'b', 'c'], task)
    expect(isUselessStream(state, 'a', { ...stream, ...other }, now)).toBe(expected)
  })
})

test('lists which nodes store the file list of each task output', () => {
  expect([...manifestsOf(liveItems(stateOf(['a'], { artifacts: storedOn('a', 'b') })))]).toEqual([
    ['d1', ['a', 'b']],
  ])
})
