import { expect, test } from 'vitest'
import { type Experiment, ProblemError } from '../../../contract/index.ts'
import { lineageText } from './resume.ts'

test.for([
  ['busy', 'Lineage: unknown. Try later.'],
  ['not_found', ''],
] as const)('shows a lineage that fails with %s as %j', async ([code, text]) => {
  const client = { call: () => Promise.reject(new ProblemError(code, 'Try later.')) }
  expect((await lineageText(client as never, { id: 'exp-1' } as Experiment)).trim()).toBe(text)
})
