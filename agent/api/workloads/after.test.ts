import { afterEach, beforeEach, expect, it } from 'vitest'
import { DeletionRequest } from '../../../contract/data/deletion.ts'
import type { Actor, ProblemError } from '../../../contract/index.ts'
import { reasonView } from '../../../contract/messages/cluster.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { ControllerRunner } from '../../controllers/runner.ts'
import { ClusterIndex } from '../../scheduler/cluster-index.ts'
import { system } from '../../state/commands.ts'
import { childrenOf } from '../../state/workloads/flows.ts'
import { admin, World } from '../testing/world.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const bob = { ...ana, name: 'bob' }
const llama = 'exp-llama'
let world: World
let services: Services
let runner: ControllerRunner

beforeEach(async () => {
  world = await World.create(2)
  for (const { name } of [ana, bob]) world.addUser(name)
  services = createServices(world.deps())
  const controllers = [services.afterController, services.flowController]
  runner = new ControllerRunner({ cluster: world.cluster, controllers, log: { warn: () => undefined } })
  world.submit(llama, { name: 'llama', owner: 'ana' })
})
afterEach(async () => {
  await runner.stop()
  await services.close()
  await world.close()
})

const create = (more: object = {}, actor: Actor = ana, dryRun = false) =>
  services.experiments.create(actor, { name: 'eval', command: 'true', after: 'llama', ...more }, { dryRun })
const submit = async (more?: object, actor?: Actor) => (await create(more, actor)).id
const refusal = (more: object, actor?: Actor) =>
  submit(more, actor).catch((error: ProblemError) => error.errors?.[0]?.message ?? error.message)
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 20_000, interval: 2 })
const row = (id: string) => world.log.state.workloads.get(id)
const reason = (id: string) => reasonView(row(id)?.reason)?.message
const queued = (id: string) => eventually(() => row(id)?.awaits_jobs).toBe(false)
const failed = (id: string) => eventually(() => row(id)?.state).toBe('Failed')
const stop = (id: string) => world.log.propose({ type: 'workload.stop', id }, ana)
const share = (...users: string[]) => {
  const shares = users.map((user) => ({ with: `user:${user}`, level: 'read' as const }))
  world.log.propose({ type: 'workload.share', id: llama, sharing: { visibility: 'private', shares } }, ana)
}

function succeed(id: string, files: Record<string, string> = { 'final/model.pt': 'weights' }): void {
  world.run(id)
  world.finish(`${id}-worker-0`, { artifacts: world.keep(files) })
}

async function firstChild(id: string): Promise<string> {
  await eventually(() => childrenOf(world.log.state, id).length).toBeGreaterThan(0)
  return childrenOf(world.log.state, id)[0]?.id ?? ''
}

it('keeps a job out of the queue until all its dependencies have succeeded, and gives it no age', async () => {
  const other = await submit({ name: 'other', after: [] })
  const id = await submit({ after: ['llama', 'other'], inputs: ['llama/final:/model'] })
  const later = await submit({ after: [] })
  expect(reason(id)).toBe('Waiting for llama (exp-llama) to succeed.')
  succeed(llama)
  await eventually(() => reason(id)).toContain(other)
  expect(ClusterIndex.of(world.log.state).lanes.entry(id)).toBeUndefined()
  expect(() => world.run(id)).toThrow('not pending')
  succeed(other)
  await queued(id)
  expect(row(id)?.spec.inputs).toEqual([{ experiment: llama, path: 'final', target: '/model' }])
  const [lane] = ClusterIndex.of(world.log.state).lanes.of('cpu')
  expect(lane?.members.map(({ workload }) => workload.id)).toEqual([later, id])
})

