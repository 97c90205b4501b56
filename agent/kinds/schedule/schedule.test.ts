import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { type Actor, ProblemError } from '../../../contract/index.ts'
import { scheduleKind } from '../../../contract/kinds/schedule.ts'
import { World } from '../../api/testing/world.ts'
import { createExperiments, type ExperimentService } from '../../api/workloads/experiments.ts'
import { ScheduleService } from './service.ts'
import { scheduleController } from './controller.ts'
import { nextRun } from '../../controllers/cron.ts'
import { TemplateService } from '../template/service.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const admin = { kind: 'user', name: 'admin', role: 'admin' } as const
let world: World
let experiments: ExperimentService
let schedules: ScheduleService
beforeEach(async () => {
  world = await World.create(1)
  world.addUser('ana')
  const deps = world.deps(world.cluster, { now: () => Date.parse('2026-03-01T12:00Z') })
  experiments = createExperiments(deps)
  schedules = new ScheduleService(deps, experiments)
})
afterEach(() => world.close())

const put = (more: object = {}, actor: Actor = ana) =>
  schedules.put(actor, 'ana/x', scheduleKind.input.parse({ ...scheduleKind.examples[0], ...more }))
const get = () => schedules.get(ana, 'x', { consistency: 'strong' })
const tick = async (day: number) =>
  scheduleController(world.cluster, experiments)
    .reconcile(world.cluster.state(), 'ana/x', Date.UTC(2026, 2, day, 3))
    .effect?.()
const states = () => [...world.cluster.state().workloads.values()].map(({ state }) => state).sort()

it.each([
  ['skip', ['Accepted']],
  ['allow', ['Accepted', 'Accepted']],
  ['replace', ['Accepted', 'Stopped']],
])(
  "starts a schedule's missed runs as a single run under the overlap policy %s",
  async (overlap, expected) => {
    await put({ overlap })
    for (const day of [1, 2, 9, 9]) await tick(day)
    expect(states()).toEqual(expected)
    expect(await get()).toMatchObject({ next_run: '2026-03-10T02:00:00.000Z', last_runs: { length: 2 } })
  },
)

it('submits a scheduled run once, even with two leaders or a crash after submission', async () => {
  await put({ overlap: 'allow' })
  await Promise.all([tick(2), tick(2)])
  const create = experiments.create.bind(experiments)
  vi.spyOn(experiments, 'create').mockImplementationOnce(async (...args) => {
    await create(...args)
    throw new ProblemError('outcome_unknown')
  })
  await expect(tick(3)).rejects.toThrow()
  await tick(3)
  expect(states()).toHaveLength(2)
  expect((await get()).last_runs).toMatchObject([{ outcome: 'submitted' }, { outcome: 'submitted' }])
})

it("submits scheduled jobs with the permissions of their owner's token, and records errors", async () => {
  await put({ overlap: 'replace' }, { ...ana, scopes: ['schedule:create', 'experiment:create'] })
  for (const day of [2, 3]) await tick(day)
  expect((await get()).last_runs).toMatchObject([{ outcome: 'failed' }, { outcome: 'submitted' }])
})

it("lets an admin pause a user's schedule, but not change its experiment", async () => {
  await put()
  await expect(put({ experiment: { command: 'env' } }, admin)).rejects.toMatchObject({ code: 'forbidden' })
  await put({ paused: true }, admin)
  await tick(2)
  expect(states()).toEqual([])
})

it.each([
  [{ cron: '61 * * * *' }, '/cron'],
  [{ cron: '0 0 31 2 *' }, '/cron'],
  [{ time_zone: 'Mars' }, '/time_zone'],
  [{ experiment: { name: 'report', command: 'true', priority: 'top' } }, '/experiment/priority'],
])('rejects a schedule with %j', (more, pointer) =>
  expect(put(more)).rejects.toMatchObject({ errors: [{ pointer }] }),
)

it.each([
  ['2026-03-28T12:00Z', '2026-03-29T01:00'],
  ['2026-10-24T12:00Z', '2026-10-25T00:30'],
  ['2026-10-25T00:30Z', '2026-10-26T01:30'],
  ['2026-10-25T01:10Z', '2026-10-26T01:30'],
])('runs a schedule once on days when daylight saving time starts or ends (%s)', (now, next) => {
  expect(nextRun({ cron: '30 2 * * *', time_zone: 'Europe/Berlin' }, Date.parse(now))).toContain(next)
})

const job = { name: 'x', command: '#SBATCH --time=1\ntrue' }
const storeAsBefore = (kind: 'schedule' | 'template', spec: object) =>
  world.cluster.propose(
    { type: 'resource.put', kind, id: 'ana/x', version: 1, team: null, description: '', spec },
    ana,
  )
const submitted = () => world.cluster.state().workloads.first()

it.each([
  ['old', job, undefined],
  ['old', { experiment: job }, undefined],
  ['old', { ...job, command: '#SBATCH --nodes=2\ntrue' }, undefined],
  ['old', { ...job, job_script: true }, 60],
  ['new', job, 60],
])('gives a resumed %s schedule with %j the time limit %s', async (version, experiment, seconds) => {
  if (version === 'old') await storeAsBefore('schedule', { experiment, paused: true })
  await put({ experiment })
  await tick(2)
  expect(submitted()?.spec.timeout_seconds).toBe(seconds)
  expect(!!submitted()?.spec.roles.worker?.job_script?.handles_srun).toBe(!seconds)
  expect(submitted()?.spec.roles.worker?.job_script?.notes[0]?.key).toBe(
    seconds ? 'script.taken' : 'script.disabled',
  )
})

it.each([
  ['old', undefined],
  ['new', 60],
])('gives a scheduled %s template the time limit %s', async (version, seconds) => {
  const template = { parameters: [], experiment: job }
  if (version === 'old') await storeAsBefore('template', template)
  await new TemplateService(world.deps()).put(ana, 'x', template)
  await put({ experiment: { template: 'x' } })
  await tick(2)
  expect(states()).toHaveLength(1)
  expect(submitted()?.spec.timeout_seconds).toBe(seconds)
})

it('ignores #SBATCH lines in an old scheduled pipeline', async () => {
  const experiment = { name: 'x', steps: [{ ...job, command: '#SBATCH --nodes=2\ntrue' }] }
  await storeAsBefore('schedule', { experiment })
  await put({ experiment })
  await tick(2)
  const flow = submitted()?.flow
  expect(flow).toBeDefined()
  expect([flow?.document.job_script, flow?.reads_job_scripts]).toEqual([false, true])
})
