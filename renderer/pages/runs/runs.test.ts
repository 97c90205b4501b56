import { describe, expect, test } from 'vitest'
import { parentTag } from '../../../contract/tracking/run.ts'
import { run } from '../../testing/objects.ts'
import { parseFields } from './fields.ts'
import { timeOf } from './subjects.ts'
import { defaultFields, filterOf, keysFor, nested, orderBy, parseSort } from './table-view.ts'

describe('the run table', () => {
  test('the runs table reads column names with commas, dots and spaces from the URL', () => {
    const fields = ['params.a,b', 'min.val.top 1']
    expect(parseFields(fields.join())).toEqual(fields)
    expect(parseFields('none')).toEqual([])
    expect(orderBy(parseSort('-min.val.top 1'))).toEqual(['min.`val.top 1` DESC'])
  })

  test('the run search treats plain words as a name search and leaves filter expressions unchanged', () => {
    expect(filterOf(' mlp lr=0.1')).toBe(
      "attributes.run_name ILIKE '%mlp%' AND attributes.run_name ILIKE '%lr=0.1%'",
    )
    for (const filter of ['', 'params.lr=0.1', "status='FAILED'", "command like '%a%'", 'duration > 5'])
      expect(filterOf(filter)).toBe(filter)
  })

  test('the runs table shows validation metrics first and omits system metrics by default', () => {
    const fields = defaultFields({
      params: ['lr'],
      tags: [],
      metrics: ['system/cpu', 'epoch', 'loss', 'val_loss'],
    })
    expect(keysFor(fields).filter((key) => !key.startsWith('mlflow.'))).toEqual([
      'val_loss',
      'loss',
      'epoch',
      'lr',
    ])
  })

  test('the runs table lists child runs after their parent, even if parent links form a cycle', () => {
    const parents = { child: 'parent', orphan: 'gone', parent: '', a: 'b', b: 'a' }
    const runs = Object.entries(parents).map(([id, parent]) => run({ id, tags: { [parentTag]: parent } }))
    expect(nested(runs).map(({ id }) => id)).toEqual(['orphan', 'parent', 'child', 'a', 'b'])
  })

  test("treats a run's timestamp as unknown if it is too large for a JavaScript Date", () => {
    expect(timeOf(Number.MAX_SAFE_INTEGER)).toBeNull()
  })
})