it('shows the wait in a dry run, unless the dependency has succeeded and is archived', async () => {
  expect((await create({}, ana, true)).plan).toMatchObject({ position: null, reason: { code: 'dependency' } })
  await expect(create({ resources: { cpu: 99 } }, ana, true)).rejects.toMatchObject({ code: 'never_fits' })
  succeed(llama)
  world.log.propose({ type: 'workloads.archive', ids: [llama] }, system)
  expect((await create({}, ana, true)).plan?.position).toBe(1)
  await queued(await submit({ inputs: ['llama/final:/model'] }))
})

it('fails a job whose input is not among the final files of its dependency', async () => {
  const id = await submit({ inputs: ['llama/final:/model'] })
  succeed(llama, { 'last.pt': 'weights' })
  await failed(id)
  expect(reason(id)).toContain('exp-llama has saved no final.')
})

it('gives a second evaluation with the name of the training the files of the training', async () => {
  const evaluation = { name: 'llama', inputs: ['llama/final:/model'] }
  const first = await submit(evaluation)
  const second = await submit(evaluation)
  const again = await submit(await services.flows.document(ana, second, 'strong'))
  expect(row(again)?.spec.after).toEqual([first])
  succeed(llama)
  await queued(first)
  succeed(first, { 'score.txt': '1' })
  await queued(second)
  expect(row(second)?.spec.inputs?.[0]?.experiment).toBe(llama)
})

it('refuses a dependency that is unknown, unreadable or cannot succeed', async () => {
  expect(await refusal({ after: 'exp-none' })).toBe('experiment exp-none not found')
  expect(await refusal({ after: llama }, bob)).toBe('experiment exp-llama not found')
  expect(await refusal({ after: Array(65).fill(llama) })).toContain('at most 64')
  const noFiles = { ...ana, scopes: ['experiment:create', 'experiment:read'] }
  expect(await refusal({ inputs: ['llama:/model'] }, noFiles)).toContain('artifact:read')
  world.addSession('ana', 'lab')
  expect(await refusal({ after: 'ses-lab' })).toContain('is a session')
  expect(await refusal({ steps: [{ name: 'a' }, { name: 'b', after: 'a' }] })).toContain('use "needs"')
  stop(llama)
  expect(await refusal({})).toBe('llama (exp-llama) was stopped')
  // Slurm ignores a failed dependency that it has purged from memory (desihub/desispec#1727).
  world.log.propose({ type: 'workloads.archive', ids: [llama] }, system)
  expect(await refusal({})).toBe('llama (exp-llama) was stopped')
})

it('takes a name for the job, although a newer session has it too', async () => {
  succeed(llama)
  world.addSession('ana', 'llama')
  const id = await submit({ inputs: ['llama/final:/model'] })
  expect(row(id)?.spec).toMatchObject({ after: [llama], inputs: [{ experiment: llama }] })
  const next = await submit({ name: 'llama', timeout: '1h' })
  expect((await services.experiments.extend(ana, 'llama', 60)).id).toBe(next)
})

it('fails a whole chain, with reasons that do not grow', async () => {
  const first = await submit()
  let last = first
  for (let link = 0; link < 20; link++) last = await submit({ after: last })
  stop(llama)
  await failed(last)
  expect(reason(first)).toMatch(/^Its dependency llama \(exp-llama\) was stopped: .*ana/)
  expect(reason(last)?.match(/Its dependency/g)).toHaveLength(1)
})

it('waits again when a job is retried after its failed dependency', async () => {
  const id = await submit({ inputs: ['llama/final:/model'] })
  const retry = (job: string) => services.flows.retry(ana, job, undefined)
  stop(llama)
  await failed(id)
  await expect(retry(id)).rejects.toHaveProperty('hint', expect.stringContaining(`retry ${llama}`))
  await retry(llama)
  expect((await retry(id)).reason?.code).toBe('dependency')
  succeed(llama)
  await queued(id)
})

it("fails a job that loses access to its dependency, and never quotes another user's reason", async () => {
  share('bob')
  const first = await submit({ after: llama }, bob)
  share()
  await failed(first)
  expect(reason(first)).toContain('bob can no longer read it')
  share('bob')
  const second = await submit({ after: llama }, bob)
  stop(llama)
  await failed(second)
  expect(reason(second)).toMatch(/^Its dependency exp-llama was stopped\. To wait again/)
})

