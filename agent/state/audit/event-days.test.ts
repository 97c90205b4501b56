import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { stateLevel } from '../../daemon/version.ts'
import { eventsKeptDays } from '../../../contract/index.ts'
import { StateDb } from '../../store/metadata/state-db.ts'
import type { Command } from '../commands.ts'
import { readImage } from '../../store/metadata/snapshot.ts'
import { oldestKept } from './event-days.ts'
import { ClusterStateMachine, encodeEntry, readAnswer } from '../../cluster/state-machine.ts'

const dayMs = 24 * 3600_000
const startTime = Date.parse('2026-01-01T00:00:00Z')
const perDay = 4
const cordon: Command = { type: 'node.cordon', node: 'node-1', reason: 'its fans are loud' }
const uncordon: Command = { type: 'node.uncordon', node: 'node-1' }
let directory: string
const replicas: Replica[] = []

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'event-days-'))
})
afterEach(async () => {
  for (const { machine } of replicas.splice(0)) await machine.close()
  await rm(directory, { recursive: true })
})

interface Replica {
  readonly db: StateDb
  readonly machine: ClusterStateMachine
}
async function replica(name: string): Promise<Replica> {
  const db = await StateDb.open(join(directory, name))
  const opened = { db, machine: await ClusterStateMachine.open(db) }
  replicas.push(opened)
  return opened
}

/** The Raft log that all replicas apply. */
const log: Buffer[] = []
beforeEach(() => {
  log.length = 0
  write(startTime, {
    type: 'cluster.create',
    id: 'c1',
    name: 'lab',
    ca: 'pem',
    sealed_ca_key: 's',
    admin: { name: 'admin', password_hash: 'h' },
    node: { name: 'host-1', address: 'h1:7460', state_level: stateLevel },
  })
})
const write = (at: number, command: Command) =>
  log.push(encodeEntry({ v: 1, at: new Date(at).toISOString(), actor: { kind: 'system' }, command }))

/** Appends `days` days to the log, each with a few events. */
function writeDays(from: number, days: number): void {
  for (let day = from; day < from + days; day++) {
    write(startTime + day * dayMs, { type: 'events.day' })
    for (let n = 0; n < perDay; n++) write(startTime + day * dayMs + n, n % 2 ? uncordon : cordon)
  }
}

/** Applies the rest of the log, and flushes after every `flushEvery` entries. */
async function applyLog({ machine }: Replica, flushEvery: number): Promise<void> {
  while (machine.applied < log.length) {
    const data = log[machine.applied] ?? Buffer.alloc(0)
    readAnswer(machine.apply({ index: machine.applied + 1, term: 1, data }))
    if (machine.applied % flushEvery === 0) await machine.flush(machine.applied, [], false)
  }
  await machine.flush(machine.applied, [], false)
}

const listEvents = ({ machine }: Replica) => machine.events({ limit: 10_000, newest: false })
const stored = async ({ db }: Replica) =>
  (await Array.fromAsync(db.events.between('', '\uffff'))).map(({ event }) => event)

describe('event retention', () => {
  it('expires the same cluster events on every node, even one restored from an old Raft snapshot', async () => {
    const a = await replica('a')
    const b = await replica('b')
    const old = await replica('c')
    const late = await replica('d')
    writeDays(0, 10)
    await applyLog(a, 7)
    const before = a.machine.snapshot()
    await old.machine.restore(before.index, [], before.data)
    writeDays(10, eventsKeptDays + 5)
    await applyLog(a, 50)
    await applyLog(b, 1000)
    await applyLog(old, 3)
    const { index, data } = a.machine.snapshot()
    await late.machine.restore(index, [], data)
    const remaining = await listEvents(a)
    expect(remaining[0]?.at).toBe(new Date(startTime + 14 * dayMs).toISOString())
    expect(remaining).toHaveLength((eventsKeptDays + 1) * perDay)
    for (const each of [a, b, old, late]) {
      expect(each.machine.digestAt(log.length)).toBe(a.machine.digestAt(log.length))
      expect(await listEvents(each)).toEqual(remaining)
      // Expired events are deleted from the database in the background.
      await vi.waitFor(async () => expect(await stored(each)).toEqual(remaining), 10_000)
    }
  })

  it('paginates events correctly when the cursor points to an expired event', async () => {
    const one = await replica('a')
    writeDays(0, 1)
    await applyLog(one, 10)
    const cursor = (await listEvents(one))[1]?.id ?? ''
    writeDays(1, eventsKeptDays + 1)
    await applyLog(one, 10)
    const page = { after: cursor, limit: 2 }
    expect(await one.machine.events({ ...page, newest: true })).toEqual([])
    const remaining = await listEvents(one)
    expect(await one.machine.events({ ...page, newest: false })).toEqual(remaining.slice(0, 2))
    const ofNode = await one.machine.events({ ...page, newest: false, subject: 'node-1' })
    expect(ofNode).toEqual(remaining.slice(0, 2))
  })

  it('resumes the deletion of expired events after a restart', async () => {
    const one = await replica('a')
    writeDays(0, eventsKeptDays + 40)
    await applyLog(one, 10_000)
    await one.machine.close()
    replicas.pop()
    const again = await replica('a')
    write(startTime, cordon)
    await applyLog(again, 1)
    await vi.waitFor(async () => expect(await stored(again)).toEqual(await listEvents(again)), 10_000)
  })

  it('retains events from an old-format Raft snapshot for the full retention period', async () => {
    const one = await replica('a')
    const other = await replica('b')
    writeDays(0, 3)
    await applyLog(one, 10)
    const { index, data } = one.machine.snapshot()
    const lines = async function* () {
      for await (const line of readImage(data))
        if (!('table' in line && line.table === 'eventDays')) yield Buffer.from(JSON.stringify(line) + '\n')
    }
    await other.machine.restore(index, [], lines())
    const first = (await listEvents(other))[0]
    writeDays(3, eventsKeptDays)
    await applyLog(other, 10)
    expect((await listEvents(other))[0]).toEqual(first)
    writeDays(3 + eventsKeptDays, 1)
    await applyLog(other, 10)
    expect((await listEvents(other))[0]?.at).toBe(new Date(startTime + 3 * dayMs).toISOString())
  })

  it('deletes at most one day of old events each time the system clock jumps', async () => {
    const one = await replica('a')
    writeDays(0, eventsKeptDays + 1)
    await applyLog(one, 100)
    const oldest = () => oldestKept(one.machine.state)
    const before = oldest()
    const today = startTime + eventsKeptDays * dayMs
    write(today + 1000, { type: 'events.day' })
    await applyLog(one, 100)
    expect(oldest()).toBe(before)
    for (const at of [today + 5000 * dayMs, today + 5000 * dayMs + 1000, today + 2000, today + 3000])
      write(at, { type: 'events.day' })
    await applyLog(one, 100)
    expect(oldest()).toBe(before + 2 * (perDay + 1))
  })
})
