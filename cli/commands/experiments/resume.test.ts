import { expect, test } from 'vitest'
import { type Experiment, ProblemError } from '../../../contract/index.ts'
import { lineageText } from './resume.ts'

test('says why a lineage is unknown', async () => {
  const client = { call: () => Promise.reject(new ProblemError('busy', 'Try later.')) }
  expect(await lineageText(client as never, { id: 'exp-1' } as Experiment)).toContain('unknown. Try later.')
})
