import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { admin, World } from '../testing/world.ts'
import type { WatchItem } from '../watch.ts'

let world: World
let services: Services
const ana: Actor = { kind: 'user', name: 'ana', role: 'member' }
const eve: Actor = { kind: 'user', name: 'eve', role: 'member' }
const strong = { consistency: 'strong' } as const

beforeEach(async () => {
  world = await World.create(1)
  services = createServices(world.deps())
  for (const name of ['ana', 'eve']) world.addUser(name)
  for (const id of ['e1', 'e2', 'e3', 'e4', 'e5']) {
    const owner = id === 'e4' ? 'eve' : 'ana'
    const [task = ''] = world.submit(id, {
      owner,
      name: `train-${id}`,
      sharing: { visibility: 'private', shares: [] },
    })
    world.run(id)
    world.finish(task)
  }
  world.log.propose({ type: 'workloads.archive', ids: ['e1', 'e3', 'e4'] }, { kind: 'system' })
})
afterEach(async () => {
  await services.close()
  await world.close()
})

async function listed(actor: Actor, page_size: number, filter = {}): Promise<string[][]> {
  const pages: string[][] = []
  for (let page_token: string | undefined; ;) {
    const page = await services.experiments.list(actor, { ...strong, ...filter, page_size, page_token })
    pages.push(page.items.map(({ id }) => id))
    page_token = page.next_page_token ?? undefined
    if (!page_token) return pages
  }
}

describe('archived experiments', () => {
  it('lists archived experiments in their original order', async () => {
    expect(await listed(admin, 2)).toEqual([['e5', 'e4'], ['e3', 'e2'], ['e1']])
    expect(await listed(ana, 3)).toEqual([['e5', 'e3', 'e2'], ['e1']])
    expect(await listed(admin, 10, { name: 'train-e1' })).toEqual([['e1']])
    expect(await listed(admin, 10, { state: 'Running' })).toEqual([[]])
    expect(await listed(admin, 10, { search: 'TRAIN e3' })).toEqual([['e3']])
  })

  it('reads an archived experiment by ID or name without restoring it, and checks access', async () => {
    const { id, tasks } = await services.experiments.get(ana, 'train-e3', strong)
    expect([id, tasks.map((task) => task.state)]).toEqual(['e3', ['Succeeded']])
    expect(world.log.state.workloads.has('e3')).toBe(false)
    await expect(services.experiments.get(eve, 'e3', strong)).rejects.toMatchObject({ code: 'not_found' })
  })

  it('brings an experiment back from the archive when a user edits or deletes it', async () => {
    const { resource_version } = await services.experiments.get(ana, 'e3', strong)
    await services.experiments.edit(ana, 'e3', { description: 'the good one' }, resource_version)
    expect(world.log.state.workloads.get('e3')?.description).toBe('the good one')
    await services.experiments.delete(ana, 'e1')
    expect(await listed(admin, 10)).toEqual([['e5', 'e4', 'e3', 'e2']])
  })

  it('shows the events of an archived experiment only to users with read access', async () => {
    const page = { ...strong, page_size: 100 }
    const { items } = await services.events.ofExperiment(ana, 'e3', page)
    expect(items.map(({ code }) => code)).toContain('experiment.succeeded')
    const seen = async (actor: Actor) =>
      (await services.events.list(actor, page)).items.map(({ subject }) => subject.id)
    expect(await seen(ana)).toEqual(expect.arrayContaining(['e1', 'e1-worker-0']))
    expect(await seen(eve)).not.toContain('e1')
    expect(await services.account.mayI(ana, 'experiment:read', { kind: 'experiment', id: 'e1' })).toEqual({
      allowed: true,
    })
  })

  it('sends no DELETED watch event when an experiment is archived', async () => {
    const { signal } = new AbortController()
    const watch = services.watch.open(admin, { kinds: 'experiment' }, signal)[Symbol.asyncIterator]()
    await watch.next()
    world.log.propose({ type: 'workloads.archive', ids: ['e5'] }, { kind: 'system' })
    await services.experiments.edit(ana, 'e3', { tags: { x: 'y' } })
    const { value } = (await watch.next()) as IteratorResult<WatchItem, undefined>
    expect(value?.data).toMatchObject({
      kind: 'experiment',
      type: 'MODIFIED',
      object: { id: 'e3', tags: { x: 'y' } },
    })
  })
})
