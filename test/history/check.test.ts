import { describe, expect, test } from 'vitest'
import { checkLinearizable } from './check.ts'
import { diagram } from './diagram.ts'
import { claimModel, startOnceModel } from './domain.ts'
import { keyValueModel } from './key-value.ts'
import type { Operation } from './model.ts'
import { recordHistory } from './record.ts'

const model = keyValueModel()
const verdict = (picture: string) => checkLinearizable(diagram(picture), model).verdict

const legal: Record<string, string> = {
  'no operations': '',
  'sequential operations': `
    a: |put 1|  |get 1|  |put 2|  |get 2|`,
  'reads during a write see the old or the new value': `
    a: |get -||put 1          |
    b:          |get -|
    c:                  |get 1|`,
  'two concurrent writes in either order': `
    a: |put 1      |
    b:   |put 2  |
    c:                |get 1|`,
  'a long read that sees neither of two concurrent writes': `
    a: |get -                   |
    b:    |put 1|   |put 2|`,
  'operations that share an instant count as concurrent': `
    a: |put 1|
    b:       |get -|`,
  'a write without an answer that ran late': `
    a: |put 1 ...
    b:          |get -|   |get 1|`,
  'a write without an answer that never ran': `
    a: |put 1 ...
    b:          |get -|   |put 2|  |get 2|`,
  'a write without an answer that ran after another': `
    a: |put 1 ...
    b:          |put 2|  |get 2|  |get 1|`,
  'a read without an answer': `
    a: |get 7 ...
    b:          |put 2|  |get 2|`,
  'one successful and one failed compare-and-set': `
    a: |put 1| |cas 1 2   |
    b:         |cas 1 3 no|  |get 2|`,
  'an unanswered compare-and-set that makes another fail': `
    a: |put 1| |cas 1 2 ...
    b:                 |cas 1 3 no|`,
  'a compare-and-set on a missing key': `
    a: |cas - 1|    |get 1|
    b: |cas - 2 no|`,
  deleting: `
    a: |put 1| |del| |get -| |del no|`,
  'a delete without an answer': `
    a: |put 1| |del ...
    b:              |get 1|  |get -|`,
  'independent keys': `
    a: |x.put 1|  |y.get -|
    b:   |y.put 1 ...
    c:            |x.get 1|   |y.get 1|`,
  'versions that grow': `
    a: |put 1 v4| |put 2 v9|
    b:                      |get 2 v9| |cas v9 3 v12|`,
  'a write whose version only a later read reveals': `
    a: |put 1 v4| |put 2 ...
    b:                  |get 2 v7| |cas v4 3 no|  |cas v7 4 v8|`,
  'an unanswered compare-and-set by version': `
    a: |put 1 v4| |cas v4 2 ...
    b:                       |get 1 v4| |get 2 v6|`,
  'reads of many clients agree on one order of writes': `
    a: |put 1                    |
    b: |put 2                    |
    c:   |get 1|  |get 2|
    d:   |get 1     |  |get 2|`,
}

