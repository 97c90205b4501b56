import { beforeEach, describe, expect, it } from 'vitest'
import type { Actor, ProblemError } from '../../../contract/index.ts'
import { uidOf } from '../../state/users/user-ids.ts'
import { createExperiments } from '../workloads/experiments.ts'
import { createPolicy } from './policy.ts'
import { admin, World } from '../testing/world.ts'

let world: World
beforeEach(async () => {
  world = await World.create(2)
})
const policy = () => createPolicy(world.deps())
const experiments = () => createExperiments(world.deps())
const small = { command: 'true', resources: 'cpu=1, memory=1Gi' }
const nothing = { devices: [], capabilities: [], host_network: [], root: [] }
const refusal = (promise: Promise<unknown>) =>
  promise.then(
    () => 'none',
    ({ code, message }: ProblemError) => `${code}: ${message}`,
  )

describe('container policy', () => {
  it('starts with an empty container policy that only an admin can change', async () => {
    const service = policy()
    expect(await service.get(admin, { consistency: 'strong' })).toEqual({ mounts: [], ...nothing })
    const created = { mounts: [{ path: '/data', read_only: true, for: ['user:admin'] }], ...nothing }
    await service.set(admin, created)
    expect(await service.get(admin, { consistency: 'strong' })).toEqual(created)
    expect(world.log.events.at(-1)).toMatchObject({ code: 'policy.changed', subject: { kind: 'cluster' } })
    const member: Actor = { kind: 'user', name: 'ben', role: 'member' }
    expect(await service.get(member, { consistency: 'strong' })).toEqual(created)
    expect(await refusal(service.set(member, created))).toContain('forbidden')
    const mistyped = { ...nothing, mounts: [{ path: '/data', read_only: true, for: ['*', 'team:visoin'] }] }
    await expect(service.set(admin, mistyped)).rejects.toMatchObject({
      errors: [{ pointer: '/mounts/0/for/1', message: 'team visoin not found' }],
    })
  })

  it('allows updating the container policy while one of its rules names a deleted team', async () => {
    const system = { kind: 'system' } as const
    const service = policy()
    world.log.propose({ type: 'team.put', name: 'guests', change: {} }, system)
    const both = { ...nothing, mounts: [], root: ['team:guests'], host_network: ['team:guests'] }
    await service.set(admin, both)
    world.log.propose({ type: 'team.delete', name: 'guests' }, system)
    await service.set(admin, { ...both, root: [] })
    expect((await service.get(admin, { consistency: 'strong' })).host_network).toEqual(['team:guests'])
  })

  it('rejects a forbidden mount, also in a dry run, and names the missing policy rule', async () => {
    const spec = { name: 'x', ...small, mounts: ['/data'] }
    for (const dryRun of [true, false]) {
      const refused = await refusal(experiments().create(admin, spec, { dryRun }))
      expect(refused).toMatch(/^invalid_spec: .*does not allow admin to mount the host path \/data.*"mounts"/)
    }
    expect(world.log.state.workloads.size).toBe(0)
    await policy().set(admin, { mounts: [{ path: '/data', read_only: true, for: ['*'] }], ...nothing })
    const created = await experiments().create(admin, spec, { dryRun: false })
    expect(created.spec.mounts).toEqual([{ path: '/data', target: '/data', read_only: true }])
  })

  it('gives an unknown user a distinct Unix UID above the range of existing users', () => {
    expect(uidOf(world.log.state, 'admin')).toBe(20_000)
    expect(uidOf(world.log.state, 'somebody')).toBeGreaterThan(1_000_000_000)
    expect(uidOf(world.log.state, 'somebody')).not.toBe(uidOf(world.log.state, 'somebody-else'))
  })
})
