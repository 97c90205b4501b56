// A partitioned node keeps running an attempt that was replaced. Its writes must not affect the new attempt.
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import { createServices, type Services } from '../../compose/services.ts'
import type { Command } from '../../state/commands.ts'
import { TokenReader } from '../access/actors.ts'
import { admin, World } from '../testing/world.ts'
import { because } from '../../cluster/testing/reasons.ts'

let world: World
let services: Services[]
let task: string
/** The token of the first attempt, which runs on node-2. */
let token: string
beforeEach(async () => {
  world = await World.create()
  services = world.agents.map((agent) => createServices(world.deps(agent)))
  ;[task = ''] = world.submit('exp-1', { loss_policy: { kind: 'replace-now' } })
  ;[token = ''] = world.run('exp-1', 'node-2')
})
afterEach(async () => {
  for (const each of services) await each.close()
  await world.close()
})

function replace(): void {
  const reason = because('node_lost', 'host-2 does not answer')
  world.log.propose({ type: 'task.lost', task, attempt: 1, reason }, { kind: 'system' })
  world.run('exp-1', 'node-3')
  expect(world.log.state.tasks.get(task)).toMatchObject({ attempt: 2, node: 'node-3', state: 'Running' })
}

const points = [{ key: 'loss', value: 666, step: 1 }]

test("rejects the API token of a task's old attempt after the task is restarted", () => {
  const reader = new TokenReader(
    () => world.now,
    () => undefined,
  )
  expect(reader.read(world.log.state, token)).toMatchObject({ kind: 'task', task, attempt: 1 })
  replace()
  expect(reader.read(world.log.state, token)).toBeUndefined()
})

test("rejects metrics from a restarted task's old attempt on every agent, even mid-request", async () => {
  const zombie: Actor = { kind: 'task', task, workload: 'exp-1', attempt: 1 }
  const [first] = services as [Services]
  const authorized = first.runs.writer(zombie)
  await first.runs.get(zombie, 'self')
  replace()
  for (const each of services)
    await expect(each.metrics.log(zombie, 'exp-1', { points })).rejects.toMatchObject({
      code: 'stale_attempt',
    })
  await expect(
    first.runs.append(authorized, 'self', [{ key: 'loss', value: 666, step: 2, time: 1 }]),
  ).rejects.toMatchObject({ code: 'stale_attempt' })
  await first.metrics.log(admin, 'exp-1', { points: [{ key: 'loss', value: 1, step: 1 }] })
  const { series } = await first.metrics.read(admin, 'exp-1', { max_points: 100 })
  expect(series.map((each) => each.points.map(([step, value]) => [step, value]))).toEqual([[[1, 1]]])
})

test("rejects status reports and outputs from a restarted task's old attempt", () => {
  replace()
  const before = world.log.state
  const output = world.keep({ 'model.bin': 'of the first attempt' })
  const of = { task, attempt: 1, node: 'node-2' } as const
  const late: Command[] = [
    { type: 'task.report', ...of, state: 'Running' },
    {
      type: 'task.report',
      ...of,
      state: 'Succeeded',
      exit_code: 0,
      artifacts: output,
      log: output,
      metrics: output,
    },
    { type: 'task.report', ...of, state: 'Failed', reason: because('exit_code', 'it failed') },
    { type: 'task.idle', task, attempt: 1, idle_seconds: 600 },
  ]
  for (const command of late)
    expect(
      () => world.log.propose(command, { kind: 'node', node: 'node-2' }),
      JSON.stringify(command),
    ).toThrow(expect.objectContaining({ code: 'stale_attempt' }))
  expect(world.log.state).toBe(before)
})