const illegal: Record<string, string> = {
  'a stale read': `
    a: |put 1|  |put 2|  |get 1|`,
  'a read of a value that was never written': `
    a: |put 1|  |get 7|`,
  'a lost write': `
    a: |put 1|  |get -|`,
  'one client reads a new value, then the old one': `
    a: |put 1          |
    b:   |get 1| |get -|`,
  'one client reads a new value, then another reads the old one': `
    a: |put 1              |
    b:   |get 1|
    c:            |get -|`,
  'two reads that see two writes in different orders': `
    a: |put 1                        |
    b: |put 2                        |
    c:   |get 1|  |get 2|
    d:                     |get 1|`,
  'a read from the future': `
    a: |get 1|  |put 1|`,
  'an unanswered write that is read and then disappears': `
    a: |put 1 ...
    b:          |get 1|   |get -|`,
  'an unanswered write that runs twice': `
    a: |put 1 ...
    b:          |get 1|  |put 2|  |get 1|`,
  'two conflicting compare-and-sets that both succeed': `
    a: |put 1| |cas 1 2|
    b:         |cas 1 3|`,
  'a compare-and-set that fails on a matching value': `
    a: |put 1| |cas 1 2 no|`,
  'a compare-and-set that succeeds on a different value': `
    a: |put 1| |cas 2 3|`,
  'two deletes of one value': `
    a: |put 1| |del|
    b:         |del|`,
  'a deleted value that reappears': `
    a: |put 1| |del|  |get 1|`,
  'a successful delete of a missing key': `
    a: |del|`,
  'a decreasing version': `
    a: |put 1 v4| |put 2 v3|`,
  'two writes with the same version': `
    a: |put 1 v4  |
    b:  |put 2 v4 |`,
  'a read of a value with the version of another': `
    a: |put 1 v4| |put 2 v5| |get 2 v4|`,
  'a compare-and-set that succeeds on an old version': `
    a: |put 1 v4| |put 2 v5| |cas v4 3 v6|`,
  'a compare-and-set that fails on the current version': `
    a: |put 1 v4| |cas v4 3 no|`,
  'one wrong key among good ones': `
    a: |x.put 1|  |y.put 1|  |x.get 1|
    b:                         |y.get -|`,
}

describe('the linearizability checker', () => {
  test.each(Object.entries(legal))('accepts a linearizable history: %s', (_, picture) =>
    expect(verdict(picture)).toBe('ok'),
  )
  test.each(Object.entries(illegal))('rejects a non-linearizable history: %s', (_, picture) =>
    expect(verdict(picture)).toBe('violation'),
  )

  test('reports the key and the shortest history prefix that violates linearizability', () => {
    const history = diagram(`
      a: |x.put 1|  |put 2|  |get 1|  |put 3| |get 3|
      b: |y.put 1|                               |put 4 ...`)
    const { key, counterexample, report } = checkLinearizable(history, model)
    expect(key).toBe('x')
    expect(counterexample?.map(({ input }) => input.kind)).toEqual(['put', 'put', 'get'])
    expect(report?.split('\n').map((line) => line.replace(/\[.*?\] /, ''))).toEqual([
      'key x: no order explains these answers (3 operations until then)',
      '  the longest order that fits has 2 of them and ends with',
      '    a put "1" → ok',
      '    a put "2" → ok',
      '  after which it is "2", and one of these must come next, but none can',
      '    a get → "1"',
    ])
  })

  test('the linearizability checker returns "unknown" at its step or memory limit', () => {
    const writes = Array.from({ length: 12 }, (_, at) => `c${at}: |put ${at}${' '.repeat(20)}|`)
    const history = diagram([...writes, `r: ${' '.repeat(40)}|get 99|`].join('\n'))
    expect(checkLinearizable(history, model).verdict).toBe('violation')
    expect(checkLinearizable(history, model, { steps: 1000 })).toMatchObject({ verdict: 'unknown', key: 'x' })
    expect(checkLinearizable(history, model, { bytes: 64 * 1024 })).toMatchObject({ verdict: 'unknown' })
    const beside = diagram(`a: |y.put 1| |y.get 2|`)
    expect(checkLinearizable([...history, ...beside], model, { steps: 1000 })).toMatchObject({
      verdict: 'violation',
      key: 'y',
    })
  })

  test('the linearizability checker throws on a history with invalid call or return times', () => {
    const [good] = diagram('a: |put 1|')
    const of = (change: object) => () => checkLinearizable([{ ...good, ...change } as never], model)
    expect(of({ return: -1 })).toThrow('operation 0 returns at -1')
    expect(of({ return: Infinity })).toThrow('without an answer returns at Infinity')
    expect(of({ output: undefined })).toThrow('without an answer returns at Infinity')
    expect(of({ call: Number.NaN })).toThrow(RangeError)
  })

  test('the linearizability checker handles 60 writes that got no response', () => {
    const lost = Array.from({ length: 60 }, (_, at) => `l${at}: ${' '.repeat(at % 7)}|put l${at} ...`)
    const versions = (last: number) => `
      a:        |put 1 v5|  |put 2 v9|   |get 2 v9|  |put 3 v40|
      b:                                                          |get 3 v40|  |cas v9 5 no|  |get 3 v${last}|`
    expect(verdict([...lost, versions(40)].join('\n'))).toBe('ok')
    expect(verdict([...lost, versions(41)].join('\n'))).toBe('violation')
    const seen = `
      c: ${' '.repeat(100)}|get l7|  |get l9|  |get l7|`
    expect(verdict([...lost, seen].join('\n'))).toBe('violation')
    expect(verdict([...lost, seen.replace(/l7.$/, 'l9|')].join('\n'))).toBe('ok')
  })

  test('the linearizability checker handles 20,000 operations from ten clients', () => {
    const history: Operation<unknown, unknown>[] = []
    for (let at = 0; at < 20_000; at++)
      history.push({
        client: at % 10,
        input: at % 2 ? { kind: 'put', key: 'x', value: `${at}` } : { kind: 'get', key: 'x' },
        output: at % 2 ? {} : { value: at === 0 ? null : `${at - 1}` },
        call: at * 10,
        return: at * 10 + 15,
      })
    expect(checkLinearizable(history as never, model)).toMatchObject({ verdict: 'ok', operations: 20_000 })
  })
})

