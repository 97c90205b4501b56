import { expect, test } from 'vitest'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { StartFailure } from '../attempt/runtime.ts'
import { StartChecks } from './start-checks.ts'

const never = new AbortController().signal
const fault = message('health.docker_rules')
const refusal = new StartFailure('start_failed', message('start.container', { cause: 'no' }))
const noSpace = new StartFailure('image_missing', message('verbatim', { text: 'no space left on device' }))

const checksOn = (result: Message | undefined, disk: 'ok' | 'low' = 'ok') =>
  new StartChecks({ check: async () => result, fault: () => result, imageDisk: () => disk })

/** Returns the code with which a start that fails with this error ends, or `repeat`. */
const outcomeOf = (checks: StartChecks, error: Error) =>
  checks
    .run(() => Promise.reject(error), never)
    .catch((thrown: unknown) => (thrown instanceof StartFailure ? thrown.code : 'repeat'))

test('repeats a refused start once on a healthy node, and then fails the job', async () => {
  const checks = checksOn(undefined)
  expect([await outcomeOf(checks, refusal), await outcomeOf(checks, refusal)]).toEqual([
    'repeat',
    'start_failed',
  ])
})

test('leaves an unhealthy node, and starts nothing there afterwards', async () => {
  const checks = checksOn(fault)
  await checks.guardStart(() => Promise.reject(refusal)).catch(() => undefined)
  expect(await outcomeOf(checks, new Error('cannot create the network'))).toBe('node_unhealthy')
  await expect(checks.guardStart(async () => undefined)).rejects.toThrow('has left')
})

test('stays on an unhealthy node if the engine may have started the command', async () => {
  const checks = checksOn(fault)
  await checks.guardStart(() => Promise.reject(new Error('socket hang up'))).catch(() => undefined)
  expect(await outcomeOf(checks, new Error('socket hang up'))).toBe('repeat')
})

test('fails a job whose own image fills the disk, and moves one that found the disk low', async () => {
  expect(await outcomeOf(checksOn(fault, 'ok'), noSpace)).toBe('image_missing')
  expect(await outcomeOf(checksOn(fault, 'low'), noSpace)).toBe('node_unhealthy')
})
