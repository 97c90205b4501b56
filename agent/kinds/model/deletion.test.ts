import { afterEach, beforeEach, expect, test } from 'vitest'
import { DeletionRequest } from '../../../contract/data/deletion.ts'
import { scheduleKind } from '../../../contract/kinds/schedule.ts'
import { admin } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { modelOf } from '../../state/resources/models.ts'
import { Simulation } from '../endpoint/testing/simulation.ts'

let sim: Simulation
let services: Services
const id = 'admin/net'
const remove = (ref: string, more = {}) =>
  services.deletions.create(
    admin,
    DeletionRequest.parse({
      targets: [{ kind: ref.includes('@') ? 'model_version' : 'model', ref }],
      ...more,
    }),
  )
const restore = (ref: string) => services.trash.restore(admin, ref, {})
const status = (of = id) => modelOf(sim.state, of)?.status

beforeEach(async () => {
  sim = await Simulation.create()
  services = createServices(sim.world.deps())
  for (const digest of ['one', 'two']) {
    const tree = { ...sim.world.keep({ weights: digest }), stored: 3, as_of: '2026-03-01T00:00:00.000Z' }
    const content = { tree, digest, format: 'other', file: null, source: { kind: 'upload' } } as const
    sim.propose({ type: 'model.register', id, content, fields: { aliases: [digest] } }, admin)
  }
})
afterEach(() => services.close())

test('restores a model version with its alias, also after the model was renamed', async () => {
  const before = status()
  await expect(remove('net@1')).rejects.toThrow('alias one')
  await remove('net@1', { force: true })
  expect(status()?.aliases).toEqual({ two: 2 })
  sim.propose({ type: 'model.rename', id, to: 'admin/renamed' }, admin)
  expect(await restore('net@1')).toMatchObject({ id: 'admin/renamed@1' })
  expect(status('admin/renamed')).toEqual(before)
})

test('restores a model version after its model, or as a private model if that is gone', async () => {
  await services.resources('model').share(admin, id, { visibility: 'everyone', shares: [] })
  await remove('net@1', { force: true })
  await remove('net')
  await expect(restore('net@1')).rejects.toThrow('its model is in the trash')
  await restore('net')
  await remove('net', { permanent: true })
  await restore('net@1')
  expect(modelOf(sim.state, id)).toMatchObject({
    sharing: { visibility: 'private' },
    status: { versions: [{ version: 1 }] },
  })
})

test('fails the endpoint of a model that is deleted by force, until the model is restored', async () => {
  await sim.serve('chat', { model: 'net@2' })
  sim.until(() => sim.view('chat').state === 'ready')
  await expect(remove('net')).rejects.toThrow('in use by endpoint admin/chat.')
  await remove('net', { force: true })
  sim.run(30)
  expect(sim.view('chat')).toMatchObject({
    state: 'failed',
    reason: { message: expect.stringContaining('admin/net') },
  })
  await restore('net')
  sim.until(() => sim.view('chat').state === 'ready')
})

test('refuses to delete a model that a schedule names', async () => {
  const experiment = { name: 'score', command: 'true', models: ['net@2:/model'] }
  await services
    .resources('schedule')
    .put(admin, 'nightly', scheduleKind.input.parse({ cron: '@daily', experiment }))
  for (const ref of ['net', 'net@2']) await expect(remove(ref)).rejects.toThrow('schedule admin/nightly')
  expect((await remove('net@1', { dry_run: true })).dependants).toMatchObject([{ kind: 'alias' }])
})

test("renames a model that a reader's schedule names, but not one that the owner's does", async () => {
  sim.world.addUser('bob')
  await services.resources('model').share(admin, id, { visibility: 'everyone', shares: [] })
  const naming = (model: string) =>
    scheduleKind.input.parse({
      cron: '@daily',
      experiment: { name: 'score', command: 'true', models: [`${model}:/model`] },
    })
  const to = 'admin/renamed'
  await services
    .resources('schedule')
    .put({ kind: 'user', name: 'bob', role: 'member' }, 'nightly', naming(id))
  sim.propose({ type: 'model.rename', id, to }, admin)
  await services.resources('schedule').put(admin, 'nightly', naming(to))
  expect(() => sim.propose({ type: 'model.rename', id: to, to: id }, admin)).toThrow('schedule admin/nightly')
})

test('refuses to guess the version to delete', async () => {
  const targets = [{ kind: 'model_version', ref: 'net' }]
  await expect(remove('net', { targets, force: true })).rejects.toThrow('names no version')
})

test('names the endpoints that follow an alias, or need a version to roll back', async () => {
  await sim.serve('chat', { model: 'net@one' })
  sim.until(() => sim.view('chat').state === 'ready')
  const users = async (alias: string) => (await services.models.dependants(admin, 'net', alias)).items
  expect(await users('one')).toMatchObject([{ kind: 'endpoint', name: 'admin/chat' }])
  expect(await users('two')).toEqual([])
  await sim.serve('chat', { model: 'net@2' })
  sim.until(
    () =>
      sim.view('chat').stable_revision === 2 &&
      sim.view('chat').replicas.every((one) => one.revision === 2 || one.state === 'stopped'),
  )
  expect((await remove('net@1', { force: true })).dependants).toContainEqual(
    expect.objectContaining({ name: 'admin/chat', reason: 'rollback', blocks: false }),
  )
  const rollBack = () => sim.service.change(admin, 'chat', { type: 'endpoint.rollback', revision: 1 })
  await expect(rollBack()).rejects.toThrow('needs the model admin/net@1, which was deleted')
  await restore('net@1')
  expect(await rollBack()).toMatchObject({ model: 'admin/net@1' })
})
