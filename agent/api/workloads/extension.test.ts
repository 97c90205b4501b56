import { afterEach, beforeEach, expect, it } from 'vitest'
import type { UserActor } from '../../../contract/index.ts'
import { submission } from '../../cluster/testing/replica.ts'
import { createExperiments } from './experiments.ts'
import { admin, World } from '../testing/world.ts'

const bob: UserActor = { kind: 'user', name: 'bob', role: 'member', teams: {} }
const day = 86_400
let world: World

/** On a node of eight cores `first` ends in an hour, and bob's `filler` in half of one. */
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

const waits = (more: Parameters<typeof submission>[1]) =>
  world.log.propose(submission('whole', { owner: 'ana', cpu: 8, ...more }), admin)
const extend = async (actor: typeof admin, seconds: number) =>
  (await createExperiments(world.deps()).extend(actor, 'filler', seconds)).spec.timeout_seconds

it('work that went first because it would be gone gets no time that is kept for another', async () => {
  waits({})
  await expect(extend(bob, 3600)).rejects.toMatchObject({
    code: 'conflict',
    message: expect.stringMatching(
      /^Cannot extend filler: a job of ana is waiting .* start by 2026-03-01 09:00/,
    ) as string,
  })
  expect(await extend(bob, 900)).toBe(2700)
})

it('an admin may give it', async () => {
  waits({})
  expect(await extend(admin, 3600)).toBe(5400)
})

it.each([{ owner: 'bob' }, { priority: 'low' as const }, { cpu: 7 }])(
  'what is its owner’s, of a lower class, or does not need its place is not in the way: %o',
  async (more) => {
    waits(more)
    expect(await extend(bob, day)).toBe(1800 + day)
  },
)