it('deletes a dependency of a waiting job only by force', async () => {
  succeed(llama)
  const id = await submit({ after: [llama, await submit({ after: [] })] })
  const remove = (force: boolean) =>
    services.deletions.create(
      ana,
      DeletionRequest.parse({ targets: [{ kind: 'experiment', ref: llama }], force }),
    )
  await expect(remove(false)).rejects.toThrow(id)
  await remove(true)
  expect(row(id)?.reason?.code).toBe('dependency_deleted')
})

it('holds a whole pipeline back, and gives its result to the job that waits for it', async () => {
  const pipeline = await submit({ name: 'llama', inputs: ['llama/final:/model'], steps: [{ name: 'a' }] })
  const id = await submit({ inputs: ['llama/final:/model'] })
  expect(childrenOf(world.log.state, pipeline)).toEqual([])
  expect(row(pipeline)).toMatchObject({ state: 'Queued', started_at: null })
  succeed(llama)
  const step = await firstChild(pipeline)
  expect(row(pipeline)).toMatchObject({ state: 'Running', started_at: expect.any(String) })
  await queued(step)
  succeed(step)
  await queued(id)
  expect([step, id].map((one) => row(one)?.spec.inputs?.[0]?.experiment)).toEqual([llama, step])
})

it('fails a sweep without starting a trial if its dependency fails, and lets a retry name another', async () => {
  const sweep = { name: 'tune', command: 'echo {{lr}}', sweep: { seed: 1, parameters: { lr: [1, 2] } } }
  const id = await submit(sweep)
  stop(llama)
  await failed(id)
  expect(row(id)).toMatchObject({ reason: { code: 'dependency_failed' }, flow: { children: 0 } })
  const other = await submit({ after: [] })
  await services.flows.retry(ana, id, { ...sweep, after: other })
  expect(reason(id)).toBe(`Waiting for eval (${other}) to succeed.`)
  succeed(other)
  await queued(await firstChild(id))
})

it('lets an admin retry a pipeline as it is, also after its dependency was deleted', async () => {
  const scopes = ['experiment:create', 'experiment:read']
  const id = await submit({ steps: [{ name: 'a' }] }, { ...ana, scopes })
  succeed(llama)
  await firstChild(id)
  stop(id)
  await eventually(() => row(id)?.state).toBe('Stopped')
  world.log.propose({ type: 'workload.delete', id: llama }, system)
  const document = await services.flows.document(ana, id, 'strong')
  await create({ after: undefined, ...document }, ana, true)
  await expect(services.flows.retry(admin, id, document)).rejects.toThrow('only ana can change')
  await services.flows.retry(admin, id, undefined)
  expect(row(await firstChild(id))).toMatchObject({ owner: 'ana', state: 'Accepted' })
  expect(row(id)?.flow?.scopes).toEqual(scopes)
})

it('holds all tasks of an array from a template back, and again in a retry', async () => {
  const spec = { parameters: [], experiment: { name: 'eval', command: 'true', array: '0-1' } }
  world.log.propose(
    { type: 'resource.put', kind: 'template', id: 'ana/eval', version: 1, team: null, description: '', spec },
    system,
  )
  const id = await submit({ template: 'eval' })
  stop(llama)
  await failed(id)
  for (const job of [llama, id]) await services.flows.retry(ana, job, undefined)
  expect(() => world.run(id)).toThrow('not pending')
  succeed(llama)
  await queued(id)
  expect(world.run(id)).toHaveLength(2)
})

it('does not take a step that lacks its declared outputs for a success', async () => {
  const step = await firstChild(await submit({ after: [], steps: [{ name: 'a', outputs: ['best.pt'] }] }))
  const id = await submit({ after: step })
  succeed(step)
  await failed(id)
  expect(reason(id)).toContain('best.pt')
})
