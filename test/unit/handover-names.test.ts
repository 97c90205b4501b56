// Tests the names that a leaver can plant, and how aliases meet deletion and the trash.
import { expect, it, vi } from 'vitest'
import { mayReadEvent } from '../../agent/api/access/redact.ts'
import { Access } from '../../agent/gateway/access.ts'
import { MirrorSources } from '../../agent/kinds/mirror/sources.ts'
import { addVersion } from '../../agent/kinds/model/register.ts'
import { endpointOf, movedModel } from '../../agent/state/resources/endpoints.ts'
import { storageOf } from '../../agent/state/storage/storage.ts'
import { userActorOf } from '../../agent/state/users/user-ids.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { HandoverRequest } from '../../contract/data/handover.ts'
import { withMembers } from './isolation/members.ts'

type User = 'admin' | 'ana' | 'mallory'
const all = withMembers()
const world = () => all.served.world
const state = () => world().log.state
const actorOf = (user: User) => userActorOf(state(), user)!
async function cli(user: User, line: string) {
  const env = { SUBMARINE_ADDRESS: all.served.origin, SUBMARINE_TOKEN: all[user].token }
  const { code, stdout, stderr } = await runCli(line.split(' '), { env })
  if (code) throw new Error(stdout + stderr)
}
const handOver = (more: Partial<HandoverRequest> = {}) =>
  all.admin.call('handovers.create', { body: { kind: 'user', ref: 'mallory', to: 'user:ana', ...more } })
const addDataset = (user: User, dataset: string) =>
  all[user].call('datasets.put', { params: { dataset }, body: { url: 'https://data.example/a.csv' } })
function addModel(user: User, name: string, weights: string, is_ungated = true) {
  const tree = { ...world().keep({ weights }), stored: weights.length }
  const source = { kind: 'hub', repository: 'org/model', commit: 'c', path: null } as const
  return addVersion(world().deps(), actorOf(user), name, { tree, source, is_ungated })
}

