import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Actor, limits } from '../../../contract/index.ts'
import { kinds } from '../../../contract/kinds/index.ts'
import { SessionInput } from '../../../contract/notebooks/session.ts'
import { World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'

const ana: Actor = { kind: 'user', name: 'ana', role: 'member' }
const ben: Actor = { kind: 'user', name: 'ben', role: 'member' }
let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(2)
  for (const name of ['ana', 'ben']) world.addUser(name)
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

const query = { consistency: 'strong' } as const
const lab = { kind: 'task', task: 'ses-lab-lab-0', workload: 'ses-lab', attempt: 1 } as const
const start = (actor: Actor, fields: object = {}) =>
  services.sessions.create(actor, SessionInput.parse({ environment: { image: 'python:3.12' }, ...fields }))
const save = (path: string, content: string, from: Actor = lab) =>
  services.workspace.save(from, path, Readable.from([Buffer.from(content)]))
const read = async (ref: string) => text(await (await services.notebooks.content(ana, ref)).open())
function runLab(): void {
  world.addSession('ana', 'lab')
  world.run('ses-lab')
}

test("refuses an idle timeout above the admin's limit, and lowers the default to it", async () => {
  world.log.propose(
    { type: 'cluster.configure', name: 'session-idle-limit', value: 1800 },
    { kind: 'system' },
  )
  await expect(start(ana, { idle_seconds: 1801 })).rejects.toThrow('limited the idle timeout to 30m')
  const { id } = await start(ana)
  expect(world.log.state.workloads.get(id)?.spec.roles['lab']?.command).toContain('1800')
})

test("serves each user's notebooks and each shared notebook session from a separate web origin", async () => {
  const origins = []
  for (const [actor, name, shared] of [
    [ana, 'a', false],
    [ben, 'a', false],
    [ana, 'b', false],
    [ana, 'a', true],
    [ana, 'b', true],
  ] as const) {
    const { id } = await start(actor, { name, shared })
    origins.push(world.log.state.workloads.get(id)?.session?.origin)
    await services.experiments.stop(actor, id)
  }
  expect(origins).toEqual([0, 1, 0, 2, 3])
})

test('lets another user join a notebook session only if it is shared with write access', async () => {
  const sharing = (level: 'read' | 'write') => ({
    visibility: 'private' as const,
    shares: [{ with: 'user:ben', level }],
  })
  await expect(
    services.sharing.shareExperiment(ana, (await start(ana)).id, sharing('write')),
  ).rejects.toThrow('cannot be shared')
  await services.notebooks.put(ana, 'pair', {})
  await services.notebooks.share(ana, 'pair', sharing('write'))
  const { id } = await start(ana, { name: 'pair', shared: true })
  await expect(services.sessions.open(ben, id)).rejects.toMatchObject({ code: 'not_found' })
  await services.sharing.shareExperiment(ana, id, sharing('read'))
  await expect(services.sessions.open(ben, id)).rejects.toMatchObject({ code: 'forbidden' })
  await services.sharing.shareExperiment(ana, id, sharing('write'))
  expect((await services.sessions.open(ben, id)).page).toBe('lab')
  await services.sessions.open(ana, id, { notebook: 'pair' })
  expect((await services.sessions.open(ben, id, { port: 7860 })).page).toBe('proxy/7860/')
  expect((await services.sessions.open(ben, 'ana/pair')).page).toBe('lab/tree/pair.ipynb')
  await expect(services.sessions.open(ben, id, { notebook: 'other' })).rejects.toMatchObject({
    code: 'forbidden',
  })
})

test("denies a shared notebook session its owner's home volume, secrets and other notebooks", async () => {
  runLab()
  await save('private.ipynb', '{}')
  await services.resources('secret').put(ana, 'key', kinds.secret.input.parse(kinds.secret.examples[0]))
  for (const fields of [{ secrets: ['key'] }, { volumes: ['home:/data'] }])
    await expect(start(ana, { shared: true, ...fields })).rejects.toThrow('A shared session cannot have')
  const { id } = await start(ana, { shared: true })
  expect(await services.workspace.list({ ...lab, workload: id })).toEqual({ items: [] })
})

test('saves notebooks of a shared session under a separate name prefix', async () => {
  world.addSession('ana', 'lab', true)
  world.run('ses-lab')
  await save('train.ipynb', 'planted')
  await services.workspace.move(lab, { from: 'train.ipynb', to: 'notebook.ipynb' })
  expect([...world.log.state.resources.keys()]).toEqual(['notebook:ana/shared.lab.notebook'])
})

test('builds a separate JupyterLab installation for each notebook container image', async () => {
  const sessions = [await start(ana), await start(ana, { name: 'b', environment: { image: 'ben/image:1' } })]
  const labs = sessions.map(
    ({ id }) => world.log.state.workloads.get(id)?.spec.roles['lab']?.kernels?.at(-1)?.build,
  )
  expect(new Set(labs).size).toBe(2)
})

const roleOf = ({ id }: { id: string }) =>
  Object.values(world.log.state.workloads.get(id)?.spec.roles ?? {})[0]

test('starts VS Code with its own kernel', async () => {
  const session = await start(ana, { editor: 'vscode' })
  expect([session.editor, roleOf(session)?.kernels?.at(-1)?.name]).toEqual(['vscode', 'vscode'])
  expect((await services.sessions.open(ana, session.id)).page).toBe('')
})

test('gives sessions the same installed packages only if they have the same image and are private', async () => {
  await services.resources('volume').put(ana, 'packages.d', {})
  const sessions = [
    await start(ana, { name: 'a' }),
    await start(ana, { name: 'b' }),
    await start(ana, { name: 'c', environment: { image: 'lab/other:1' } }),
    await start(ana, { name: 'd', shared: true }),
  ]
  const [first, ...others] = sessions.map((one) => roleOf(one)?.env['SUBMARINE_PACKAGES'])
  expect(others.map((one) => one === first)).toEqual([true, false, false])
  expect(others[2]).toMatch(/^\/opt\/submarine\/packages\//)
})

test("retains a notebook's saved copy when its .ipynb file is moved or deleted", async () => {
  runLab()
  await save('a/Untitled.ipynb', 'one')
  await save('b/Untitled.ipynb', 'other')
  await services.workspace.move(lab, { from: 'a/Untitled.ipynb', to: 'a/My plot.ipynb' })
  await services.workspace.move(lab, { from: 'a', to: 'c' })
  await save('c/My plot.ipynb', 'two')
  await services.workspace.move(lab, { from: 'c', to: null })
  expect(await Promise.all(['My-plot@1', 'My-plot', 'Untitled-2'].map(read))).toEqual(['one', 'two', 'other'])
  expect((await services.workspace.list(lab)).items).toMatchObject([{ path: 'b/Untitled.ipynb' }])
  await expect(save('b/Untitled.ipynb', 'late', { ...lab, attempt: 0 })).rejects.toMatchObject({
    code: 'stale_attempt',
  })
})

test('retains the first and the newest versions of a notebook after many saves', async () => {
  runLab()
  for (let version = 1; version <= 150; version++) await save('a.ipynb', String(version))
  const versions = (await services.notebooks.versions(ana, 'a', query)).items.map(({ version }) => version)
  expect([versions.length, versions[49], versions.at(-1)]).toEqual([limits.notebookVersions, 101, 1])
})

test("denies access to another user's private notebook by name or by content hash", async () => {
  runLab()
  await save('a.ipynb', 'private')
  const { content } = await services.notebooks.get(ana, 'a', query)
  await expect(services.notebooks.put(ben, 'copy', { content })).rejects.toMatchObject({ code: 'not_found' })
  const job = { name: 'x', type: 'notebook', notebook: 'ana/a' }
  await expect(services.experiments.create(ben, job, { dryRun: true })).rejects.toThrow('not found')
})

test('passes the option to call endpoints on to the workload of a session', async () => {
  const { id } = await start(ana, { call_endpoints: true })
  expect(world.log.state.workloads.get(id)?.spec.call_endpoints).toBe(true)
})
