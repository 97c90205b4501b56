import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Actor, TeamRole, UserActor } from '../../../contract/index.ts'
import { createEvents } from '../events.ts'
import { createExperiments } from '../workloads/experiments.ts'
import { createExplanations } from '../workloads/explanations.ts'
import { World } from '../testing/world.ts'
import { createUsage } from '../cluster/usage.ts'
import { explanationFor } from './redact.ts'
import { type WatchItem, Watch } from '../watch.ts'

let world: World
beforeEach(async () => {
  world = await World.create(1)
  for (const name of ['ana', 'mia', 'otto']) world.addUser(name)
  world.addTeam('bio', { ana: 'member', mia: 'admin' })
})
afterEach(() => world.close())

const member = (name: string, teams: Record<string, TeamRole> = {}): UserActor => ({
  kind: 'user',
  name,
  role: 'member',
  teams,
})
const ana = member('ana', { bio: 'member' })
const otto = member('otto')
const strong = { consistency: 'strong' } as const
const spec = {
  name: 'x',
  command: 'true',
  environment: { image: 'busybox' },
  resources: 'cpu=1, memory=64Mi',
}

describe('team experiments', () => {
  const submit = (actor: Actor, team: string) =>
    createExperiments(world.deps()).create(actor, { ...spec, team }, { dryRun: false })

  it('lets only members of a team submit an experiment for it', async () => {
    expect((await submit(ana, 'bio')).spec.team).toBe('bio')
    await expect(submit(otto, 'bio')).rejects.toMatchObject({
      code: 'forbidden',
      message: 'Permission denied: you are not a member of team bio.',
    })
  })

  it('rejects an experiment for an unknown team', async () => {
    await expect(submit(ana, 'bios')).rejects.toMatchObject({
      code: 'invalid_spec',
      errors: [{ pointer: '/team', message: 'team bios not found' }],
    })
  })
})

describe('uploaded code', () => {
  it("lets a user run another user's uploaded code only with run access to the experiment", async () => {
    const { sha256, bytes } = world.blobs.add('print(1)')
    world.log.propose({ type: 'blob.create', sha256, bytes, holders: ['node-1'], by: 'user:ana' }, ana)
    const experiments = createExperiments(world.deps())
    const submit = (actor: Actor, more: object = {}) =>
      experiments.create(actor, { ...spec, code: { upload: sha256 }, ...more }, { dryRun: false })
    const unknown = { code: 'invalid_spec', errors: [{ pointer: '/code/upload' }] }
    await expect(submit(otto)).rejects.toMatchObject(unknown)
    const { id } = await submit(ana)
    await expect(submit(otto)).rejects.toMatchObject(unknown)
    world.log.propose({ type: 'workload.share', id, sharing: { visibility: 'everyone', shares: [] } }, ana)
    await expect(submit(otto)).rejects.toMatchObject(unknown)
    world.log.propose(
      {
        type: 'workload.share',
        id,
        sharing: { visibility: 'private', shares: [{ with: 'user:otto', level: 'run' }] },
      },
      ana,
    )
    expect((await submit(otto)).owner).toBe('otto')
  })
})

describe('explanations of pending jobs', () => {
  it("shows the owner but hides the name of another user's private job", async () => {
    world.submit('secret', { owner: 'ana', replicas: 8 })
    world.run('secret')
    const { id } = await createExperiments(world.deps()).create(otto, spec, { dryRun: false })
    const text = JSON.stringify(await createExplanations(world.deps()).get(otto, id, strong))
    expect(text).toContain('"owner":"ana"')
    expect(text).not.toContain('secret')
    const all = await createExplanations(world.deps()).get(
      { kind: 'user', name: 'admin', role: 'admin' },
      id,
      strong,
    )
    expect(all.nodes[0]?.holders.map(({ workload }) => workload)).toContain('secret')
  })

  it("hides the pending reason of another user's job", async () => {
    world.submit('theirs', { owner: 'ana' })
    const { id } = await createExperiments(world.deps()).create(otto, spec, { dryRun: false })
    const explanation = await createExplanations(world.deps()).get(otto, id, strong)
    const ahead = [{ workload: 'theirs', name: 'theirs', owner: 'ana', why: 'the room is kept for hidden' }]
    const visibleTo = (actor: Actor) =>
      explanationFor(actor, world.cluster.state(), { ...explanation, ahead }).ahead
    expect(visibleTo(ana)).toEqual(ahead)
    expect(visibleTo(otto)).toEqual([
      { workload: '', name: 'a job of ana', owner: 'ana', why: 'has its turn first' },
    ])
  })
})

describe('usage', () => {
  it('shows users only their own compute usage and that of the teams they administer', async () => {
    for (const [id, more] of [
      ['own', { owner: 'ana' }],
      ['team', { owner: 'ana', team: 'bio' }],
    ] as const) {
      world.submit(id, more)
      world.run(id)
    }
    world.now += 3600_000
    const visibleTo = async (actor: Actor) =>
      (await createUsage(world.deps()).report(actor, { by: 'workload' })).rows.map(({ workload }) => workload)
    expect(await visibleTo(ana)).toEqual(['own', 'team'])
    // The other job counts toward the team too, but its name stays private.
    expect(await visibleTo(member('mia', { bio: 'admin' }))).toEqual(['team', null])
    expect(await visibleTo(otto)).toEqual([])
  })
})

describe('events', () => {
  it("finds a user's own events among many hidden events of other users", async () => {
    world.submit('mine', { owner: 'otto' })
    for (let at = 0; at < 20; at++) world.submit(`theirs-${at}`, { owner: 'ana' })
    const page = await createEvents(world.deps()).list(otto, { page_size: 3, ...strong })
    expect(page.items.some(({ subject }) => subject.id.startsWith('theirs'))).toBe(false)
    expect(page.items.some(({ subject }) => subject.id.startsWith('mine'))).toBe(true)
  })
})

describe('watch streams', () => {
  async function watchedChanges(actor: Actor, change: () => void): Promise<string[]> {
    const watch = new Watch(world.deps())
    const end = new AbortController()
    const items: WatchItem[] = []
    const reading = (async () => {
      for await (const item of watch.open(actor, { kinds: 'experiment' }, end.signal)) items.push(item)
    })()
    change()
    await new Promise((resolve) => setImmediate(resolve))
    end.abort()
    await reading
    watch.close()
    return items.flatMap(({ data }) => (data.kind === 'experiment' ? [`${data.type} ${data.object.id}`] : []))
  }
  const share = (visibility: 'private' | 'everyone') =>
    world.log.propose({ type: 'workload.share', id: 'one', sharing: { visibility, shares: [] } }, ana)

  it('tells a watch client when an experiment is shared with its user or becomes private', async () => {
    world.submit('one', { owner: 'ana' })
    expect(await watchedChanges(otto, () => share('everyone'))).toEqual(['ADDED one'])
    expect(await watchedChanges(otto, () => share('private'))).toEqual(['DELETED one'])
    expect(await watchedChanges(ana, () => share('everyone'))).toEqual(['MODIFIED one'])
  })

  it('makes a client restart its watch stream when its user joins a team', async () => {
    const watch = new Watch(world.deps())
    const before = world.cluster.status().applied
    world.addTeam('nlp', { otto: 'member' })
    const open = (actor: Actor) =>
      watch.open(actor, { kinds: 'experiment', after: before }, AbortSignal.abort())
    expect(() => open(otto)).toThrow(expect.objectContaining({ code: 'watch_expired' }))
    expect(() => open(ana)).not.toThrow()
    watch.close()
  })
})
