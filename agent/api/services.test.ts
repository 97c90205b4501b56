import { afterEach, describe, expect, it } from 'vitest'
import { type Actor, Cluster, type LoadPoint, Node, ProblemError } from '../../contract/index.ts'
import { createServices, type Services } from '../compose/services.ts'
import { fingerprint } from '../pki/crypto/ca.ts'
import { parseJoinToken } from '../pki/join-token.ts'
import { sha256Of } from '../pki/crypto/seal.ts'
import { admin, GiB, World } from './testing/world.ts'
import { eventView } from './views.ts'

let world: World
let services: Services
async function start(nodes: number) {
  world = await World.create(nodes)
  services = createServices(world.deps())
}
afterEach(async () => {
  await services.close()
  await world.close()
})
const strong = { consistency: 'strong' } as const
const page = { ...strong, page_size: 100 }
const setLiveness = (node: string, liveness: 'ready' | 'unreachable', disk_low = false) =>
  world.log.liveness.set(node, {
    liveness,
    silent_ms: 0,
    usage: {
      at: '2026-03-01T08:00:00.000Z',
      cpu_percent: 1,
      memory_used: 1,
      memory_total: 2,
      disk_free: 1,
      disk_total: 2,
      load1: 0,
      gpus: [],
      disk_low,
    },
  })

describe('cluster status', () => {
  it('warns that a single-node cluster tolerates no node failure', async () => {
    await start(1)
    const { warnings, may_fail, voters } = await services.cluster.get(admin, strong)
    expect([may_fail, voters]).toEqual([0, 1])
    expect(warnings).toEqual([
      expect.stringMatching(/^host-1 is the only node\. The cluster tolerates no node failure/),
    ])
  })

  it('warns that a two-node cluster has only one Raft voter', async () => {
    await start(2)
    const { warnings } = await services.cluster.get(admin, strong)
    expect(warnings).toHaveLength(1)
    expect(warnings[0]).toMatch(
      /^host-1 is the only voter\. Before you reboot it, run `submarine node promote host-2`/,
    )
  })

  it('warns about an unreachable voter, low disk space and a missing leader', async () => {
    await start(3)
    for (const node of ['node-1', 'node-2', 'node-3']) setLiveness(node, 'ready')
    const healthy = Cluster.parse(await services.cluster.get(admin, strong))
    expect([healthy.warnings, healthy.may_fail]).toEqual([[], 1])
    expect(
      healthy.members.map(({ name, role, leader, reachable }) => [name, role, leader, reachable]),
    ).toEqual([
      ['host-1', 'voter', true, true],
      ['host-2', 'voter', false, true],
      ['host-3', 'voter', false, true],
    ])
    setLiveness('node-3', 'unreachable')
    setLiveness('node-2', 'ready', true)
    const { warnings } = await services.cluster.get(admin, strong)
    expect(warnings).toEqual([
      expect.stringMatching(/^host-3 is unreachable\. If another voter fails/),
      expect.stringMatching(/^host-2 is low on disk space/),
    ])
    world.log.setLeader(null)
    const stale = await services.cluster.get(admin, { consistency: 'local' })
    expect(stale.warnings[0]).toMatch(
      /^The cluster has no leader\. No changes are possible until 2 of the 3 voters/,
    )
    expect(stale.leader).toBeNull()
  })

  it('creates a join token with node addresses, the CA fingerprint and an expiry time', async () => {
    await start(2)
    const { token, expires_at } = await services.cluster.createJoinToken(admin)
    const { addresses, ca_sha256, secret } = parseJoinToken(token)
    expect(addresses.toSorted()).toEqual(['10.0.0.1:7460', '10.0.0.2:7460'])
    expect(ca_sha256).toBe(fingerprint(services.cluster.ca()))
    expect(services.cluster.version()).toMatchObject({ ca_sha256, node: { name: 'host-1' }, demo: false })
    expect(world.log.state.joinTokens.get(sha256Of(secret))).toMatchObject({ expires_at })
  })
})