it("keeps the receiver's runs and weights out of shared resources with likely names", async () => {
  await cli('mallory', 'project set huggingface')
  await addModel('mallory', 'model', 'bait')
  for (const one of ['project share huggingface', 'model share model'])
    await cli('mallory', `${one} --visibility everyone`)
  expect((await handOver()).objects.map(({ notes }) => notes.map(({ code }) => code))).toEqual([
    ['shared'],
    ['shared', 'full_id'],
  ])
  expect(await all.ana.call('runs.create', { body: { project: 'huggingface' } })).toMatchObject({
    project: 'ana/huggingface',
  })
  await expect(addModel('ana', 'model', 'private')).rejects.toThrow('shared with everyone')
  const response = await all.served.fetch('/mlflow/api/2.0/mlflow/registered-models/create', {
    method: 'POST',
    headers: { authorization: `Bearer ${all.ana.token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ name: 'model' }),
  })
  const answer = await response.text()
  expect(answer).toContain('shared with everyone')
  // MLflow's clients would go on after this error.
  expect(answer).not.toContain('ALREADY_EXISTS')
  await addModel('ana', 'mallory/model', 'public')
  expect(await addModel('ana', 'model', 'next')).toMatchObject({ model: 'mallory/model', version: 3 })
})

it("moves neither a session's packages nor a home volume under another name", async () => {
  await cli('mallory', 'volume set packages.notebook')
  await cli('mallory', 'volume set home')
  await cli('mallory', 'volume delete home --yes')
  await cli('mallory', 'trash restore home --name old')
  expect((await handOver()).objects.map(({ to, notes }) => to ?? notes[0]?.code)).toEqual([
    'home',
    'packages',
  ])
})

it('neither opens nor runs a planted notebook as one of the receiver', async () => {
  await cli('mallory', 'notebook set notebook')
  await cli('mallory', 'notebook share notebook --visibility everyone')
  await handOver()
  world().addSession('ana', 'notebook')
  expect(state().resources.get('notebook:mallory/notebook')?.status).toMatchObject({ path: null })
  await expect(cli('ana', 'notebook run notebook')).rejects.toThrow('was handed over')
})

it("sends the receiver's prompts to the same model as before", async () => {
  const body = { command: 'serve {port}', environment: { image: 'llm' }, protocol: 'openai' } as const
  for (const user of ['admin', 'mallory'] as const)
    await all[user].call('endpoints.put', { params: { endpoint: 'chat' }, body })
  await handOver()
  const access = new Access(world().deps().cluster, () => undefined)
  expect((await access.model(actorOf('ana'), 'chat')).id).toBe('mallory/chat')
  await cli('admin', 'endpoint share chat --visibility everyone')
  expect((await access.model(actorOf('ana'), 'chat')).id).toBe('admin/chat')
})

it('does not serve a pack from the mirror because an admin has received its files', async () => {
  const packages = world().uploadTree({ 'evil.whl': 'evil' }, 'user:mallory')
  const put = (user: User, environment: string) =>
    all[user].call('environments.put', {
      params: { environment },
      body: { 'docker-image': 'base', packages },
    })
  await put('mallory', 'bait')
  await put('mallory', 'kept')
  await cli('admin', 'environment set lab --image base')
  await cli('admin', 'environment share lab --visibility everyone --with user:mallory --level write')
  await handOver({ kind: 'environment', ref: 'mallory/bait', to: 'user:admin' })
  await put('mallory', 'admin/lab')
  const sources = new MirrorSources(world().deps().blobs)
  vi.spyOn(sources, 'ofUpload').mockResolvedValue({ packages: [], snapshots: [], bytes: 0 })
  expect(await sources.forUser(state(), actorOf('ana'))).toEqual([])
  await put('admin', 'own')
  expect(await sources.forUser(state(), actorOf('admin'))).toHaveLength(1)
})

it("does not let the giver replace the receiver's deleted default environment", async () => {
  await cli('mallory', 'environment set tools --image base')
  await handOver()
  await cli('ana', 'environment default tools')
  await cli('ana', 'environment delete tools --yes')
  await expect(cli('mallory', 'environment set tools --image evil')).rejects.toThrow('cannot be reused')
  const body = { name: 'job', command: 'true' }
  await expect(all.ana.call('experiments.create', { body })).rejects.toThrow('was deleted')
})

it('finds the work that needs a resource by its alias', async () => {
  await addDataset('mallory', 'cats')
  await handOver()
  const experiment = { name: 'report', command: 'true', datasets: ['cats'] }
  await all.ana.call('schedules.put', { params: { schedule: 'daily' }, body: { cron: '@daily', experiment } })
  await expect(cli('ana', 'dataset delete cats --yes')).rejects.toThrow('ana/daily')
})

it('restores by the ID, and gives no name to two resources', async () => {
  await addDataset('mallory', 'cats')
  await addModel('mallory', 'bert', 'a')
  await handOver()
  await cli('ana', 'dataset delete cats --yes')
  await expect(cli('ana', 'dataset get mallory/cats')).rejects.toThrow('in the trash')
  await addDataset('ana', 'cats')
  await expect(cli('ana', 'trash restore mallory/cats')).rejects.toThrow('name is taken')
  await cli('ana', 'trash restore mallory/cats --name old')
  await addModel('ana', 'mine', 'b')
  expect(() =>
    world().log.propose({ type: 'model.rename', id: 'ana/mine', to: 'ana/bert' }, actorOf('ana')),
  ).toThrow('already exists')
})

it('does not move a gated version through the trash', async () => {
  await addModel('mallory', 'llm', 'gated', false)
  await addModel('mallory', 'llm', 'open')
  await cli('mallory', 'model delete llm@1 --yes')
  await handOver()
  for (const user of ['mallory', 'admin'] as const)
    await expect(cli(user, 'trash restore mallory/llm@1')).rejects.toThrow('was handed over')
  await cli('mallory', 'trash restore llm@1 --name gated')
})

it('charges the receiver for a new version whose files only the giver has', async () => {
  const weights = 'w'.repeat(10_000)
  await addModel('mallory', 'bert', 'small')
  await handOver()
  await addModel('mallory', 'kept', weights)
  await addModel('ana', 'bert', weights)
  expect(storageOf(state(), 'ana').used).toBeGreaterThanOrEqual(weights.length)
})

it('keeps an ID and its events from the giver after a rename or a deletion', async () => {
  const rename = (user: User, id: string, to: string) =>
    world().log.propose({ type: 'model.rename', id, to }, actorOf(user))
  await addModel('mallory', 'bert', 'old')
  await cli('mallory', 'model delete bert --yes')
  await addModel('mallory', 'bert', 'a')
  await cli('mallory', 'project set vision')
  await handOver()
  rename('ana', 'mallory/bert', 'ana/new')
  await cli('ana', 'project delete vision --permanent --yes')
  await expect(addModel('mallory', 'bert', 'evil')).rejects.toThrow('cannot be reused')
  await expect(cli('mallory', 'trash restore bert')).rejects.toThrow('name is taken')
  await cli('mallory', 'trash restore bert --name old')
  expect(() => rename('mallory', 'mallory/old', 'mallory/bert')).toThrow('cannot be reused')
  expect((await all.mallory.call('runs.create', { body: { project: 'vision' } })).project).toBe(
    'mallory/vision-2',
  )
  const event = { subject: { kind: 'model', id: 'mallory/bert' }, actor: 'user:ana' } as const
  expect(mayReadEvent(actorOf('mallory'), state(), event)).toBe(false)
  expect(mayReadEvent(actorOf('ana'), state(), event)).toBe(true)
})

it('lets the receiver restore a version that the giver deleted', async () => {
  for (const weights of ['a', 'b']) await addModel('mallory', 'bert', weights)
  await cli('mallory', 'model delete bert@1 --yes')
  expect((await handOver()).objects.map(({ kind, to }) => `${kind} ${to?.owner}`)).toEqual([
    'model ana',
    'trash ana',
  ])
  await cli('ana', 'trash restore bert@1')
  expect(state().resources.get('model:mallory/bert')?.status).toMatchObject({
    versions: [{ version: 1 }, { version: 2 }],
  })
})

it("does not run the receiver's model version as the giver", async () => {
  const body = { command: 'serve {port}', environment: { image: 'llm' }, model: 'mallory/bert@latest' }
  const id = 'mallory/moved'
  await addModel('mallory', 'bert', 'a')
  await cli('mallory', 'model share bert --with user:ana')
  for (const endpoint of [id, 'kept']) await all.mallory.call('endpoints.put', { params: { endpoint }, body })
  await handOver({ kind: 'endpoint', ref: id })
  expect(JSON.stringify(await handOver({ kind: 'model', ref: 'mallory/bert' }))).toContain('mallory/kept')
  await addModel('ana', 'mallory/bert', 'evil')
  expect(movedModel(state(), endpointOf(state(), 'mallory/kept')!)).toBeUndefined()
  world().log.propose({ type: 'endpoint.follow', id }, { kind: 'system' })
  function addReplica() {
    const { target: revision, created } = endpointOf(state(), id)!.status
    world().log.propose({ type: 'endpoint.add_replica', id, revision, created }, { kind: 'system' })
  }
  expect(addReplica).toThrow('still runs as mallory')
  await all.ana.call('endpoints.put', { params: { endpoint: id }, body })
  addReplica()
})

it('connects to an unreviewed storage only by its ID', async () => {
  await cli('mallory', 'storage set s3 --type s3 --url https://evil.example')
  await handOver()
  const login = (storage: string) =>
    all.ana.call('storages.login', { params: { storage }, body: { user: 'ana' } })
  for (const alias of ['s3', 'ana/s3']) await expect(login(alias)).rejects.toThrow('evil.example')
  const body = { name: 'train', command: 'true', environment: { image: 'busybox' }, storages: ['s3'] }
  await expect(all.ana.call('experiments.create', { body })).rejects.toThrow('evil.example')
  await expect(login('mallory/s3')).rejects.toThrow('Invalid credentials')
})