test('the linearizability checker detects a GPU that is allocated to two tasks at once', () => {
  const at = (call: number, end: number, kind: 'claim' | 'release', task: string, done?: boolean) => ({
    client: task,
    input: { kind, gpu: 'GPU-1', task },
    output: done === undefined ? undefined : { done },
    call,
    return: done === undefined ? Infinity : end,
  })
  const check = (...history: ReturnType<typeof at>[]) => checkLinearizable(history, claimModel).verdict
  expect(check(at(1, 5, 'claim', 'a', true), at(2, 6, 'claim', 'b', false))).toBe('ok')
  expect(check(at(1, 5, 'claim', 'a', true), at(2, 6, 'claim', 'b', true))).toBe('violation')
  expect(check(at(1, 5, 'claim', 'a', true), at(6, 9, 'release', 'a'), at(10, 12, 'claim', 'b', true))).toBe(
    'ok',
  )
  expect(
    check(at(1, 5, 'claim', 'a', true), at(6, 9, 'release', 'a', true), at(10, 12, 'claim', 'b', false)),
  ).toBe('violation')
})

test('the linearizability checker detects a task attempt that starts twice or out of order', () => {
  const at = (call: number, end: number, attempt: number, started?: boolean) => ({
    client: 'n',
    input: { run: 'r', attempt },
    output: started === undefined ? undefined : { started },
    call,
    return: started === undefined ? Infinity : end,
  })
  const check = (...history: ReturnType<typeof at>[]) => checkLinearizable(history, startOnceModel).verdict
  expect(check(at(1, 5, 1, true), at(2, 6, 1, false), at(7, 9, 2, true))).toBe('ok')
  expect(check(at(1, 5, 1, true), at(2, 6, 1, true))).toBe('violation')
  expect(check(at(1, 5, 1), at(6, 9, 1, false))).toBe('ok')
  expect(check(at(1, 5, 2, true), at(6, 9, 1, true))).toBe('violation')
})

describe('the history recorder', () => {
  test('the history for the linearizability check omits only operations that the cluster rejected', () => {
    const history = recordHistory<string, number>()
    const one = history.call('a', 'one')
    const two = history.call('b', 'two')
    const three = history.call('c', 'three')
    history.call('d', 'four')
    two.refused()
    one.answered(1)
    three.unknown()
    expect(history.operations()).toEqual([
      { client: 'a', input: 'one', output: 1, call: 1, return: 5 },
      { client: 'c', input: 'three', output: undefined, call: 3, return: Infinity },
      { client: 'd', input: 'four', output: undefined, call: 4, return: Infinity },
    ])
    expect(() => one.refused()).toThrow('ended twice')
  })
})
