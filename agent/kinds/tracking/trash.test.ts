import { Readable } from 'node:stream'
import type { Usage } from '../../../contract/cluster/nodes.ts'
import { pino } from 'pino'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { ProjectService } from '../project/service.ts'
import { type DeletionKind, DeletionRequest } from '../../../contract/data/deletion.ts'
import type { Actor, UserActor } from '../../../contract/index.ts'
import { pinnedTag, RunSearch } from '../../../contract/tracking/run.ts'
import { mlflowRoutes } from '../../compat/mlflow/index.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { storageOf } from '../../state/storage/storage.ts'
import type { NewRun, TrackingWrite, WorkloadRow } from '../../state/state.ts'
import { publishUsage, purgeRuns, startMaintenance } from '../../tracking/maintenance.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import { admin, World } from '../../api/testing/world.ts'

const ana: UserActor = { kind: 'user', name: 'ana', role: 'member' }
const bob: UserActor = { ...ana, name: 'bob' }
const day = 86_400_000
let world: World
let api: Services
let store: TrackingStore
let experiment_id: number
beforeEach(async () => {
  world = await World.create(1)
  for (const { name } of [ana, bob]) world.addUser(name)
  api = createServices(world.deps())
  store = api.mlflow.deps.tracking
  experiment_id = (await api.resources('project').put(ana, 'vision', {})).number
  await share([{ with: 'user:bob', level: 'admin' }])
})
afterEach(async () => {
  await api.close()
  await world.close()
})

const share = (shares: { with: string; level: 'admin' }[]) =>
  api.resources('project').share(ana, 'vision', { visibility: 'private', shares })
const upload = (actor: Actor, id: string, text: string) =>
  api.runFiles.upload(actor, id, 'dir/model.pt', Readable.from([Buffer.from(text)]))
async function finished(actor: Actor, name: string): Promise<string> {
  const { id } = await api.runs.create(actor, { project: 'ana/vision', name })
  await upload(actor, id, name.repeat(5000))
  await api.runs.edit(actor, id, { status: 'FINISHED' })
  return id
}
const remove = (actor: Actor, kind: DeletionKind, ref: string, more = {}) =>
  api.deletions.create(actor, DeletionRequest.parse({ targets: [{ kind, ref }], ...more }))
const trashOf = async (actor: Actor) =>
  (await api.trash.list(actor, { page_size: 9 })).items.map(({ name }) => name).sort()
const names = async (actor: Actor, query = {}) =>
  (await api.runQueries.search(actor, RunSearch.parse(query))).items.map(({ name }) => name).sort()
const refused = (call: Promise<unknown>, code: string) => expect(call).rejects.toMatchObject({ code })
const used = () => storageOf(world.log.state, 'ana').used
const mlflow = (actor: Actor, path: string, fields: object = { experiment_id }) =>
  new Map(Object.entries(mlflowRoutes))
    .get(`POST mlflow/${path}`)!
    .handle(fields, { ...api.mlflow, actor, body: Readable.from([]) })

