import { Readable } from 'node:stream'
import type Docker from 'dockerode'
import { expect, test } from 'vitest'
import type { EngineFacts } from '../../host/docker-engine.ts'
import { exitOf } from './found.ts'
import { labels } from './spec.ts'

const at = (seconds: number) => new Date(Date.now() + seconds * 1000).toISOString()
const finished = at(-2)
interface Scenario {
  /** Docker's events for the container: the action and, for a kill, the signal. */
  readonly events: readonly (readonly [string, number?])[]
  /** The start time of Docker, or undefined if it has no bridge network. */
  readonly since?: string
  readonly live?: boolean
  readonly away?: boolean
}

/** Returns why a container exited with code 0, using a fake Docker engine. */
async function end({ events, since, live = false, away = false }: Scenario) {
  const info = {
    Id: 'c1',
    Image: 'sha256:1',
    Config: { Labels: { [labels.task]: 'e-worker-0', [labels.attempt]: '1' } },
    State: { Status: 'exited', ExitCode: 0, OOMKilled: false, StartedAt: at(-3600), FinishedAt: finished },
  }
  const lines = events.map(([Action, signal]) =>
    JSON.stringify({ Action, Actor: { Attributes: signal ? { signal: String(signal) } : {} } }),
  )
  const none = Object.assign(new Error('no such network'), { statusCode: 404 })
  const docker = {
    getContainer: () => ({ inspect: () => Promise.resolve(info) }),
    getEvents: () => Promise.resolve(Readable.from([Buffer.from(lines.map((line) => `${line}\n`).join(''))])),
    getNetwork: () => ({
      inspect: () => (since ? Promise.resolve({ Created: since }) : Promise.reject(none)),
    }),
  } as unknown as Docker
  const facts = { LiveRestoreEnabled: live } as EngineFacts
  const engine = { client: () => Promise.resolve(docker), facts: () => Promise.resolve(facts) }
  const exit = await exitOf(engine, 'c1', away)
  expect(exit).toMatchObject({ exitCode: 0, finishedAt: finished })
  return exit?.failure?.code ?? 'by itself'
}

const before = at(-7200)
const after = at(-1)
const scenarios: [string, Scenario, string][] = [
  ['that received no signal', { events: [['die']], since: before }, 'by itself'],
  ['that was stopped with SIGTERM', { events: [['kill', 15], ['die']], since: before }, 'engine_stopped'],
  ['that received only a checkpoint signal', { events: [['kill', 10], ['die']], since: before }, 'by itself'],
  ['that was stopped, and has no die event yet', { events: [['kill', 15]], since: before }, 'engine_stopped'],
  ['that ended while Docker was down', { events: [], since: after }, 'engine_stopped'],
  ['whose Docker events have expired', { events: [], since: before }, 'by itself'],
  [
    'that ended while Docker with live restore was down',
    { events: [], since: after, live: true },
    'by itself',
  ],
  ['that ended while Docker without a bridge was unreachable', { events: [], away: true }, 'engine_stopped'],
  ['with no events, on Docker without a bridge', { events: [] }, 'by itself'],
]
test.each(scenarios)('classifies the exit of a container %s', async (_, scenario, expected) => {
  expect(await end(scenario)).toBe(expected)
})
