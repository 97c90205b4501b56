import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { eventsKeptDays } from '../../contract/index.ts'
import { StateDb } from '../store/metadata/state-db.ts'
import type { Command } from './commands.ts'
import { readImage } from '../store/metadata/snapshot.ts'
import { oldestKept } from './rules/event-days.ts'
import { ClusterStateMachine, encodeEntry, readAnswer } from '../cluster/state-machine.ts'

const dayMs = 24 * 3600_000
const begin = Date.parse('2026-01-01T00:00:00Z')
const perDay = 4
const cordon: Command = { type: 'node.cordon', node: 'node-1', reason: 'its fans are loud' }
const uncordon: Command = { type: 'node.uncordon', node: 'node-1' }
let folder: string
const replicas: Replica[] = []

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'event-days-'))
})
afterEach(async () => {
  for (const { machine } of replicas.splice(0)) await machine.close()
  await rm(folder, { recursive: true })
})

interface Replica {
  readonly db: StateDb
  readonly machine: ClusterStateMachine
}
async function replica(name: string): Promise<Replica> {
  const db = await StateDb.open(join(folder, name))
  const made = { db, machine: await ClusterStateMachine.open(db) }
  replicas.push(made)
  return made
}

/** The log that all of them apply. */
const log: Buffer[] = []
beforeEach(() => {
  log.length = 0
  write(begin, {
    type: 'cluster.create',
    id: 'c1',
    name: 'lab',
    ca: 'pem',
    sealed_ca_key: 's',
    admin: { name: 'admin', password_hash: 'h' },
    node: { name: 'host-1', address: 'h1:7460' },
  })
})
const write = (at: number, command: Command) =>
  log.push(encodeEntry({ v: 1, at: new Date(at).toISOString(), actor: { kind: 'system' }, command }))

/** So many days, each with a few events. */
function live(from: number, days: number): void {
  for (let day = from; day < from + days; day++) {
    write(begin + day * dayMs, { type: 'events.day' })
    for (let n = 0; n < perDay; n++) write(begin + day * dayMs + n, n % 2 ? uncordon : cordon)
  }
}

/** Up to the end of the log, and flushed after so many entries each time. */
async function follow({ machine }: Replica, flushEvery: number): Promise<void> {
  while (machine.applied < log.length) {
    const data = log[machine.applied] ?? Buffer.alloc(0)
    readAnswer(machine.apply({ index: machine.applied + 1, term: 1, data }))
    if (machine.applied % flushEvery === 0) await machine.flush(machine.applied, [], false)
  }
  await machine.flush(machine.applied, [], false)
}

const told = ({ machine }: Replica) => machine.events({ limit: 10_000, newest: false })
const stored = async ({ db }: Replica) =>
  (await Array.fromAsync(db.events.between('', '\uffff'))).map(({ event }) => event)

describe('events', () => {
  it('go after so many days, on every replica alike, also on one that was made from an old snapshot', async () => {
    const [a, b, old, late] = [await replica('a'), await replica('b'), await replica('c'), await replica('d')]
    live(0, 10)
    await follow(a, 7)
    const before = a.machine.snapshot()
    await old.machine.restore(before.index, [], before.data)
    live(10, eventsKeptDays + 5)
    await follow(a, 50)
    await follow(b, 1000)
    await follow(old, 3)
    const { index, data } = a.machine.snapshot()
    await late.machine.restore(index, [], data)
    const left = await told(a)
    expect(left[0]?.at).toBe(new Date(begin + 14 * dayMs).toISOString())
    expect(left).toHaveLength((eventsKeptDays + 1) * perDay)
    for (const each of [a, b, old, late]) {
      expect(each.machine.digestAt(log.length)).toBe(a.machine.digestAt(log.length))
      expect(await told(each)).toEqual(left)
      // Deleted beside everything else.
      await vi.waitFor(async () => expect(await stored(each)).toEqual(left), 10_000)
    }
  })

  it('that are gone end a list, or are left out before the oldest that is left', async () => {
    const one = await replica('a')
    live(0, 1)
    await follow(one, 10)
    const cursor = (await told(one))[1]?.id ?? ''
    live(1, eventsKeptDays + 1)
    await follow(one, 10)
    const page = { after: cursor, limit: 2 }
    expect(await one.machine.events({ ...page, newest: true })).toEqual([])
    const left = await told(one)
    expect(await one.machine.events({ ...page, newest: false })).toEqual(left.slice(0, 2))
    const ofNode = await one.machine.events({ ...page, newest: false, subject: 'node-1' })
    expect(ofNode).toEqual(left.slice(0, 2))
  })

  it('are deleted after a restart where that was cut off', async () => {
    const one = await replica('a')
    live(0, eventsKeptDays + 40)
    await follow(one, 10_000)
    await one.machine.close()
    replicas.pop()
    const again = await replica('a')
    write(begin, cordon)
    await follow(again, 1)
    await vi.waitFor(async () => expect(await stored(again)).toEqual(await told(again)), 10_000)
  })

  it('of a snapshot that knew no days are as old as the first day after it', async () => {
    const [one, other] = [await replica('a'), await replica('b')]
    live(0, 3)
    await follow(one, 10)
    const { index, data } = one.machine.snapshot()
    const lines = async function* () {
      for await (const line of readImage(data))
        if (!('table' in line && line.table === 'eventDays')) yield Buffer.from(JSON.stringify(line) + '\n')
    }
    await other.machine.restore(index, [], lines())
    const first = (await told(other))[0]
    live(3, eventsKeptDays)
    await follow(other, 10)
    expect((await told(other))[0]).toEqual(first)
    live(3 + eventsKeptDays, 1)
    await follow(other, 10)
    expect((await told(other))[0]?.at).toBe(new Date(begin + 3 * dayMs).toISOString())
  })

  it('lose one day at most to a clock that jumps, and none to two leaders', async () => {
    const one = await replica('a')
    live(0, eventsKeptDays + 1)
    await follow(one, 100)
    const oldest = () => oldestKept(one.machine.state)
    const before = oldest()
    const today = begin + eventsKeptDays * dayMs
    write(today + 1000, { type: 'events.day' })
    await follow(one, 100)
    expect(oldest()).toBe(before)
    for (const at of [today + 5000 * dayMs, today + 5000 * dayMs + 1000, today + 2000, today + 3000])
      write(at, { type: 'events.day' })
    await follow(one, 100)
    expect(oldest()).toBe(before + 2 * (perDay + 1))
  })
})
