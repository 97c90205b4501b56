import { expect, it } from 'vitest'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { preferSession } from './resolve.ts'

it.each([
  ['ready', 'ses-1'],
  ['stopped', 'llama'],
  ['missing', 'llama'],
])('if the session llama is %s, connects to %s', async (state, expected) => {
  const call = () =>
    state === 'missing'
      ? Promise.reject(new ProblemError('not_found'))
      : Promise.resolve({ id: 'ses-1', state })
  expect(await preferSession({ call } as unknown as Client, 'llama')).toBe(expected)
})
