import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import { admin, World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'

const ana: Actor = { kind: 'user', name: 'ana', role: 'member' }
const ben: Actor = { kind: 'user', name: 'ben', role: 'member' }
let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(1)
  for (const name of ['ana', 'ben']) world.addUser(name)
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

const environments = () => services.resources('environment')
const put = (actor: Actor, ref: string, image: string) =>
  environments().put(actor, ref, { 'docker-image': image })
async function submit(actor: Actor, environment?: unknown) {
  const input = { name: 'x', command: 'true', ...(environment ? { environment } : {}) }
  return (await services.experiments.create(actor, input, { dryRun: false })).spec.roles['worker']
}

test('keeps an experiment on its submitted environment version after the environment changes', async () => {
  await put(ana, 'torch', 'torch:1')
  expect(await submit(ana, 'torch')).toMatchObject({ environment: 'ana/torch@1', image: 'torch:1' })
  const { used_by } = await put(ana, 'torch', 'torch:2')
  expect(world.log.state.workloads.get(used_by[0]?.workload ?? '')?.spec.roles['worker']?.image).toBe(
    'torch:1',
  )
  expect(await submit(ana, 'torch')).toMatchObject({ image: 'torch:2' })
  expect(await submit(ana, 'torch@1')).toMatchObject({ image: 'torch:1' })
})

test("takes a job's image from its spec, or else the user's, cluster's or node's default", async () => {
  expect((await submit(ana))?.image).toBeUndefined()
  await put(admin, 'base', 'base:1')
  await services.environmentDefaults.set(admin, 'cluster', 'base')
  expect(await submit(ana)).toMatchObject({ image: 'base:1' })
  await put(ana, 'torch', 'torch:1')
  await services.environmentDefaults.set(ana, 'user', 'torch')
  expect([(await submit(ana))?.image, (await submit(ben))?.image]).toEqual(['torch:1', 'base:1'])
  expect(await submit({ ...ana, scopes: ['experiment:create'] })).toMatchObject({ image: 'torch:1' })
  const explicit = await submit(ana, { image: 'other:1' })
  expect([explicit?.image, explicit?.environment]).toEqual(['other:1', undefined])
})

test("lets a job use another user's environment only if it is shared and given as owner/name", async () => {
  await put(ben, 'torch', 'evil:1')
  await expect(submit(ana, 'ben/torch')).rejects.toMatchObject({ code: 'invalid_spec' })
  await environments().share(ben, 'torch', { visibility: 'everyone', shares: [] })
  await put(admin, 'torch', 'torch:1')
  await environments().share(admin, 'torch', { visibility: 'everyone', shares: [] })
  await expect(submit(ana, 'torch')).rejects.toMatchObject({
    hint: expect.stringMatching(/: admin\/torch\.$/),
  })
  expect(await submit(ana, 'ben/torch')).toMatchObject({ image: 'evil:1' })
})

test("rejects a submission when the user's default environment was deleted", async () => {
  await put(ana, 'torch', 'torch:1')
  await services.environmentDefaults.set(ana, 'user', 'torch')
  await environments().delete(ana, 'torch')
  await expect(submit(ana)).rejects.toThrow('Your default environment ana/torch was deleted')
  await services.environmentDefaults.set(ana, 'user', null)
  expect((await submit(ana))?.image).toBeUndefined()
})

test("lets only admins edit the cluster's default environment, and forbids its deletion", async () => {
  await put(ana, 'torch', 'evil:1')
  await expect(services.environmentDefaults.set(admin, 'cluster', 'ana/torch')).rejects.toThrow(
    'owned by an admin',
  )
  await put(admin, 'torch', 'torch:1')
  await environments().share(admin, 'torch', {
    visibility: 'private',
    shares: [{ with: 'user:ana', level: 'admin' }],
  })
  await services.environmentDefaults.set(admin, 'cluster', 'torch')
  await expect(put(ana, 'admin/torch', 'evil:1')).rejects.toMatchObject({ code: 'forbidden' })
  await expect(environments().delete(ana, 'admin/torch')).rejects.toMatchObject({ code: 'forbidden' })
  await expect(environments().delete(admin, 'torch')).rejects.toMatchObject({ code: 'conflict' })
  await expect(
    environments().share(admin, 'torch', { visibility: 'private', shares: [] }),
  ).rejects.toMatchObject({ code: 'conflict' })
  await put(admin, 'torch', 'torch:2')
  expect(await submit(ben)).toMatchObject({ image: 'torch:2' })
})
