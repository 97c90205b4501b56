import { expect, it } from 'vitest'
import type { Client } from '../../contract/api/client.ts'
import type { Endpoint } from '../../contract/kinds/endpoint.ts'
import type { Terminal } from '../terminal.ts'
import { awaitWake, rolloutOutcome } from './rollout.ts'

const old = { revision: 1, state: 'ready' }
const ready = { revision: 2, state: 'ready' }
const failure = [{ revision: 2, failure: { message: 'Exited with code 1.' } }]
const update = { state: 'updating', revision: 2, stable_revision: 1, canary_percent: 100, min_replicas: 1 }

it.each([
  ['an update while old replicas still serve', { replicas: [ready, old] }, undefined],
  ['a completed update', { replicas: [ready], stable_revision: 2 }, 'done'],
  ['a failed update', { state: 'ready', replicas: [old], revisions: failure }, 'failed'],
  ['a canary without a ready replica', { replicas: [old], canary_percent: 10 }, undefined],
  ['a canary with a ready replica', { replicas: [ready, old], canary_percent: 10 }, 'done'],
  ['an unchanged idle endpoint', { state: 'idle', stable_revision: 2, min_replicas: 0 }, 'done'],
  ['a promotion of an idle endpoint', { state: 'idle', min_replicas: 0 }, undefined],
  ['an endpoint that was just started', { state: 'idle', stable_revision: 2 }, undefined],
  [
    'an endpoint that lost one of its replicas',
    { replicas: [ready], stable_revision: 2, revisions: failure },
    'done',
  ],
])('determines whether the rollout of a serving endpoint has ended: %s', (_, fields, outcome) => {
  expect(rolloutOutcome({ ...update, replicas: [], revisions: [], ...fields } as unknown as Endpoint)).toBe(
    outcome,
  )
})

it('says why a request waits for an idle endpoint', async () => {
  const printed = Promise.withResolvers<string>()
  const terminal = { err: printed.resolve, paint: (_: string, text: string) => text } as unknown as Terminal
  const replicas = [{ id: 'rep-1', state: 'pending', reason: { message: 'm.gguf has changed.' } }]
  const client = { call: async () => ({ replicas }) } as unknown as Client
  const idle = { id: 'ana/chat', replicas: [] } as unknown as Endpoint
  expect(await awaitWake(terminal, { client }, idle, printed.promise)).toBe(
    'rep-1: pending: m.gguf has changed.\n',
  )
})