describe('nodes', () => {
  it("shows the subnets of the admins' computers only to admins", async () => {
    await start(1)
    world.report('node-1', { admin_subnets: ['172.18.5.0/24'] })
    const seenBy = async (actor: Actor) => (await services.nodes.get(actor, 'node-1', strong)).inventory
    expect(await seenBy(admin)).toHaveProperty('admin_subnets')
    expect(await seenBy({ kind: 'user', name: 'eve', role: 'member' })).not.toHaveProperty('admin_subnets')
  })

  it("fetches a node's resource usage history from the agent on that node", async () => {
    await start(2)
    const points: LoadPoint[] = [[1_772_352_000, 40, 25, null]]
    const second = createServices(
      world.deps(world.agents[1], { load: async ({ every = 60 }) => ({ every_seconds: every, points }) }),
    )
    expect((await services.nodes.load(admin, 'host-1', { span: '1h' })).points).toEqual([])
    expect((await services.nodes.load(admin, 'host-2', { span: '1h' })).points).toEqual(points)
    expect((await services.nodes.load(admin, 'host-2', { span: '1y', every: 300 })).every_seconds).toBe(300)
    await second.close()
  })

  it('fetches the agent log of a node from that node, for admins only', async () => {
    await start(2)
    const line = { time: '2026-03-01T08:00:00.000Z', level: 'warn', message: 'no route', about: '' } as const
    const queries: unknown[] = []
    const agentLog = (query: unknown) => (queries.push(query), { lines: [line], next: 'a:1' })
    const second = createServices(world.deps(world.agents[1], { agentLog }))
    const query = { after: 'a:0', level: 'info', tail: 5 } as const
    expect(await services.nodes.log(admin, 'host-2', query)).toEqual({ lines: [line], next: 'a:1' })
    expect(queries).toEqual([query])
    const member = { kind: 'user', name: 'ana', role: 'member' } as const
    expect((await services.nodes.log(admin, 'host-1', query)).lines).toEqual([])
    await expect(services.nodes.log(member, 'host-2', query)).rejects.toThrow(ProblemError)
    await second.close()
  })

  it('lists nodes with their task counts and allocated resources', async () => {
    await start(2)
    world.report('node-2', { gpuIds: ['GPU-a'] })
    world.submit('exp-1', { replicas: 3 })
    world.run('exp-1', 'node-2')
    setLiveness('node-2', 'ready')
    const { items } = await services.nodes.list(admin, page)
    for (const item of items) Node.parse(item)
    expect(
      items.map((node) => [node.name, node.tasks, node.allocated.cpu, node.allocated.memory, node.liveness]),
    ).toEqual([
      ['host-1', 0, 0, 0, 'unknown'],
      ['host-2', 3, 3, 3 * GiB, 'ready'],
    ])
    await expect(services.nodes.get(admin, 'host-9', strong)).rejects.toMatchObject({
      code: 'not_found',
      hint: 'Run `submarine node list` to see all nodes.',
    })
  })

  it('shows a node as unreachable once Raft records that, even if older heartbeat data disagrees', async () => {
    await start(2)
    setLiveness('node-2', 'ready')
    const actor = { kind: 'system' } as const
    world.log.propose({ type: 'node.liveness', node: 'node-2', unreachable: true, silent_ms: 8000 }, actor)
    const node = await services.nodes.get(admin, 'node-2', strong)
    expect(node.unreachable_since).not.toBeNull()
    expect(node.liveness).toBe('unreachable')
  })
})

describe('dry runs', () => {
  it('fails a dry-run job submission when the cluster has no Raft leader', async () => {
    await start(1)
    const dryRun = (input: object) => services.experiments.create(admin, input, { dryRun: true })
    const spec = { name: 'train', command: 'true' }
    expect(await dryRun(spec)).toMatchObject({ id: 'dry-run' })
    world.log.setLeader(null)
    await expect(dryRun(spec)).rejects.toMatchObject({ code: 'no_leader' })
    await expect(dryRun({ name: 'train' })).rejects.toMatchObject({ code: 'invalid_spec' })
  })
})

