import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { World } from '../api/testing/world.ts'
import { Archivist } from './archivist.ts'
import type { StoredOutput } from '../state/state.ts'

let world: World
let archivist: Archivist
beforeEach(async () => {
  world = await World.create(3)
  archivist = new Archivist({ cluster: world.cluster, keep: 100, log: { warn: () => undefined } })
})
afterEach(async () => {
  archivist.stop()
  await world.close()
})

const log = (...holders: string[]): StoredOutput => ({ files: 1, bytes: 1, sha256: 'd', holders })
function ended(id: string, kept = log('node-1', 'node-2')): void {
  const [task = ''] = world.submit(id)
  world.run(id)
  world.finish(task, { log: kept })
}
const names = (count: number, prefix = 'exp') =>
  Array.from({ length: count }, (_, at) => `${prefix}-${String(at).padStart(4, '0')}`)

describe('the days by which events grow old', () => {
  it('are counted by the leader, each once', async () => {
    const now = () => Date.parse(world.log.events.at(-1)?.at ?? '')
    const one = new Archivist({ cluster: world.cluster, now, log: { warn: () => undefined } })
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

describe('an upload', () => {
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
  const after = async (hours: number) => {
    const now = () => Date.parse('2026-03-01T08:00:00.000Z') + hours * 3600_000
    const one = new Archivist({ cluster: world.cluster, now, keep: 100, log: { warn: () => undefined } })
    await one.reconcile()
    one.stop()
    return [...world.log.state.blobs.keys()].toSorted()
  }

  it('is forgotten a day after its last use, unless something refers to it, in the archive too', async () => {
    for (const sha256 of ['archived', 'live', 'unused']) upload(sha256)
    submit('old', 'archived')
    world.run('old')
    world.finish('old-worker-0', { log: log('node-1', 'node-2') })
    world.log.propose({ type: 'workloads.archive', ids: ['old'] }, system)
    submit('waits', 'live')
    expect(await after(23)).toEqual(['archived', 'live', 'unused'])
    expect(await after(25)).toEqual(['archived', 'live'])
    expect(() => submit('late', 'unused')).toThrow(/spec/)
    world.log.propose({ type: 'workload.stop', id: 'waits' }, system)
    world.log.propose({ type: 'workload.delete', id: 'waits' }, system)
    expect(await after(25)).toEqual(['archived'])
  })

  it('that is used between the look and the command stays', () => {
    upload('code')
    const forget = (unused_since: string) =>
      world.log.propose({ type: 'blobs.forget', sha256s: ['code'], unused_since }, system)
    const looked = new Date(Date.parse(world.log.state.blobs.get('code')?.used_at ?? '') + 1).toISOString()
    upload('code')
    forget(looked)
    expect(world.log.state.blobs.has('code')).toBe(true)
    submit('new', 'code')
    forget('2027')
    expect(world.log.state.blobs.has('code')).toBe(true)
  })
})

describe('what ended long ago', () => {
  it('leaves the live tables beyond so many tasks, the oldest first; what waits or runs stays', async () => {
    world.submit('waits')
    world.submit('runs')
    world.run('runs')
    for (const id of names(300)) ended(id)
    await archivist.reconcile()
    const { workloads, tasks, archive } = world.log.state
    expect([...workloads.keys()].toSorted()).toEqual([...names(300).slice(200), 'runs', 'waits'])
    expect(tasks.size).toBe(102)
    expect(archive.get('self')).toMatchObject({ workloads: 200, holders: { 'node-1,node-2': 200 } })
  })

  it('is left to whoever leads', async () => {
    for (const id of names(300)) ended(id)
    world.log.setLeader('node-2')
    await archivist.reconcile()
    expect(world.log.state.workloads.size).toBe(300)
  })

  it('stays until all that is kept of it has two copies', async () => {
    ended('lonely', log('node-1'))
    for (const id of names(200)) ended(id)
    await archivist.reconcile()
    expect(world.log.state.workloads.has('lonely')).toBe(true)
    expect(world.log.archived.size).toBe(101)
  })

  it('prevents the removal of the node with its last replica', async () => {
    for (const id of names(3, 'lost')) ended(id, log('node-2', 'node-3'))
    for (const id of names(200)) ended(id)
    await archivist.reconcile()
    expect(world.log.archived.has('lost-0000')).toBe(true)
    const leave = (node: string) =>
      world.log.propose({ type: 'node.remove', node, force: false }, { kind: 'system' })
    leave('node-3')
    expect(() => leave('node-2')).toThrow(
      'host-2 holds the only copy of the logs and outputs of archived experiments',
    )
  })
})
