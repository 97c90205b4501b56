import { expect, it } from 'vitest'
import type { Experiment } from '../../contract/api/objects.ts'
import { stateLine } from './run-status.ts'

const reason = { code: 'exit_code', message: 'It ended with exit code 1.' }
const task = (index: number, state: string) => ({ role: 'worker', index, state, node: null, reason })
const failed = (...states: string[]) =>
  ({
    id: 'exp-1',
    state: 'Failed',
    reason:
      states.length > 1 ? { ...reason, message: `some of its tasks failed; ${reason.message}` } : reason,
    tasks: states.map((state, index) => task(index, state)),
  }) as unknown as Experiment

it('names those of several tasks that failed', () => {
  expect(stateLine(failed('Failed'))).toBe('exp-1: Failed: It ended with exit code 1.')
  expect(stateLine(failed('Succeeded', 'Failed', 'Failed'))).toBe(
    'exp-1: Failed: worker-1, worker-2 failed. It ended with exit code 1.',
  )
  expect(stateLine(failed(...Array<string>(5).fill('Failed')))).toContain(
    'worker-0, worker-1, worker-2 and 2 more failed.',
  )
})