describe('events', () => {
  it('paginates experiment events oldest first, and cluster events newest first', async () => {
    await start(1)
    world.submit('exp-1')
    world.submit('exp-2')
    world.run('exp-1')
    const codes: string[] = []
    let token: string | null | undefined
    do {
      const query = { ...strong, page_size: 2, ...(token ? { page_token: token } : {}) }
      const part = await services.events.ofExperiment(admin, 'exp-1', query)
      codes.push(...part.items.map((event) => event.code))
      token = part.next_page_token
    } while (token)
    expect(codes).toEqual(
      world.log.events.filter((event) => event.subject.id.startsWith('exp-1')).map((event) => event.code),
    )
    const { items } = await services.events.list(admin, { ...strong, page_size: 3 })
    expect(items).toEqual(world.log.events.slice(-3).reverse().map(eventView))
    const found = await services.events.list(admin, { ...page, search: 'EXP-1 running' })
    expect(found.items.map(({ code }) => code)).toEqual(['experiment.running', 'task.running'])
    const foreign = services.events.list(admin, { ...strong, page_size: 3, page_token: 'e30' })
    await expect(foreign).rejects.toMatchObject({ errors: [{ pointer: '/query/page_token' }] })
  })
})

describe('artifacts', () => {
  const files = (from: number, count: number) =>
    Object.fromEntries(
      Array.from({ length: count }, (_, at) => [`f/${String(from + at).padStart(4, '0')}`, `${at}`]),
    )

  it('paginates the artifacts of several tasks consistently at any page size', async () => {
    await start(2)
    const tasks = world.submit('exp-1', { replicas: 3 })
    world.run('exp-1')
    for (const [at, task] of tasks.entries())
      world.finish(task, at === 1 ? {} : { artifacts: world.keep(files(at * 100, 37)) })
    const whole = await services.artifacts.list(admin, 'exp-1', page)
    expect(whole.items).toHaveLength(74)
    expect(whole.items[0]).toMatchObject({ task: tasks[0], path: 'f/0000', attempt: 1, copies: 2 })
    for (const page_size of [1, 7, 37, 74]) {
      const paths: string[] = []
      let token: string | null | undefined
      do {
        const part = await services.artifacts.list(admin, 'exp-1', {
          page_size,
          ...(token ? { page_token: token } : {}),
        })
        expect(part.items.length).toBeGreaterThan(0)
        paths.push(...part.items.map((item) => item.path))
        token = part.next_page_token
      } while (token)
      expect(paths).toEqual(whole.items.map((item) => item.path))
    }
    const one = await services.artifacts.list(admin, 'exp-1', { ...page, task: 'worker-2' })
    expect(one.items.map((item) => item.task)).toEqual(Array.from({ length: 37 }, () => tasks[2]))
  })

  it('lists no artifacts for a pending task, and rejects a stale page token', async () => {
    await start(1)
    const [task = ''] = world.submit('exp-1')
    expect((await services.artifacts.list(admin, 'exp-1', page)).items).toEqual([])
    world.run('exp-1')
    world.finish(task, { artifacts: world.keep(files(0, 5)) })
    const { next_page_token } = await services.artifacts.list(admin, 'exp-1', { page_size: 2 })
    const cursor = JSON.parse(Buffer.from(next_page_token ?? '', 'base64url').toString()) as object
    const other = Buffer.from(JSON.stringify({ ...cursor, manifest: 'a'.repeat(64) })).toString('base64url')
    const stale = services.artifacts.list(admin, 'exp-1', { page_size: 2, page_token: other })
    await expect(stale).rejects.toMatchObject({ code: 'invalid_request' })
  })
})