describe('a deleted run', () => {
  it('does not expire when the clock jumps forward', async () => {
    await remove(ana, 'run', await finished(ana, 'a'))
    using clock = vi.spyOn(Date, 'now').mockReturnValue(world.now)
    const chores = startMaintenance(world.cluster, store, pino({ level: 'silent' }))
    for (const chore of chores) chore.stop()
    clock.mockReturnValue(world.now + 31 * day)
    for (const chore of chores) await chore.reconcile()
    expect(await trashOf(ana)).toEqual(['a'])
  })

  it('does not expire on a leader that started with its clock ahead of the other nodes', async () => {
    await remove(ana, 'run', await finished(ana, 'a'))
    const later = world.now + 31 * day
    using _clock = vi.spyOn(Date, 'now').mockReturnValue(later)
    const chores = startMaintenance(world.cluster, store, pino({ level: 'silent' }))
    for (const chore of chores) chore.stop()
    async function trashIfOthersSay(time: number) {
      const usage = { at: new Date(time).toISOString() } as Usage
      world.log.liveness.set('node-2', { liveness: 'ready', silent_ms: 0, usage })
      for (const chore of chores) await chore.reconcile()
      return trashOf(ana)
    }
    expect(await trashIfOthersSay(world.now)).toEqual(['a'])
    expect(await trashIfOthersSay(later)).toEqual([])
  })

  it('is hidden from other users with its logged models, until it is restored', async () => {
    const id = await finished(ana, 'a')
    await mlflow(ana, 'logged-models', { experiment_id, source_run_id: id })
    const before = await api.runs.get(bob, id)
    expect(await api.runs.edit(bob, id, { deleted: true })).toMatchObject({ deleted: true })
    for (const ref of [id, before.models[0]!.id])
      await refused(api.runs.load(api.runs.writer(bob), ref), 'not_found')
    expect(await mlflow(bob, 'logged-models/search', { experiment_ids: [experiment_id] })).toEqual({
      models: [],
    })
    expect([await trashOf(bob), await names(bob, { deleted: true })]).toEqual([[], []])
    await refused(api.runs.edit(bob, id, { deleted: false }), 'not_found')
    const [entry] = (await api.trash.list(ana, { page_size: 9 })).items
    expect(entry).toMatchObject({ id, kind: 'run', detail: 'ana/vision', deleted_by: 'bob' })
    expect(Date.parse(entry!.expires_at) - Date.parse(entry!.deleted_at)).toBe(30 * day)
    await api.trash.restore(ana, 'a', {})
    expect(await api.runs.get(bob, id)).toEqual(before)
  })

  it('refuses to delete a running or pinned run, except a running one through MLflow', async () => {
    const { id } = await api.runs.create(ana, { project: 'vision', name: 'a' })
    await expect(remove(ana, 'run', id)).rejects.toThrow('run a is still active')
    await refused(remove(bob, 'run', id, { force: true }), 'conflict')
    for (const verb of ['delete', 'delete', 'restore']) await mlflow(ana, `runs/${verb}`, { run_id: id })
    await api.runs.log(ana, id, { tags: { [pinnedTag]: '1' } })
    await expect(mlflow(ana, 'runs/delete', { run_id: id })).rejects.toThrow('run a is pinned')
    await expect(mlflow(ana, 'experiments/delete')).rejects.toThrow('run a is pinned')
    expect((await remove(ana, 'run', id, { force: true })).trash).toEqual([id])
  })

  it.each(['run', 'project'])('survives if it is pinned after the plan for its %s', async (kind) => {
    const id = await finished(ana, 'a')
    const options = { permanent: true }
    const plan = await (kind === 'run'
      ? api.runs.deletion.plan(api.runs.writer(ana), id, options)
      : api.resources('project').planDeletion(ana, 'vision', options))
    await api.runs.log(ana, id, { tags: { [pinnedTag]: '1' } })
    await expect(plan.apply()).rejects.toThrow('run a is pinned')
  })

  it.each(['run', 'project'] as const)(
    'names the model that came from it in the plan for its %s',
    async (kind) => {
      const id = await finished(ana, 'a')
      const tree = { ...world.keep({ weights: 'w' }), stored: 1, as_of: '2026-03-01T00:00:00.000Z' }
      const source = { kind: 'run', run: id, name: 'a', logged_model: null, path: null } as const
      const content = { tree, digest: 'd', format: 'other', file: null, source } as const
      world.log.propose({ type: 'model.register', id: 'ana/net', content, fields: {} }, ana)
      const targets = [{ kind, ref: kind === 'run' ? id : 'vision' }]
      expect((await api.deletions.create(ana, DeletionRequest.parse({ targets }))).dependants).toMatchObject([
        { name: 'ana/net@1', reason: 'lineage', blocks: false },
      ])
    },
  )

  it('protects the files of a pinned run, and audits deleted files and overrides', async () => {
    const id = await finished(ana, 'a')
    await api.runFiles.delete(ana, id, 'dir')
    await api.runs.log(ana, id, { tags: { [pinnedTag]: '1' } })
    await expect(api.runFiles.delete(ana, id, '')).rejects.toThrow('run a is pinned')
    for (const dry_run of [true, false])
      await remove(ana, 'run', id, { force: true, permanent: true, dry_run })
    expect(world.log.audit.filter(({ object }) => object.id === id)).toMatchObject([
      { action: 'run.delete_files', text: { args: { path: 'dir' } } },
      { action: 'deletion.override', text: { args: { options: ['force', 'permanent'] } } },
      { action: 'run.purge' },
    ])
  })

  it('survives a purge that was planned before its restore', async () => {
    await remove(ana, 'run', await finished(ana, 'a'))
    const plan = await api.trash.planPurge(ana, 'user:ana')
    await api.trash.restore(ana, 'a', {})
    await plan.apply()
    expect(await names(ana)).toEqual(['a'])
  })

  it('survives if it is restored just as it expires', async () => {
    await remove(ana, 'run', await finished(ana, 'a'))
    vi.spyOn(store, 'write').mockImplementationOnce(async (write) => {
      await api.trash.restore(ana, 'a', {})
      return store.write(write)
    })
    await purgeRuns(world.cluster, store, world.now + 31 * day)
    expect(await names(ana)).toEqual(['a'])
  })

  it('does not become a model if it is purged before or after the last check', async () => {
    const id = await finished(ana, 'a')
    const content = await api.runFiles.asVersion(world.blobs.lease(), ana, id)
    const checked = await content.recheckRun?.()
    await remove(ana, 'run', id, { permanent: true })
    for (const one of [content, { ...content, recheckRun: () => Promise.resolve(checked!) }])
      await expect(api.models.add(ana, 'net', () => Promise.resolve(one), {})).rejects.toThrow(
        'have just been',
      )
    world.log.propose({ type: 'tracking.trim', index: Number.MAX_SAFE_INTEGER }, admin)
    const late = { ...content, recheckRun: () => Promise.resolve(checked!) }
    await refused(
      api.models.add(ana, 'net', () => Promise.resolve(late), {}),
      'conflict',
    )
  })

  it('appears once in the pages of the trash', async () => {
    for (const name of 'abc') await remove(ana, 'run', await finished(ana, name))
    await remove(ana, 'project', 'vision')
    const first = await api.trash.list(ana, { page_size: 2 })
    const rest = await api.trash.list(ana, { page_size: 2, page_token: first.next_page_token! })
    expect([...first.items, ...rest.items].map(({ name }) => name).sort()).toEqual([...'abc', 'vision'])
  })

  it("cannot be destroyed by the project's owner", async () => {
    const id = await finished(bob, 'b')
    await share([])
    await refused(remove(ana, 'run', id, { permanent: true }), 'forbidden')
    await remove(ana, 'run', id)
    await refused(remove(ana, 'trash', id), 'forbidden')
    await remove(ana, 'trash', 'user:*')
    expect(await api.runs.edit(bob, id, { deleted: false })).toMatchObject({ project: 'bob/recovered-runs' })
  })
})

