import { writeFileSync } from 'node:fs'
import { mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { DiskStore } from '../storage/disk-store.ts'
import { levelDisk } from '../storage/level-disk.ts'
import { ListMachine } from '../testing/list-machine.ts'
import { Members, until } from '../testing/members.ts'
import { EMPTY_CONF } from '../core/types.ts'

const snapshotBytes = 8_000
const stateBytes = 200_000
let members: Members
let root: string

afterEach(async () => {
  const failures = [...members.running.values()].flatMap((member) => member.failures)
  await members.close()
  await rm(root, { recursive: true })
  expect(failures).toEqual([])
})

const diskOf = (id: number) => levelDisk(path.join(root, String(id)))
const leader = () => members.get(1)
const count = (id: number, metric: string) => members.get(id).driver.metrics()[metric] ?? 0
const formatOf = async (id: number): Promise<unknown> =>
  JSON.parse(await readFile(path.join(diskOf(id).where, 'identity.json'), 'utf8'))

/** Starts a voter and a learner with a large state. With one voter, a slow disk causes no election. */
async function start(): Promise<void> {
  root = await mkdtemp(path.join(tmpdir(), 'raft-segments-'))
  const options = { snapshotBytes, maxMessageBytes: 16_000 }
  members = new Members(options, (id) => DiskStore.open(diskOf(id), { id, clusterId: 'lab' }))
  const conf = { ...EMPTY_CONF, voters: [1], learners: [2] }
  for (const id of [1, 2]) {
    const machine = new ListMachine({ applied: 0, list: ['x'.repeat(stateBytes)], rows: new Map() })
    await members.start(id, await DiskStore.create(diskOf(id), { id, clusterId: 'lab', conf }), machine)
  }
  await members.leader()
  await write(20)
  await until(() => count(1, 'snapshotsTaken') > 0)
  await caughtUp()
}

async function write(kilobytes: number): Promise<void> {
  const command = (n: number) => Buffer.from(String(leader().machine.list.length + n).padEnd(1000, '.'))
  for (let done = 0; done < kilobytes; done += 20)
    await Promise.all(Array.from({ length: 20 }, (_, n) => leader().driver.propose(command(n))))
}

async function caughtUp(): Promise<void> {
  await until(() => members.get(2).driver.status().applied === leader().driver.status().applied)
  expect(members.get(2).machine.list).toEqual(leader().machine.list)
}

async function miss(kilobytes: number): Promise<void> {
  members.hub.isolate(2)
  await write(kilobytes)
  await until(() => leader().store.segments!.memoryBytes() < 3 * snapshotBytes)
}

test('a returning Raft member gets only the missed entries, even after a snapshot and a restart', async () => {
  await start()
  await write(380)
  expect(count(1, 'snapshotsTaken')).toBe(1)
  await caughtUp()
  await miss(300)
  await until(() => count(1, 'snapshotsTaken') === 2)
  await members.restart(1)
  await members.leader([1])
  members.hub.heal(2)
  await caughtUp()
  expect(count(2, 'snapshotsInstalled')).toBe(0)
  expect(await formatOf(1)).toMatchObject({ format: 2 })
})

test('a Raft leader does not resend entries with every heartbeat while a returning member is busy', async () => {
  await start()
  await miss(100)
  const { store } = members.get(2)
  const append = store.append.bind(store)
  const disk = Promise.withResolvers<void>()
  const appends: number[][] = []
  store.append = async (...args) => {
    members.hub.filter = (m) => m.type !== 'append' || appends.push(m.entries.map((e) => e.index)) > 0
    await disk.promise
    return append(...args)
  }
  members.hub.heal(2)
  await until(() => appends.length >= 10).finally(disk.resolve)
  expect(appends.flat()).toEqual([...new Set(appends.flat())])
  await caughtUp()
})

test('a Raft leader commits while the read of a segment hangs', async () => {
  await start()
  await miss(100)
  const segments = leader().store.segments!
  const read = segments.read.bind(segments)
  const reading = Promise.withResolvers<void>()
  const disk = Promise.withResolvers<void>()
  segments.read = async (segment) => {
    reading.resolve()
    await disk.promise
    return read(segment)
  }
  members.hub.heal(2)
  await reading.promise
  await write(40)
  disk.resolve()
  await caughtUp()
})

test('a Raft leader replaces a corrupt segment with a snapshot', async () => {
  await start()
  await miss(100)
  const folder = path.join(diskOf(1).where, 'segments')
  for (const name of await readdir(folder)) {
    const bytes = await readFile(path.join(folder, name))
    await writeFile(path.join(folder, name), bytes.fill('!', bytes.length - 1))
  }
  members.hub.heal(2)
  await caughtUp()
  expect([count(1, 'segmentsDamaged'), count(2, 'snapshotsInstalled')]).toEqual([1, 1])
})

test('an idle Raft leader replaces a corrupt snapshot', async () => {
  await start()
  const { store } = leader()
  const last = store.lastIndex()
  members.hub.isolate(2)
  while (store.firstIndex() <= last + 1) await write(20)
  let damaged = Infinity
  vi.spyOn(store, 'holdSnapshot').mockImplementationOnce(() => {
    const { index, term } = store.snapshot()!
    writeFileSync(path.join(diskOf(1).where, 'snapshots', `${index}-${term}.snap`), '!', { flag: 'r+' })
    damaged = index
    return store.holdSnapshot()
  })
  members.hub.heal(2)
  await caughtUp()
  expect(members.get(2).store.snapshot()?.index).toBeGreaterThan(damaged)
})

// rabbitmq/rabbitmq-mqtt#219: an empty segment file kept a node from starting.
test.each([
  ['missing', (file: string) => rm(file)],
  ['empty', (file: string) => writeFile(file, '')],
])('the only Raft voter starts with %s segment files, and replaces them', async (kind, damage) => {
  await start()
  await miss(100)
  const { driver, machine } = leader()
  await driver.close()
  for (const name of await diskOf(1).list('segments'))
    await damage(path.join(diskOf(1).where, 'segments', name))
  const store = await DiskStore.open(diskOf(1), { id: 1, clusterId: 'lab' })
  await members.start(1, store, machine.crashed())
  if (kind === 'missing') await until(() => count(1, 'snapshotsTaken') > 0)
  members.hub.heal(2)
  await caughtUp()
  const rebuilt = await members.start(1, (await members.kill(1)).store)
  await rebuilt.driver.barrier()
  expect(rebuilt.machine.list).toEqual(machine.list)
})

test('Raft rebuilds a lost state and its members from the snapshot and the segments', async () => {
  await start()
  await leader().driver.changeMembers({ changes: [{ type: 'remove', id: 2 }] })
  await miss(100)
  const { list } = leader().machine
  const { driver, machine } = await members.start(1, (await members.kill(1)).store)
  await driver.barrier()
  expect(machine.list).toEqual(list)
  expect(driver.status().conf.learners).toEqual([])
})

// hashicorp/consul#9609: the log was compacted during each transfer, so the member never caught up.
test('one snapshot is enough for a new Raft member while more than its size is written', async () => {
  await start()
  const sending = Promise.withResolvers<void>()
  const link = Promise.withResolvers<void>()
  members.hub.transfer = (_m, data) =>
    async function* (from) {
      sending.resolve()
      await link.promise
      yield* data(from)
    }
  const joined = await members.start(3)
  await leader().driver.changeMembers({ changes: [{ type: 'learner', id: 3 }] })
  await sending.promise
  await write(700)
  await until(() => count(1, 'snapshotsTaken') >= 3)
  link.resolve()
  await until(() => joined.machine.list.length === leader().machine.list.length)
  expect(count(3, 'snapshotsInstalled')).toBe(1)
})