describe('experiment visibility', () => {
  const task = (workload: string): Actor => ({
    kind: 'task',
    task: `${workload}-worker-0`,
    workload,
    attempt: 1,
  })
  it("hides all experiments except its own from a task's API token", async () => {
    await start(1)
    world.submit('exp-1', { name: 'secret' })
    world.submit('exp-2', { name: 'own' })
    const own = task('exp-2')
    const { items } = await services.experiments.list(own, page)
    expect(items.map((item) => item.id)).toEqual(['exp-2'])
    const none = await services.experiments.get(own, 'exp-none', strong).catch((error: unknown) => error)
    for (const ref of ['exp-1', 'secret'])
      await expect(services.experiments.get(own, ref, strong)).rejects.toMatchObject({
        code: 'not_found',
        message: (none as Error).message.replace('exp-none', ref),
      })
    await expect(services.experiments.stop(own, 'exp-1')).rejects.toMatchObject({ code: 'not_found' })
    await expect(services.experiments.stop(own, 'exp-2')).rejects.toMatchObject({ code: 'forbidden' })
    await expect(services.experiments.delete(own, 'exp-2')).rejects.toMatchObject({ code: 'forbidden' })
    await expect(services.experiments.create(own, {}, { dryRun: true })).rejects.toMatchObject({
      code: 'forbidden',
    })
  })

  it('rejects anonymous requests for experiments and nodes', async () => {
    await start(1)
    const anonymous: Actor = { kind: 'anonymous' }
    await expect(services.experiments.list(anonymous, page)).rejects.toMatchObject({
      code: 'unauthenticated',
    })
    await expect(services.experiments.get(anonymous, 'x', strong)).rejects.toMatchObject({
      code: 'unauthenticated',
    })
    await expect(services.nodes.list(anonymous, page)).rejects.toMatchObject({ code: 'unauthenticated' })
  })
})

describe('experiment editing', () => {
  it("lets an admin edit an experiment, but rejects edits made with a task's API token", async () => {
    await start(2)
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    const own: Actor = { kind: 'task', task, workload: 'exp-1', attempt: 1 }
    const patch = { description: 'good', tags: { seed: '7' } }
    await expect(services.experiments.edit(own, 'exp-1', patch)).rejects.toMatchObject({ code: 'forbidden' })
    const { resource_version } = await services.experiments.get(admin, 'exp-1', strong)
    const edited = await services.experiments.edit(admin, 'exp-1', patch, resource_version)
    expect(edited).toMatchObject({ ...patch, state: 'Running' })
    expect(await services.experiments.get(admin, 'exp-1', strong)).toEqual(edited)
    await expect(services.experiments.edit(admin, 'exp-1', {}, resource_version)).rejects.toMatchObject({
      code: 'precondition_failed',
    })
    await expect(services.experiments.edit(admin, 'exp-9', patch)).rejects.toMatchObject({
      code: 'not_found',
    })
  })
})

describe('stopping and deleting', () => {
  it('stops only running experiments, and deletes only finished ones', async () => {
    await start(1)
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    await expect(services.experiments.delete(admin, 'exp-1')).rejects.toMatchObject({ code: 'conflict' })
    expect(await services.experiments.stop(admin, 'exp-1')).toMatchObject({
      state: 'Running',
      stop_requested: true,
    })
    world.finish(task)
    expect(await services.experiments.stop(admin, 'exp-1')).toMatchObject({ stop_requested: true })
    const [other = ''] = world.submit('exp-2')
    world.run('exp-2')
    world.finish(other)
    await expect(services.experiments.stop(admin, 'exp-2')).rejects.toMatchObject({ code: 'conflict' })
    const { resource_version } = await services.experiments.get(admin, 'exp-1', strong)
    await expect(services.experiments.delete(admin, 'exp-1', resource_version - 1)).rejects.toMatchObject({
      code: 'precondition_failed',
    })
    await services.experiments.delete(admin, 'exp-1', resource_version)
    await expect(services.experiments.get(admin, 'exp-1', strong)).rejects.toMatchObject({
      code: 'not_found',
    })
  })
})
