import { pino } from 'pino'
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { Actor, NodeLoad, Usage } from '../../../contract/index.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { system } from '../../state/commands.ts'
import type { BackupRow } from '../../state/storage/rows.ts'
import type { Warning } from '../../state/nodes/rows.ts'
import { notificationsOf, statusOf } from '../../state/settings/notify.ts'
import { admin, GiB, World } from '../testing/world.ts'
import { startWarningWatch } from './watch.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const hour = 3600
const smtp = { host: 'mail.lab', port: 25, security: 'none', from: 'cluster@lab.example' } as const
let world: World
let api: Services
let disks: NodeLoad['disks']
beforeEach(async () => {
  world = await World.create()
  world.report('node-1', { gpuIds: ['GPU-0', 'GPU-1'] })
  for (const name of ['ana', 'bob']) world.addUser(name)
  api = createServices(world.deps())
  await api.notifications.put(admin, 'mail', { type: 'email', events: ['end', 'cluster'] })
  await api.notifications.put(ana, 'mail', { type: 'email', events: ['end'] })
  await api.notifications.setSettings(admin, { webhook_hosts: [], smtp })
  await api.users.edit(admin, 'admin', { email: 'admin@lab.example' }, undefined)
  disks = []
})
afterEach(async () => {
  await api.close()
  await world.close()
})

/** Each check is made by a new watch, as after a leader change. `usage` is that of node-1. */
async function check(usage: Partial<Usage> = {}) {
  world.log.liveness.set('node-1', { liveness: 'ready', silent_ms: 0, usage: usage as Usage })
  const watch = startWarningWatch({
    cluster: world.cluster,
    log: pino({ level: 'silent' }),
    historyOf: async () =>
      disks ? { every_seconds: hour, points: [], disks } : Promise.reject(new Error('timeout')),
    now: () => world.now,
  })
  await watch.reconcile()
  watch.stop()
}
const sent = (user: string) =>
  notificationsOf(world.log.state, user).flatMap((row) => statusOf(row).queue.map(({ text }) => render(text)))
const shown = async (actor: Actor) => (await api.cluster.get(actor, { consistency: 'strong' })).warnings

/** Starts a gang of two. Returns a function that checks it, given the hours since each rank wrote. */
function gang(more: Parameters<World['submit']>[1] = {}) {
  const sharing = { visibility: 'private' as const, shares: [] }
  const tasks = world.submit('train', { owner: 'ana', replicas: 2, gpu: 1, sharing, ...more })
  world.run('train')
  return (hours: number[], longestOfFirst = 0) =>
    check({
      tasks: hours.map((one, rank) => ({
        task: tasks[rank] ?? '',
        cpu: 1,
        memory: 0,
        quiet: { seconds: one * hour, longest_seconds: rank ? 0 : longestOfFirst * hour },
      })),
    })
}

it('tells the owner and admins once when no rank writes, and leaves the job running', async () => {
  const quiet = gang()
  await quiet([0.5, 20])
  expect(sent('ana')).toEqual([])
  for (const hours of [[1, 21], [], [2, 22]]) await quiet(hours)
  expect(sent('ana')).toEqual([expect.stringContaining("ana's job train holds 2 GPUs")])
  expect(sent('admin')).toEqual(sent('ana'))
  expect(await shown(ana)).toEqual([expect.stringContaining('for 2 hours')])
  expect(await shown({ ...ana, name: 'bob' })).toEqual([])
  expect(world.log.state.workloads.get('train')?.state).toBe('Running')
  await quiet([0, 22], 2)
  await quiet([3, 25], 2)
  expect(await shown(admin)).toEqual([])
  await quiet([4, 26], 2)
  expect(sent('ana')).toHaveLength(2)
})

it("sends one message about an admin's own job", async () => {
  await gang({ owner: 'admin' })([1, 1])
  expect(sent('admin')).toHaveLength(1)
})

it("does not let one user's stalled jobs crowd out an admin's other messages", () => {
  const warnings: Warning[] = []
  function stall(owner: string, count: number) {
    for (let n = 0; n < count; n++) {
      const id = `job${warnings.length}`
      world.submit(id, { owner })
      const text = message('warning.stalled', { id, name: id, owner, task: '', gpus: 1, hours: 1 })
      warnings.push({ kind: 'stalled', id, text })
    }
    world.log.propose({ type: 'cluster.warnings', warnings: warnings.toReversed() }, system)
  }
  stall('ana', 100)
  stall('ana', 1)
  stall('bob', 1)
  expect(sent('admin').map((text) => text.slice(0, 3))).toEqual(['ana', 'ana', 'ana', 'bob'])
})