it('restores the deleted files of a run, but never over newer ones', async () => {
  const id = await finished(ana, 'a')
  const usage = await store.read('usage')
  await api.runFiles.delete(bob, id, 'dir')
  await refused(api.runFiles.download(ana, id, 'dir/model.pt'), 'not_found')
  await upload(ana, id, 'new')
  await refused(api.trash.restore(ana, 'a/dir', {}), 'already_exists')
  await api.runFiles.delete(ana, id, 'dir/model.pt')
  await api.trash.restore(ana, 'a/dir', {})
  await remove(ana, 'trash', 'user:ana')
  expect(await api.runFiles.download(ana, id, 'dir/model.pt')).toMatchObject({ bytes: 5000 })
  expect(await store.read('usage')).toEqual(usage)
  await store.read('verify')
})

describe('a deleted project', () => {
  it('hides the runs of a deleted project, and restores them under a new project name', async () => {
    await finished(ana, 'a')
    await remove(ana, 'run', await finished(ana, 'x'))
    await remove(ana, 'project', 'vision')
    await purgeRuns(world.cluster, store, world.now + day)
    expect([await names(ana), await trashOf(ana), await trashOf(bob)]).toEqual([[], ['vision', 'x'], []])
    await refused(api.trash.restore(ana, 'x', {}), 'conflict')
    await api.resources('project').put(ana, 'other', { title: 'vision' })
    await refused(api.trash.restore(ana, 'vision', {}), 'already_exists')
    await api.trash.restore(ana, 'vision', { name: 'old' })
    expect(await names(bob, { projects: ['ana/old'] })).toEqual(['a'])
  })

  it('counts against the quota until the trash is emptied', async () => {
    await finished(ana, 'a')
    const { freed } = await remove(ana, 'project', 'vision')
    await publishUsage(world.cluster, store)
    expect(freed.quota).toEqual([{ user: 'ana', bytes: used() }])
    expect((await remove(ana, 'trash', 'user:ana')).freed).toEqual(freed)
    expect([used(), await store.read('blobs', '')]).toEqual([0, []])
  })

  it.each(['in the trash', 'emptied', 'expired', 'permanent'])(
    "leaves a teammate's run restorable: %s",
    async (how) => {
      await finished(ana, 'a')
      const id = await finished(bob, 'b')
      await expect(remove(ana, 'project', 'vision')).rejects.toThrow('in use by user bob')
      await refused(remove(bob, 'project', 'ana/vision', { force: true }), 'conflict')
      const permanent = how === 'permanent'
      expect((await remove(ana, 'project', 'vision', { force: true, permanent })).objects).toMatchObject([
        { kind: 'project' },
        { kind: 'run', owner: 'ana', count: 1, action: permanent ? 'delete' : 'trash' },
        { kind: 'run', owner: 'bob', count: 1, action: 'trash' },
      ])
      if (how === 'emptied') await remove(ana, 'trash', 'user:*')
      if (how === 'expired') await api.trash.expire(world.now + 8 * day)
      await purgeRuns(world.cluster, store, world.now + 29 * day)
      expect([await trashOf(ana), await trashOf(bob)]).toEqual([
        how === 'in the trash' ? ['vision'] : [],
        ['b'],
      ])
      expect(await api.trash.restore(bob, id, {})).toMatchObject({ name: 'bob/recovered-runs/b' })
      expect(await api.runFiles.download(bob, id, 'dir/model.pt')).toMatchObject({ bytes: 5000 })
    },
  )

  it('leaves its runs in the trash if the agent stops during the purge', async () => {
    await finished(ana, 'a')
    world.log.propose({ type: 'trash.purge', ids: (await remove(ana, 'project', 'vision')).trash }, ana)
    await purgeRuns(world.cluster, store, world.now)
    expect(await trashOf(ana)).toEqual(['a'])
    await purgeRuns(world.cluster, store, world.now + 31 * day)
    expect(await store.read('usage')).toEqual([])
  })

  it('fails a pending job that logs to it, only with an override', async () => {
    world.submit('exp-0')
    const spec = { ...(world.log.state.workloads.get('exp-0') as WorkloadRow).spec, project: 'ana/vision' }
    world.log.propose({ type: 'workload.create', kind: 'experiment', id: 'exp-1', spec, owner: 'bob' }, admin)
    await expect(remove(ana, 'project', 'vision')).rejects.toThrow('a private experiment of bob')
    await remove(ana, 'project', 'vision', { force: true })
    expect(world.log.state.workloads.get('exp-1')?.state).toBe('Failed')
  })

  it('takes the writes that a node forwards late', async () => {
    const id = await finished(ana, 'a')
    await remove(ana, 'project', 'vision')
    const run = (await store.read('header', id)) as NewRun
    const writes: TrackingWrite[] = [
      { type: 'log', id, fields: [['param', 'late', '1']], series: [] },
      { type: 'create', run: { ...run, id: 'm-1', kind: 'model', source_run: id }, fields: [] },
      { type: 'project', number: experiment_id, tags: { late: '1' } },
    ]
    const spool = { node: 'node-2', after: 0, through: 1 }
    await world.cluster.propose({ type: 'tracking.append', writes, bytes: 1, spool }, { kind: 'system' })
    await api.trash.restore(ana, 'vision', {})
    expect(await api.runs.get(ana, id)).toMatchObject({ params: { late: '1' }, models: [{ id: 'm-1' }] })
    expect(await api.resources('project').put(ana, 'vision', {})).toMatchObject({ tags: { late: '1' } })
  })
})

