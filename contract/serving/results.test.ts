import { expect, it } from 'vitest'
import { errorMessageIn, readResult } from './results.ts'

const scores = (...rows: [string, number][]) => ({
  type: 'scores',
  rows: rows.map(([label, score]) => ({ label, score })),
})

// These are shortened responses of Transformers 5's pipelines.
it.each<[string, unknown, unknown]>([
  ['classes', [{ label: 'POSITIVE', score: 0.9 }], scores(['POSITIVE', 0.9])],
  [
    'entities',
    [{ entity_group: 'LOC', score: 0.9, word: 'London', start: 22, end: 28 }],
    scores(['London (LOC)', 0.9]),
  ],
  [
    'candidate labels',
    { sequence: 'a', labels: ['b', 'c'], scores: [0.9, 0.1] },
    scores(['b', 0.9], ['c', 0.1]),
  ],
  ['an answer', { score: 0.9, start: 0, end: 5, answer: 'Paris' }, scores(['Paris', 0.9])],
  ['a filled mask', [{ score: 0.1, token: 16766, token_str: 'b', sequence: 'a b.' }], scores(['a b.', 0.1])],
  ['a translation', [{ generated_text: 'Das Haus' }], { type: 'text', text: 'Das Haus' }],
  ['image features', [[0.5, 1]], { type: 'vector', values: [0.5, 1] }],
  ['no objects', [], scores()],
])('reads the predictions for %s', (_, predictions, result) => {
  expect(readResult({ predictions }, {})).toEqual(result)
})

it('sorts a ranking, and takes its texts from the request', () => {
  const results = [-11, 8].map((relevance_score, index) => ({ index, relevance_score }))
  expect(readResult({ results }, { documents: ['a', 'b'] })).toEqual(scores(['b', 8], ['a', -11]))
})

it('shows no image from another address, and no response of an unknown form', () => {
  const url = 'https://tracker.example/a.png'
  for (const predictions of [{ depth: url }, [{ label: 'a', score: 1, mask: url }], [7], null])
    expect(readResult({ predictions }, {})).toBeUndefined()
})

it('finds the message of an error', () => {
  const bodies = ['{"error":{"message":"a"}}', '{"error_code":"BAD_REQUEST","message":"a"}', 'a']
  expect(bodies.map(errorMessageIn)).toEqual(['a', 'a', 'a'])
})

it("adds the model's exception to MLflow's general error message", () => {
  const cause = 'ValueError: Expected 2D array, got 1D array instead:\narray=[1 2 3 4].'
  const frames = 'Traceback (most recent call last):\n  File "a.py", line 1, in f\n    check(X)\n    ^^^^^\n'
  const stack_trace = `${frames}KeyError: 0\n\nDuring handling:\n\n${frames}${cause}\n`
  expect(errorMessageIn(JSON.stringify({ message: 'Failed.', stack_trace }))).toBe(`Failed. ${cause}`)
  expect(errorMessageIn(JSON.stringify({ message: 'Failed.', stack_trace: null }))).toBe('Failed.')
})