// As requested of another project: https://github.com/nzymeorg/nzyme/issues/975
it('tells an admin that their notification cannot deliver warnings', async () => {
  const root = { ...ana, name: 'root', role: 'admin' } as const
  world.addUser('root', 'admin')
  await api.notifications.put(root, 'ops', { type: 'email', events: ['cluster'] })
  expect(await shown(root)).toEqual([expect.stringMatching(/ops cannot deliver.*no email address/)])
  for (const error of ['Connection refused', null]) {
    world.log.propose({ type: 'notification.attempt', id: 'admin/mail', notice: 'test', error }, system)
    expect(await shown(admin)).toEqual(error ? [expect.stringContaining(error)] : [])
  }
  await api.notifications.setSettings(admin, { webhook_hosts: [], smtp: null })
  expect(await shown(admin)).toEqual([expect.stringContaining('no SMTP server')])
  expect(await shown(ana)).toEqual([])
})

it('sends the open problems to a new subscription, once', async () => {
  const root = { ...ana, name: 'root', role: 'admin' } as const
  world.addUser('root', 'admin')
  await gang()([5, 5])
  await api.notifications.put(root, 'ops', { type: 'email', events: ['end'] })
  expect(sent('root')).toEqual([])
  await api.notifications.put(root, 'ops', { type: 'email', events: ['cluster'] })
  await api.notifications.put(root, 'ops', { type: 'email', events: ['cluster', 'end'] })
  expect(sent('admin')).toHaveLength(1)
  expect(sent('root')).toEqual(sent('admin'))
})

it('ignores jobs without GPUs', async () => {
  await gang({ gpu: 0 })([5, 5])
  expect(sent('admin')).toEqual([])
})

it("counts a task's metrics as progress, except system metrics", async () => {
  gang()
  const task = { kind: 'task', task: 'train-worker-0', workload: 'train', attempt: 1 } as const
  const progressed: string[] = []
  api.runs.onProgress = (id) => void progressed.push(id)
  const log = (key: string) => api.runs.log(task, 'self', { metrics: [{ key, value: 1, step: 0, time: 1 }] })
  await log('system/gpu.0.gpu')
  expect(progressed).toEqual([])
  await log('loss')
  expect(progressed).toEqual([task.task])
})

it('warns of a filling disk, unless caches fill it', async () => {
  const used = Array.from({ length: 101 }, (_, at) => at * GiB)
  const disk = { path: '/raid', total: 1000 * GiB, free: used.map((bytes) => 182 * GiB - bytes) }
  disks = [{ ...disk, evictable: used }]
  await check()
  expect(sent('admin')).toEqual([])
  for (disks of [[disk], undefined, [disk]]) await check()
  expect(sent('admin')).toEqual([
    expect.stringContaining('/raid on host-1 will be full in about 3 days, at 24 GiB'),
  ])
  expect(await shown(admin)).toEqual(sent('admin'))
  const { index } = world.log
  await check()
  expect(world.log.index).toBe(index)
})

it('reports overdue and failed backups once, until one succeeds', async () => {
  const id = 'scheduled'
  const target = { url: 's3://backups' } as BackupRow['target']
  world.log.propose(
    { type: 'backup.start', id, target, sealed: null, retain: 7, cron: '0 2 * * *', time_zone: 'UTC' },
    system,
  )
  async function end(error?: string) {
    const due = world.log.state.backups.get(id)?.next_run ?? ''
    const result = error ? { error } : { name: 'a', bytes: 1, new_bytes: 1 }
    world.log.propose({ type: 'backup.end', id, due, next_run: '2999-01-01T00:00:00Z', result }, system)
    await check()
  }
  await check()
  expect(sent('admin')).toEqual([])
  world.now += 13 * hour * 1000
  await check()
  await end()
  expect(await shown(admin)).toEqual([])
  await end('Access denied')
  await end('Timeout')
  expect(sent('admin')).toEqual([
    expect.stringContaining('has not finished'),
    expect.stringContaining('Access denied'),
  ])
  expect(await shown(ana)).toEqual([])
})

it('reports a node that stays unreachable, and a disk that hovers at its minimum, once', async () => {
  world.log.propose({ type: 'node.liveness', node: 'node-2', unreachable: true, silent_ms: 0 }, system)
  for (const free of [9, 11, 9])
    await check({ disk_low: free < 10, disk_free: free * GiB, disk_total: 1000 * GiB })
  expect(sent('admin')).toEqual([expect.stringContaining('low on disk space')])
  world.now += 600_000
  await check()
  expect(sent('admin')[1]).toContain('host-2 has been unreachable')
})

it("gives the cluster's warnings only to current admins", async () => {
  const body = { type: 'email' as const, events: ['cluster' as const] }
  for (const actor of [ana, admin])
    await expect(api.notifications.put(actor, 'ana/mail', body)).rejects.toThrow('Only admins')
  await check({ disk_low: true })
  const quiet = gang()
  const { state } = world.log
  world.log.state = { ...state, users: state.users.map((user) => ({ ...user, role: 'member' as const })) }
  await quiet([1, 1])
  const deliveries = notificationsOf(world.log.state, 'admin').flatMap((row) =>
    statusOf(row).queue.map((notice) => api.notifications.deliver(system, row, notice)),
  )
  expect(await Promise.all(deliveries)).toEqual([expect.stringContaining('no longer an admin')])
})