describe("MLflow's deletion of an experiment", () => {
  const deleted = (actor: Actor) => mlflow(actor, 'experiments/search', { view_type: 'DELETED_ONLY' })

  it('uses the trash, also from a task', async () => {
    const [task = ''] = world.submit('exp-1', { owner: 'ana' })
    world.run('exp-1')
    const actor = { kind: 'task', task, workload: 'exp-1', attempt: 1 } as const
    await mlflow(ana, 'runs/create', { experiment_id, run_name: 'a' })
    await mlflow(actor, 'experiments/delete')
    expect(await trashOf(ana)).toEqual(['vision'])
    expect(await deleted(actor)).toMatchObject({ experiments: [{ name: 'vision' }] })
    expect(await deleted(bob)).toMatchObject({ experiments: [] })
    await refused(mlflow(bob, 'experiments/restore'), 'not_found')
    await mlflow(actor, 'experiments/restore')
    expect(await names(bob)).toEqual(['a'])
  })

  it('lists an archived project as deleted, and never expires it', async () => {
    await finished(ana, 'a')
    await new ProjectService(world.deps()).put(ana, 'vision', { archived: true })
    await api.trash.expire(world.now + 99 * day)
    await purgeRuns(world.cluster, store, world.now + 99 * day)
    expect(await deleted(ana)).toMatchObject({ experiments: [{ name: 'vision' }] })
    await mlflow(ana, 'experiments/restore')
    expect(await names(ana)).toEqual(['a'])
  })
})
