// A team's compute quota binds its members, also when they name no team.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { World } from '../../agent/api/testing/world.ts'
import { cluster, hour } from '../../agent/cluster/testing/replica.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { usageOf } from '../../agent/state/scheduling/allocations.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { QuotaInput } from '../../contract/cluster/queues.ts'
import { createClient, type ExperimentInput } from '../../contract/index.ts'
import type { z } from 'zod'

let served: Served
let world: World
function as(user: string) {
  const authorization = `Bearer ${world.logIn(user)}`
  return createClient((path, init) =>
    served.fetch(path, { ...init, headers: { ...(init.headers as object), authorization } }),
  )
}
const setQuota = (team: string, body: z.input<typeof QuotaInput>) =>
  as('admin').call('quotas.put', { params: { subject: `team:${team}` }, body })
const submit = (more: Partial<ExperimentInput> = {}) =>
  as('ana').call('experiments.create', { body: { name: 'secret-idea', command: 'true', ...more } })
const get = (experiment: string, user = 'ana') => as(user).call('experiments.get', { params: { experiment } })
const leave = (team: string, by = 'admin') =>
  as(by).call('teams.remove_member', { params: { team, user: 'ana' } })

describe('work without a team', () => {
  beforeEach(async () => {
    served = await serve({ nodes: 1 })
    world = served.world
    world.report('node-1', { gpuIds: ['GPU-0', 'GPU-1'] })
    for (const user of ['ana', 'lead']) world.addUser(user)
    world.addTeam('vision', { ana: 'member', lead: 'admin' })
  })
  afterEach(() => served.close())

  it("is refused as a job, session or endpoint if it exceeds the quota of its owner's team", async () => {
    await setQuota('vision', { limits: { gpu: 0 } })
    const gpu = { environment: { image: 'python:3.12' }, resources: { cpu: 1, memory: '1Gi', gpu: 1 } }
    const refusal = /team vision is limited to 0 GPUs/
    await expect(submit(gpu)).rejects.toThrow(refusal)
    await expect(as('ana').call('sessions.create', { body: gpu })).rejects.toThrow(refusal)
    const endpoint = { params: { endpoint: 'chat' }, body: { ...gpu, command: 'serve {port}' } }
    await expect(as('ana').call('endpoints.put', endpoint)).rejects.toThrow(refusal)
    const edit = { params: { experiment: (await submit()).id }, body: { resources: { gpu: 1 } } }
    await expect(as('ana').call('experiments.edit', edit)).rejects.toThrow(refusal)
  })

  it('counts against the first team by name that has a compute quota, unless it names another', async () => {
    world.addTeam('audio', { ana: 'member' })
    world.addTeam('all', { ana: 'viewer' })
    expect((await submit()).quota_team).toBeUndefined()
    await setQuota('all', { limits: { gpu: 2 } })
    await setQuota('audio', { limits: { storage: 1024 ** 3 } })
    await setQuota('vision', { limits: { gpu: 0 } })
    expect((await submit()).quota_team).toBe('vision')
    expect((await submit({ team: 'audio' })).quota_team).toBe('audio')
    await setQuota('audio', { limits: { gpu: 1 } })
    expect((await submit()).quota_team).toBe('audio')
    await expect(submit({ quota_team: 'vision' } as object)).rejects.toMatchObject({ code: 'invalid_spec' })
  })

  it('cannot be freed from the quota by its owner leaving the team, or becoming its viewer', async () => {
    await setQuota('vision', { limits: { gpu: 0 } })
    await expect(leave('vision', 'ana')).rejects.toThrow('because its quota applies to your work')
    const demotion = { params: { team: 'vision', user: 'lead' }, body: { role: 'viewer' as const } }
    await expect(as('lead').call('teams.set_member', demotion)).rejects.toMatchObject({ code: 'forbidden' })
    await leave('vision', 'lead')
    expect((await submit()).quota_team).toBeUndefined()
  })

  it('shows its team to its owner, and only its usage to the team', async () => {
    const { id, spec } = await submit()
    world.run(id)
    world.now += hour
    const env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: world.logIn('ana') }
    expect((await runCli(['experiment', 'get', id], { env })).stdout).toMatch(/quota:? +team vision/)
    expect(spec.team).toBeUndefined()
    await expect(get(id, 'lead')).rejects.toMatchObject({ code: 'not_found' })
    const usage = async (user: string) => (await as(user).call('usage.get', { query: { by: 'detail' } })).rows
    for (const end of [() => undefined, () => world.finish(`${id}-worker-0`)]) {
      end()
      expect(await usage('ana')).toMatchObject([{ user: 'ana', team: 'vision', workload: 'secret-idea' }])
      expect(await usage('lead')).toMatchObject([{ user: 'ana', team: 'vision', workload: null }])
    }
  })

  it('keeps its team through an edit after its owner has left, and gets the current one by a retry', async () => {
    const { id } = await submit()
    const params = { experiment: id }
    await leave('vision')
    await as('ana').call('experiments.edit', { params, body: { priority: 'low' } })
    expect(await get(id)).toMatchObject({ quota_team: 'vision', stop_requested: false })
    await as('ana').call('experiments.stop', { params })
    world.addTeam('audio', { ana: 'member' })
    await as('ana').call('experiments.retry', { params, body: {} })
    expect((await get(id)).quota_team).toBe('audio')
  })

  it("continues when the team is deleted, and then counts against its owner's other team", async () => {
    await setQuota('vision', { limits: { gpu: 1 } })
    world.addTeam('audio', { ana: 'member' })
    const { id } = await submit()
    world.run(id)
    expect(usageOf(world.log.state, 'team:vision').running).toBe(1)
    await as('admin').call('teams.delete', { params: { team: 'vision' } })
    expect(await get(id)).toMatchObject({ state: 'Running', stop_requested: false, quota_team: 'audio' })
    expect(['vision', 'audio'].map((team) => usageOf(world.log.state, `team:${team}`).running)).toEqual([
      0, 1,
    ])
  })

  it("does not keep its former owner's team after a handover", async () => {
    const { id } = await submit()
    await as('ana').call('experiments.stop', { params: { experiment: id } })
    await as('admin').call('handovers.create', { body: { kind: 'user', ref: 'ana', to: 'user:admin' } })
    expect(await get(id, 'admin')).not.toHaveProperty('quota_team')
  })
})

