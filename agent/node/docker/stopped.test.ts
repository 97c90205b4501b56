import { Readable } from 'node:stream'
import type Docker from 'dockerode'
import { expect, test } from 'vitest'
import type { EngineFacts } from './engine.ts'
import { exitOf } from './found.ts'
import { labels } from './spec.ts'

const at = (seconds: number) => new Date(Date.now() + seconds * 1000).toISOString()
const finished = at(-2)
interface Story {
  /** What the engine remembers of the container: an action, and the signal of a kill. */
  readonly events: readonly (readonly [string, number?])[]
  /** When the engine was started; undefined: it has no bridge. */
  readonly since?: string
  readonly live?: boolean
  readonly away?: boolean
}

/** How a container ended with exit code 0, by an engine's double. */
async function end({ events, since, live = false, away = false }: Story) {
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

const [before, after] = [at(-7200), at(-1)]
const stories: [string, Story, string][] = [
  ['that nobody stopped', { events: [['die']], since: before }, 'by itself'],
  ['that was stopped with SIGTERM', { events: [['kill', 15], ['die']], since: before }, 'engine_stopped'],
  ['that was asked for a checkpoint only', { events: [['kill', 10], ['die']], since: before }, 'by itself'],
  ['while its engine was down', { events: [], since: after }, 'engine_stopped'],
  ['so long ago that the engine forgot it', { events: [], since: before }, 'by itself'],
  [
    'while its engine, which leaves tasks running, was down',
    { events: [], since: after, live: true },
    'by itself',
  ],
  ['while its engine, which has no bridge, did not answer', { events: [], away: true }, 'engine_stopped'],
  ['of which an engine without a bridge tells nothing', { events: [] }, 'by itself'],
]
test.each(stories)('the end of a container %s', async (_, story, how) => {
  expect(await end(story)).toBe(how)
})
