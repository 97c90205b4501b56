import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { imageLines } from '../store/metadata/snapshot.ts'
import { StateDb } from '../store/metadata/state-db.ts'
import { ClusterStateMachine, encodeEntry } from './state-machine.ts'
import { cluster, day } from './testing/replica.ts'

async function open() {
  const directory = await mkdtemp(join(tmpdir(), 'allocations-'))
  const db = await StateDb.open(directory)
  const machine = await ClusterStateMachine.open(db)
  onTestFinished(() => machine.close().then(() => rm(directory, { recursive: true })))
  return { db, machine }
}

it('reads a GPU allocation once on any of its days, from the end of the attempt until its event expires', async () => {
  const replica = cluster([1])
  replica.submit('job', { gpu: 1 })
  replica.run('job', 'node-1', ['GPU-1-0'])
  const days = (from: number, to: number) => ({
    start: replica.now + from * day,
    end: replica.now + to * day,
  })
  const { machine } = await open()
  await machine.restore(replica.index, [], imageLines(replica.state, []))

  const whileRunning = machine.allocations(days(0, 9))
  const command = {
    type: 'task.report',
    task: 'job-worker-0',
    attempt: 1,
    node: 'node-1',
    state: 'Succeeded',
  } as const
  const at = new Date(replica.now + 5 * day).toISOString()
  machine.apply({
    index: replica.index + 1,
    term: 1,
    data: encodeEntry({ v: 1, at, actor: { kind: 'system' }, command }),
  })
  const whileUnwritten = machine.allocations(days(0, 9))
  await machine.flush(machine.applied, [], false)
  expect(await Array.fromAsync(whileRunning)).toEqual([])
  expect(await Array.fromAsync(whileUnwritten)).toMatchObject([days(0, 5)])

  const copy = await open()
  await copy.machine.restore(machine.applied, [], machine.snapshot().data)
  const count = async (from: number, to: number) =>
    (await Array.fromAsync(copy.machine.allocations(days(from, to)))).length
  expect(await Promise.all([count(-2, 0), count(-2, 9), count(2.1, 2.2), count(3, 9), count(5, 9)])).toEqual([
    0, 1, 1, 1, 0,
  ])
  await copy.db.events.forget('9', 100)
  expect(await count(-2, 9)).toBe(0)
})
