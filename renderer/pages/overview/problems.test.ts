import { expect, test } from 'vitest'
import type { Node } from '../../../contract/cluster/nodes.ts'
import type { Cluster } from '../../../contract/api/objects.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import { diskWarnings, stallWarning } from '../../ui/cluster-warnings.ts'
import { node, usage } from '../../testing/objects.ts'
import {
  cpuLevel,
  gpuProcesses,
  gpuViews,
  memoryLevel,
  nodeNotices,
  reservationNotices,
} from '../nodes/nodes.ts'
import { clusterProblems } from './problems.ts'
import { freeGpus, reservedForOthers, totals } from './totals.ts'

test('lists cluster problems by severity, each with a link', () => {
  const found = clusterProblems(
    [node({ liveness: 'suspect' }), node({ id: 'node-2', name: 'gpu-02', usage: usage({ disk_low: true }) })],
    undefined,
  )
  expect(found.map(({ text, at }) => [text, at])).toEqual([
    ['gpu-02 is low on disk space', '/nodes/gpu-02'],
    ['gpu-01 is not responding', '/nodes/gpu-01'],
  ])
  expect(clusterProblems([node()], undefined)).toEqual([])
})

test('a warning links to a page that shows the problem', () => {
  const job = { name: 'v1.5', owner: 'ana', task: '', gpus: 2, hours: 1 }
  const texts = [
    message('warning.backup', { error: 'No space' }),
    message('warning.stalled', { ...job, id: 'exp-1' }),
    message('warning.stalled', { ...job, id: 'exp-2' }),
    message('warning.disk_filling', { name: 'gpu-01', path: '/data', days: 3, bytes: 1 }),
  ]
  const info = { warnings: texts.map((text) => render(text)), warning_texts: texts } as unknown as Cluster
  expect(clusterProblems([node()], info).map(({ at }) => at)).toEqual([
    '/backups',
    '/experiments/exp-1',
    '/experiments/exp-2',
    '/nodes/gpu-01',
  ])
  expect(stallWarning(info, 'exp-1')).toMatch(/^ana's job v1.5 holds 2 GPUs.* for 1 hour\.$/)
  expect(stallWarning(info, 'exp-3')).toBeUndefined()
  expect(diskWarnings(info, 'gpu-01')).toEqual([expect.stringContaining('/data')])
  expect(diskWarnings(info, 'gpu-02')).toEqual([])
})

test('demo mode shows "tasks run without isolation" as a note instead of a warning', () => {
  const text = 'gpu-01 may run tasks as plain processes, without isolation from the host and from each other.'
  const info = {
    warnings: [text],
    warning_texts: [{ key: 'warning.no_isolation', args: { nodes: ['gpu-01'] } }],
    leader: 'node-1',
    voters: 1,
    may_fail: 0,
    members: [],
  } as unknown as Cluster
  expect(clusterProblems([node()], info, { isAdmin: true })).toMatchObject([
    { tone: 'warn', text, at: '/nodes' },
  ])
  expect(clusterProblems([node()], info, { demo: true })).toMatchObject([{ tone: 'info', text }])
})

test.each([
  { voters: 5, may_fail: 1, warningCount: 0 },
  { voters: 3, may_fail: 0, warningCount: 1 },
])(
  'shows $warningCount quorum warnings when one of $voters voters is unreachable',
  ({ warningCount, ...group }) => {
    const members = [{ role: 'voter', reachable: false }]
    const info = { ...group, warnings: [], leader: 'node-1', members } as unknown as Cluster
    expect(clusterProblems([node()], info, { isAdmin: true })).toHaveLength(warningCount)
  },
)

test('only admins see warnings that the Raft quorum is at risk', () => {
  const warning = { warnings: ['If another voter fails'], warning_texts: [{ key: 'members.no_spare' }] }
  const info = { ...warning, leader: 'node-1', voters: 3, may_fail: 0 } as unknown as Cluster
  const nodes = [node({ liveness: 'unreachable' })]
  expect(clusterProblems(nodes, info, { isAdmin: true })).toHaveLength(3)
  expect(clusterProblems(nodes, info)).toMatchObject([{ text: 'gpu-01 is unreachable' }])
})

test("the cluster overview lists a node's fault once, with a link to the node", () => {
  const text = 'The GPUs of this host cannot be read.'
  const faulty = node({ faults: [text], usage: usage({ warnings: [text] }) })
  expect(nodeNotices(faulty, String)).toEqual([{ text, bad: true }])
  const about = { key: 'about', args: { name: 'gpu-01', text } }
  const info = {
    warnings: [`gpu-01: ${text}`, `gpu-01: ${text}`],
    warning_texts: [about, about],
    leader: null,
  } as unknown as Cluster
  expect(clusterProblems([faulty], info, { isAdmin: true })).toMatchObject([
    { verb: 'View', at: '/nodes/gpu-01' },
  ])
})

test("the cluster's resource totals include only reachable nodes", () => {
  expect(totals([node(), node({ id: 'b', liveness: 'unreachable' })])[0]).toMatchObject({
    reserved: '2',
    of: '8',
    value: 0.25,
  })
  expect(totals([])[0]).toMatchObject({ reserved: '–', of: '–', value: null })
})

test('the console hides the stale usage of an unreachable node', () => {
  expect(memoryLevel(node({ usage: usage() })).value).toBe(0.25)
  expect(memoryLevel(node({ usage: usage(), liveness: 'unreachable' })).value).toBeNull()
})

test("a node's usage bar shows used and allocated resources relative to the whole host", () => {
  const { memory_total } = usage()
  const allocatedNode = node({
    usage: usage(),
    allocated: { cpu: 2, memory: memory_total / 64, gpu: 0, disk: 0 },
  })
  expect(memoryLevel(allocatedNode).reserved).toBe(1 / 64)
  expect(memoryLevel(allocatedNode).title).toMatch(/of 4(\.0)? GiB allocated/)
  expect(cpuLevel(allocatedNode).scarce).toBe(false)
})

test('the console shows each GPU as allocated, used outside the cluster, free or excluded', () => {
  const gpu = (index: number) => ({
    uuid: `G${index}`,
    index,
    vendor: 'nvidia' as const,
    model: 'A',
    memory: 100,
  })
  const figures = (index: number, busy: number) => ({
    uuid: `G${index}`,
    utilization_percent: busy,
    memory_used: 1,
    temperature_c: null,
    power_w: null,
  })
  const inventory = {
    hostname: 'h',
    os: '',
    kernel: '',
    arch: 'x64' as const,
    cpu: { model: '', cores: 1 },
    memory: 1,
    disk: { path: '/', total: 1, free: 1 },
    gpus: [gpu(0), gpu(1), gpu(2)],
    docker: null,
    runtimes: [],
    default_image: null,
    agent_version: '',
    node_version: '',
  }
  const views = gpuViews(
    node({
      inventory,
      gpus_held: [{ uuid: 'G0', task: 't' }],
      usage: usage({ gpus: [figures(0, 90), figures(1, 40), figures(2, 0)] }),
    }),
  )
  expect(views.map(({ state }) => state)).toEqual(['held', 'foreign', 'free'])
  const [, , refused] = gpuViews(node({ inventory, gpus_pooled: ['G0', 'G1'] }))
  expect(refused).toMatchObject({ state: 'faulty', fault: 'not in this node’s GPU pool' })
})

test('the console does not show a GPU that is split into MIG slices as free', () => {
  const gpu = (uuid: string, more: object) => ({
    uuid,
    index: 0,
    vendor: 'nvidia' as const,
    model: 'A100',
    memory: 100,
    ...more,
  })
  const slice = { mig: { parent: 'G', profile: '1g.5gb' } }
  const process = {
    pid: 7,
    user: 'eva',
    name: 'python',
    memory: 1,
    kind: 'compute' as const,
    task: 't',
    blocking: false,
  }
  const figures = (uuid: string) => ({
    uuid,
    utilization_percent: null,
    memory_used: 1,
    temperature_c: null,
    power_w: null,
    processes: [process],
  })
  const all = [gpu('G', { mig_mode: true }), gpu('S1', slice), gpu('S2', slice)]
  const migNode = node({
    inventory: { gpus: all } as unknown as Node['inventory'],
    gpus_held: [
      { uuid: 'S1', task: 't' },
      { uuid: 'S1', task: 'u' },
    ],
    usage: usage({ gpus: all.map(({ uuid }) => figures(uuid)) }),
  })
  expect(gpuViews(migNode).map(({ state, tasks }) => [state, ...tasks])).toEqual([
    ['cut'],
    ['held', 't', 'u'],
    ['free'],
  ])
  const rows = gpuProcesses(migNode)
  expect(rows.map((row) => row.gpu.uuid)).toEqual(['S1', 'S2'])
  expect(new Set(rows.map(({ key }) => key)).size).toBe(2)
})

test("the console shows a node's reservations until they end", () => {
  const own = node({})
  const course = {
    id: 'r',
    name: 'course',
    holders: ['user:ana'],
    nodes: [own.id],
    gpus: 1,
    created_by: 'user:admin',
    resource_version: 1,
    starts_at: '2030-01-31T08:00:00Z',
    ends_at: '2030-01-31T12:00:00Z',
  }
  const noticesAt = (time: string) =>
    reservationNotices(own, [course, { ...course, nodes: ['other'] }], Date.parse(time)).map(
      ({ text }) => text,
    )
  expect(noticesAt(course.starts_at)).toEqual([expect.stringContaining('Reservation course: 1 GPU for ana')])
  expect(noticesAt(course.ends_at)).toEqual([])
})

test('the cluster overview warns about stored data that is unavailable or has too few replicas', () => {
  const data = { unavailable: { items: 1, bytes: 5 }, under_replicated: { items: 187, bytes: 1024 } }
  const [first, second] = clusterProblems([], undefined, {}, data)
  expect([first?.tone, second?.tone]).toEqual(['bad', 'warn'])
  expect(second?.text).toContain('187 items (1 KiB)')
})

test('the GPUs of a reserved node count as free only for the holders of the reservation', () => {
  const gpus = [{ uuid: 'G0', index: 0, vendor: 'nvidia', model: 'NVIDIA A100', memory: null }]
  const nodes = [node({ inventory: { gpus } as never })]
  const times = { starts_at: '2026-01-01T00:00:00Z', ends_at: '2026-01-02T00:00:00Z' }
  const reserved = [{ ...times, nodes: ['node-1'], gpus: null, holders: ['team:nlp'] }] as never
  const free = (teams: Record<string, 'member'>, at: string) =>
    freeGpus(nodes, reservedForOthers(reserved, { name: 'ana', teams }, Date.parse(at))).free
  expect([
    free({}, times.starts_at),
    free({ nlp: 'member' }, times.starts_at),
    free({}, times.ends_at),
  ]).toEqual([0, 1, 1])
})