describe('the rules for work without a team', () => {
  function teamOfTwo(state_level: number) {
    const replica = cluster([2], { state_level })
    replica.do({ type: 'team.put', name: 'vision', change: {} })
    for (const user of ['ana', 'bob']) {
      replica.do({ type: 'user.create', name: user, role: 'member', password_hash: user })
      replica.do({ type: 'team.member', team: 'vision', user, role: 'member' })
      replica.submit(user, { owner: user, gpu: 1 })
    }
    return replica
  }

  it("share the team's limit, fair share and budget between its members", () => {
    const replica = teamOfTwo(4)
    const startBob = () => replica.run('bob', 'node-1', ['GPU-1-1'])
    replica.do({
      type: 'quota.put',
      subject: 'team:vision',
      change: { limits: { gpu: 1, gpu_hours_month: 1 } },
    })
    replica.run('ana', 'node-1', ['GPU-1-0'])
    expect(startBob).toThrow(/team vision is limited to 1 GPU/)
    replica.end('ana', hour)
    expect(replica.state.shares.get('team:vision')?.gpu_seconds).toBe(3600)
    expect(startBob).toThrow(/budget/i)
  })

  it("do not open the team's reservations", () => {
    const replica = teamOfTwo(4)
    const period = { starts_at: replica.at, ends_at: new Date(replica.now + hour).toISOString() }
    const reservation = { name: 'course', holders: ['team:vision'], nodes: ['node-1'], gpus: null, ...period }
    replica.do({ type: 'reservation.create', id: 'r1', over_running: false, ...reservation })
    expect(() => replica.run('ana', 'node-1', ['GPU-1-0'])).toThrow(/reserved/)
  })

  it('write what release 0.4 wrote until all nodes are upgraded', () => {
    const replica = teamOfTwo(3)
    replica.run('ana', 'node-1', ['GPU-1-0'])
    replica.end('ana', hour)
    expect(replica.state.workloads.get('ana')).not.toHaveProperty('quota_team')
    expect([...replica.state.ledger.keys()]).toEqual(['2026-03-10/ana//ana'])
  })
})
