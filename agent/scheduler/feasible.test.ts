import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { parseSpec, ProblemError } from '../../contract/index.ts'
import { admin, GiB, World } from '../api/testing/world.ts'
import { checkFeasible } from './feasible.ts'

let world: World
beforeEach(async () => {
  world = await World.create(3)
  world.report('node-3', { allocatable: { memory: 64 * GiB }, gpuIds: ['GPU-a', 'GPU-b'] })
})
afterEach(() => world.close())

function validate(input: object, owner = 'ana'): ProblemError | undefined {
  const parsed = parseSpec({ name: 'x', command: 'true', ...input })
  if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
  try {
    checkFeasible(world.log.state, parsed.spec, owner, Date.now())
    return undefined
  } catch (error) {
    if (error instanceof ProblemError) return error
    throw error
  }
}

describe('feasibility checks', () => {
  it("accepts a job that fits a node's total capacity, even in a busy cluster", () => {
    world.submit('exp-1', { replicas: 8 })
    world.run('exp-1', 'node-1')
    expect(validate({ resources: 'cpu=8, mem=64gb, gpu=2' })).toBeUndefined()
  })

  it.each([
    ['cpu=9', '9 CPUs requested, 8 CPUs allocatable'],
    ['mem=65gb', '65 GiB of memory requested, 64 GiB of memory allocatable'],
    ['gpu=3', '3 GPUs requested, 2 allocatable'],
    ['cpu=16, mem=1tb, gpu=1, disk=1tb', '16 CPUs requested, 8 CPUs allocatable; 1 TiB of memory requested'],
  ])('rejects %s as unschedulable, and names the best-matching node', (resources, message) => {
    const problem = validate({ resources })
    expect(problem?.code).toBe('never_fits')
    expect(problem?.message).toMatch(
      /Unschedulable: no node can run a task of role worker\. The closest is host-3: /,
    )
    expect(problem?.message).toContain(message)
  })

  it('lists the available GPU models when none matches the request', () => {
    const gpus = ['GPU-a', 'GPU-b'].map((uuid, index) => ({
      uuid,
      index,
      vendor: 'nvidia' as const,
      model: 'A100',
      memory: 40 * GiB,
    }))
    world.report('node-3', { gpuIds: ['GPU-a', 'GPU-b'], gpus })
    expect(validate({ resources: 'gpu=1, gpu.model=H100' })?.hint).toBe('Available GPUs: 2 × A100 (40 GiB).')
    world.report('node-3')
    expect(validate({ resources: 'gpu=1' })?.hint).toMatch(/^No node has allocatable GPUs/)
    expect(validate({ resources: 'cpu=9' })?.hint).toBe(
      'Request no more per task than host-1 has: 8 CPUs and 16 GiB of memory.',
    )
  })

  it('suggests a resource request that fits the best-matching node when a job fits no node', () => {
    world.report('node-1', { allocatable: { cpu: 32, disk: 50 * GiB } })
    const hint = (resources: string) => validate({ resources })?.hint
    expect(hint('cpu=20, mem=60gb')).toBe(
      'Request no more per task than host-3 has: 8 CPUs and 64 GiB of memory.',
    )
    expect(hint('cpu=1, mem=1gb, disk=10tb')).toMatch(/ 64 GiB of memory and \S+ GiB of disk\.$/)
  })

  it('rejects an image built for an architecture that no node has', () => {
    const parsed = parseSpec({ name: 'x', command: 'true', environment: { image: 'jetson' } })
    if ('errors' in parsed) throw new Error('a bad spec')
    const { spec } = parsed
    for (const role of Object.values(spec.roles)) role.image_arch = ['arm64']
    expect(() => checkFeasible(world.log.state, spec, 'ana', Date.now())).toThrow(
      'On host-1, the node is x64, but jetson is built for arm64',
    )
    world.report('node-2', { arch: 'arm64' })
    expect(() => checkFeasible(world.log.state, spec, 'ana', Date.now())).not.toThrow()
  })

  it('rejects a distributed job that exceeds the capacity of the whole cluster', () => {
    expect(validate({ roles: { worker: { replicas: 24 } } })).toBeUndefined()
    const problem = validate({ roles: { worker: { replicas: 20 }, ps: { replicas: 5 } } })
    expect(problem?.message).toBe(
      'Unschedulable: the 25 tasks must start together, but the cluster is too small (25 CPUs requested, 24 CPUs allocatable).',
    )
  })

  it("rejects a job that exceeds its owner's quota, and ignores other users' quotas", () => {
    const quota = (subject: string, cpu: number) =>
      world.log.propose({ type: 'quota.put', subject, change: { limits: { cpu } } }, admin)
    quota('user:ben', 1)
    expect(validate({ resources: 'cpu=4' })).toBeUndefined()
    expect(validate({ resources: 'cpu=4' }, 'ben')).toMatchObject({
      code: 'never_fits',
      message: expect.stringContaining('ben') as string,
    })
    quota('user:*', 2)
    quota('user:ana', 8)
    expect(validate({ resources: 'cpu=4' })).toBeUndefined()
    expect(validate({ resources: 'cpu=4' }, 'eve')?.code).toBe('never_fits')
  })

  it('requires an image when no node has a default image', () => {
    for (const node of ['node-1', 'node-2', 'node-3']) world.report(node, { default_image: null })
    expect(validate({})?.errors).toEqual([
      { pointer: '/environment', message: expect.stringContaining('no image specified') },
    ])
    expect(validate({ roles: { ps: {} } })?.errors?.[0]?.pointer).toBe('/roles/ps/environment')
    expect(validate({ environment: { image: 'python:3.12' } })).toBeUndefined()
    world.report('node-2', { default_image: null, runtimes: ['docker', 'process'] })
    expect(validate({})).toBeUndefined()
  })

  it('rejects a job with an image when no node has Docker', () => {
    for (const node of ['node-1', 'node-2', 'node-3']) world.report(node, { runtimes: ['process'] })
    expect(validate({ environment: { image: 'python:3.12' } })?.message).toMatch(
      /^Unschedulable: no node has a Docker Engine/,
    )
    expect(validate({})).toBeUndefined()
  })

  it('does not reject a job as too large while a new node has yet to report its resources', () => {
    world.join('host-4', '10.0.0.4:7460')
    expect(validate({ resources: 'cpu=4000' })).toBeUndefined()
  })
})
