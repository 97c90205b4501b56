import { afterEach, beforeEach, expect, it } from 'vitest'
import type { UserActor } from '../../../contract/index.ts'
import { submission } from '../../cluster/testing/replica.ts'
import { createExperiments } from './experiments.ts'
import { admin, World } from '../testing/world.ts'

const bob: UserActor = { kind: 'user', name: 'bob', role: 'member', teams: {} }
const day = 86_400
let world: World

/** On a node with 8 CPUs, `first` ends in an hour, and bob's `filler` ends in 30 minutes. */
beforeEach(async () => {
  world = await World.create(1)
  world.log.liveness.set('node-1', { liveness: 'ready', silent_ms: 0, usage: null })
  for (const [id, owner, cpu, timeout_seconds] of [
    ['first', 'eve', 2, 3600],
    ['filler', 'bob', 1, 1800],
  ] as const) {
    world.log.propose(submission(id, { owner, cpu, timeout_seconds }), admin)
    world.log.propose(
      {
        type: 'workload.place',
        id,
        placements: [{ task: `${id}-worker-0`, attempt: 1, node: 'node-1', runtime: 'docker', gpus: [] }],
      },
      admin,
    )
  }
})
afterEach(() => world.close())

const submitPending = (more: Parameters<typeof submission>[1]) =>
  world.log.propose(submission('whole', { owner: 'ana', cpu: 8, ...more }), admin)
const extend = async (actor: typeof admin, seconds: number) =>
  (await createExperiments(world.deps()).extend(actor, 'filler', seconds)).spec.timeout_seconds

it('refuses to extend a backfilled job if that would delay a pending job', async () => {
  submitPending({})
  await expect(extend(bob, 3600)).rejects.toMatchObject({
    code: 'conflict',
    message: expect.stringMatching(
      /^Cannot extend filler: a job of ana is waiting .* start by 2026-03-01 09:00/,
    ) as string,
  })
  expect(await extend(bob, 900)).toBe(2700)
})

it('lets an admin extend a backfilled job even if that delays a pending job', async () => {
  submitPending({})
  expect(await extend(admin, 3600)).toBe(5400)
})

it.each([{ owner: 'bob' }, { priority: 'low' as const }, { cpu: 7 }])(
  "extends a running job's time limit although a job with %o is pending",
  async (more) => {
    submitPending(more)
    expect(await extend(bob, day)).toBe(1800 + day)
  },
)
