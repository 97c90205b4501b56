import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { World } from '../api/testing/world.ts'
import type { Chore } from '../cluster-interface/leader-chore.ts'
import { startArchivist } from './archivist.ts'
import type { StoredOutput } from '../state/state.ts'

let world: World
let archivist: Chore
beforeEach(async () => {
  world = await World.create(3)
  archivist = startArchivist({ cluster: world.cluster, keep: 100, log: { warn: () => undefined } })
})
afterEach(async () => {
  archivist.stop()
  await world.close()
})

const log = (...holders: string[]): StoredOutput => ({ files: 1, bytes: 1, sha256: 'd', holders })
function addFinished(id: string, output = log('node-1', 'node-2')): void {
  const [task = ''] = world.submit(id)
  world.run(id)
  world.finish(task, { log: output })
}
const names = (count: number, prefix = 'exp') =>
  Array.from({ length: count }, (_, at) => `${prefix}-${String(at).padStart(4, '0')}`)

describe('event retention', () => {
  it('advances the day counter for event expiry once per day, and only on the Raft leader', async () => {
    const now = () => Date.parse(world.log.events.at(-1)?.at ?? '')
    const one = startArchivist({ cluster: world.cluster, now, log: { warn: () => undefined } })
    world.log.setLeader('node-2')
    await one.reconcile()
    expect(world.log.state.eventDays.size).toBe(0)
    world.log.setLeader('node-1')
    await one.reconcile()
    const { index } = world.log
    expect(world.log.state.eventDays.get('self')?.entries).toEqual([index])
    await one.reconcile()
    one.stop()
    expect(world.log.index).toBe(index)
  })
})

describe('upload cleanup', () => {
  const system = { kind: 'system' } as const
  const upload = (sha256: string) =>
    world.log.propose({ type: 'blob.create', sha256, bytes: 1, holders: ['node-1'], by: 'ana' }, system)
  const submit = (id: string, sha256: string) => {
    const role = {
      replicas: 1,
      resources: { cpu: 1, memory: 1, gpu: 0, disk: 0 },
      command: ['true'],
      env: {},
    }
    const spec = {
      name: id,
      type: 'script' as const,
      tags: [],
      roles: { worker: role },
      code: { upload: sha256 },
    }
    world.log.propose({ type: 'workload.create', kind: 'experiment', id, spec, owner: 'admin' }, system)
  }
  const blobsAfterHours = async (hours: number) => {
    const now = () => Date.parse('2026-03-01T08:00:00.000Z') + hours * 3600_000
    const one = startArchivist({ cluster: world.cluster, now, keep: 100, log: { warn: () => undefined } })
    await one.reconcile()
    one.stop()
    return [...world.log.state.blobs.keys()].toSorted()
  }

  it('retains the first blobs of an upload that takes more than a day', async () => {
    upload('first')
    const next = {
      type: 'blob.create',
      sha256: 'next',
      bytes: 2 ** 30,
      holders: ['node-1'],
      by: 'ana',
    } as const
    world.log.clock = () => world.now + 20 * 3600_000
    world.log.propose(next, system)
    expect(await blobsAfterHours(30)).toEqual(['first', 'next'])
    expect(await blobsAfterHours(50)).toEqual([])
  })

  it('deletes an upload after one day if no current or archived job uses the upload', async () => {
    for (const sha256 of ['archived', 'live', 'unused']) upload(sha256)
    submit('old', 'archived')
    world.run('old')
    world.finish('old-worker-0', { log: log('node-1', 'node-2') })
    world.log.propose({ type: 'workloads.archive', ids: ['old'] }, system)
    submit('waits', 'live')
    expect(await blobsAfterHours(23)).toEqual(['archived', 'live', 'unused'])
    expect(await blobsAfterHours(25)).toEqual(['archived', 'live'])
    expect(() => submit('late', 'unused')).toThrow(/spec/)
    world.log.propose({ type: 'workload.stop', id: 'waits' }, system)
    world.log.propose({ type: 'workload.delete', id: 'waits' }, system)
    expect(await blobsAfterHours(25)).toEqual(['archived'])
  })

  it('checks a thousand old uploads an hour, until it has found all unused ones', async () => {
    for (const sha256 of names(1200)) upload(sha256)
    expect(await blobsAfterHours(1000)).toHaveLength(600)
    expect(await blobsAfterHours(1001)).toEqual([])
  })

  it('retains an uploaded file that comes into use just after cleanup selected it for deletion', () => {
    upload('code')
    const forget = (unused_since: string) =>
      world.log.propose({ type: 'blobs.forget', sha256s: ['code'], unused_since }, system)
    const scannedAt = new Date(Date.parse(world.log.state.blobs.get('code')?.used_at ?? '') + 1).toISOString()
    upload('code')
    forget(scannedAt)
    expect(world.log.state.blobs.has('code')).toBe(true)
    submit('new', 'code')
    forget('2027')
    expect(world.log.state.blobs.has('code')).toBe(true)
  })
})

describe('archiving', () => {
  it('archives the oldest finished jobs when the cluster state holds too many tasks', async () => {
    world.submit('waits')
    world.submit('runs')
    world.run('runs')
    for (const id of names(300)) addFinished(id)
    await archivist.reconcile()
    const { workloads, tasks, archive } = world.log.state
    expect([...workloads.keys()].toSorted()).toEqual([...names(300).slice(200), 'runs', 'waits'])
    expect(tasks.size).toBe(102)
    expect(archive.get('self')).toMatchObject({ workloads: 200, holders: { 'node-1,node-2': 200 } })
  })

  it('archives no jobs on a Raft follower', async () => {
    for (const id of names(300)) addFinished(id)
    world.log.setLeader('node-2')
    await archivist.reconcile()
    expect(world.log.state.workloads.size).toBe(300)
  })

  it('archives a job only when its logs and outputs have two replicas', async () => {
    addFinished('lonely', log('node-1'))
    for (const id of names(200)) addFinished(id)
    await archivist.reconcile()
    expect(world.log.state.workloads.has('lonely')).toBe(true)
    expect(world.log.archived.size).toBe(101)
  })

  it('refuses to remove the node with the last replica of archived logs', async () => {
    for (const id of names(3, 'lost')) addFinished(id, log('node-2', 'node-3'))
    for (const id of names(200)) addFinished(id)
    await archivist.reconcile()
    expect(world.log.archived.has('lost-0000')).toBe(true)
    const removeNode = (node: string) =>
      world.log.propose({ type: 'node.remove', node, force: false }, { kind: 'system' })
    removeNode('node-3')
    expect(() => removeNode('node-2')).toThrow(
      'host-2 holds the only copy of the logs and outputs of archived experiments',
    )
  })
})
