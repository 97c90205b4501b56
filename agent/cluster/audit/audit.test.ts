import { mkdtemp, rm } from 'node:fs/promises'
import { hash } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { stateLevel } from '../../daemon/version.ts'
import { type Actor, type StoredAuditRecord, chainFault } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { StateDb } from '../../store/metadata/state-db.ts'
import type { Command } from '../../state/commands.ts'
import { ClusterStateMachine, encodeEntry, readAnswer } from '../state-machine.ts'
import type { AuditNote } from '../../state/audit/commands.ts'
import type { Origin } from '../../state/audit/origin.ts'
import { because } from '../testing/reasons.ts'

const ana: Actor = { kind: 'user', name: 'ana', role: 'member' }
const system: Actor = { kind: 'system' }
const origin: Origin = { address: '10.0.0.9', request: 'r-1' }
let directory: string
const open: ClusterStateMachine[] = []

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'audit-'))
})
afterEach(async () => {
  for (const machine of open.splice(0)) await machine.close()
  await rm(directory, { recursive: true })
})

async function machine(name = 'a'): Promise<ClusterStateMachine> {
  const opened = await ClusterStateMachine.open(await StateDb.open(join(directory, name)))
  open.push(opened)
  return opened
}

const createCluster: Command = {
  type: 'cluster.create',
  id: 'c1',
  name: 'lab',
  ca: 'pem',
  sealed_ca_key: 's',
  admin: { name: 'admin', password_hash: 'h' },
  node: { name: 'host-1', address: 'h1:7460', state_level: stateLevel },
}
const submit = (id: string): Command => ({
  type: 'workload.create',
  kind: 'experiment',
  id,
  owner: 'ana',
  spec: {
    name: id,
    type: 'script',
    tags: [],
    roles: {
      worker: { replicas: 1, resources: { cpu: 1, memory: 1, gpu: 0, disk: 0 }, command: ['x'], env: {} },
    },
  },
})

function run(on: ClusterStateMachine, command: Command, actor = ana, from: Origin | null = origin): unknown {
  const at = '2026-01-01T00:00:00.000Z'
  const entry = { v: 1 as const, at, actor, command, ...(from ? { origin: from } : {}) }
  return readAnswer(on.apply({ index: on.applied + 1, term: 1, data: encodeEntry(entry) }))
}

const all = (on: ClusterStateMachine): Promise<StoredAuditRecord[]> => Array.fromAsync(on.auditAfter(0))
const sha256 = (text: string) => hash('sha256', text)

function faultIn(records: readonly StoredAuditRecord[]): string | undefined {
  for (const [at, record] of records.entries()) {
    const fault = chainFault(record, records[at - 1], sha256)
    if (fault) return fault
  }
  return undefined
}

describe('the audit log', () => {
  it('the audit log records who made each change, to what, from where and with what result', async () => {
    const log = await machine()
    run(log, createCluster, system)
    run(log, submit('e1'))
    run(log, { type: 'workload.stop', id: 'e1' }, { ...ana, token: 'tok-1' })
    expect(() => run(log, { type: 'workload.stop', id: 'none' })).toThrow('none')
    const [created, submitted, stopped, refused] = await all(log)
    expect(created).toMatchObject({ seq: 1, actor: 'system', action: 'cluster.create' })
    expect(submitted).toMatchObject({
      seq: 2,
      index: 2,
      actor: 'user:ana',
      address: '10.0.0.9',
      request: 'r-1',
      action: 'experiment.create',
      object: { kind: 'experiment', id: 'e1' },
      decision: 'allowed',
      code: null,
      before: null,
      count: 1,
    })
    expect(stopped).toMatchObject({ token: 'tok-1', before: submitted?.after })
    expect(stopped?.after).not.toBe(submitted?.after)
    expect(refused).toMatchObject({
      action: 'workload.stop',
      decision: 'refused',
      code: 'not_found',
      before: null,
      after: null,
    })
    expect(faultIn(await all(log))).toBeUndefined()
  })

  it('the audit log omits changes that did not come from an API request', async () => {
    const log = await machine()
    run(log, createCluster, system, null)
    run(log, submit('e1'), ana, null)
    run(log, { type: 'workload.wait', id: 'e1', reason: because('busy', 'busy') }, system, null)
    expect(await all(log)).toEqual([])
    expect(log.state.auditHead.size).toBe(0)
  })

  it('records a denied request in the audit log with all its details', async () => {
    const log = await machine()
    const note: AuditNote = {
      at: '2026-01-01T00:00:01.000Z',
      actor: 'user:bob',
      token: null,
      address: '10.0.0.7',
      request: 'r-2',
      action: 'node.admin',
      object: { kind: 'node', id: 'node-1' },
      decision: 'refused',
      code: 'forbidden',
      text: message('audit.refused', { code: 'forbidden' }),
      count: 7,
    }
    run(log, { type: 'audit.note', notes: [note, { ...note, count: 1 }] }, system, null)
    expect(await all(log)).toMatchObject([
      { ...note, seq: 1, index: 1 },
      { seq: 2, count: 1 },
    ])
  })

  it.each([
    [
      'altered',
      (records: StoredAuditRecord[]) =>
        records.with(1, { ...(records[1] as StoredAuditRecord), actor: 'user:eve' }),
      'record 2 was altered',
    ],
    ['removed', (records: StoredAuditRecord[]) => records.toSpliced(1, 1), 'record 2 is missing'],
    [
      'removed, with later records renumbered',
      (records: StoredAuditRecord[]) =>
        records.toSpliced(1, 1).map((record, at) => ({ ...record, seq: at + 1 })),
      'record 2 does not follow record 1',
    ],
    [
      'forged with a recomputed digest',
      (records: StoredAuditRecord[]) => records.with(1, forged(records[1] as StoredAuditRecord)),
      'record 3 does not follow record 2',
    ],
  ] as const)('verifying the audit log detects a record that was %s', async (_, change, fault) => {
    const log = await machine()
    run(log, createCluster, system)
    for (const id of ['e1', 'e2', 'e3']) run(log, submit(id))
    expect(faultIn(change(await all(log)))).toContain(fault)
  })

  it('continues the same audit log on a replica restored from a snapshot', async () => {
    const log = await machine('a')
    const other = await machine('b')
    run(log, createCluster, system)
    run(log, submit('e1'))
    await log.flush(log.applied, [], false)
    run(log, submit('e2'))
    const { index, data } = log.snapshot()
    run(log, submit('e3'))
    await log.flush(log.applied, [], false)
    await other.restore(index, [], data)
    run(other, submit('e3'))
    expect(await all(other)).toEqual(await all(log))
    expect(other.digestAt(4)).toBe(log.digestAt(4))
  })

  it('filters and paginates audit records, including those not yet written to disk', async () => {
    const log = await machine()
    run(log, createCluster, system)
    for (const id of ['e1', 'e2']) run(log, submit(id))
    await log.flush(log.applied, [], false)
    run(log, submit('e3'))
    run(log, { type: 'workload.stop', id: 'e1' })
    const page = async (query: object) => {
      const { items, next } = await log.audit({ limit: 10, ...query })
      return [items.map(({ seq }) => seq), next]
    }
    expect(await page({})).toEqual([[5, 4, 3, 2, 1], null])
    expect(await page({ limit: 2 })).toEqual([[5, 4], 4])
    expect(await page({ limit: 2, before: 4 })).toEqual([[3, 2], 2])
    expect(await page({ actor: 'ana', limit: 3 })).toEqual([[5, 4, 3], 3])
    expect(await page({ actor: 'system' })).toEqual([[1], null])
    expect(await page({ object: 'experiment/e1' })).toEqual([[5, 2], null])
    expect(await page({ object: 'experiment', action: 'experiment.create' })).toEqual([[4, 3, 2], null])
    expect(await page({ action: 'experiment.' })).toEqual([[5, 4, 3, 2], null])
    expect(await page({ decision: 'refused' })).toEqual([[], null])
    expect(await page({ to: '2025-12-31T00:00:00Z' })).toEqual([[], null])
  })
})

function forged(record: StoredAuditRecord): StoredAuditRecord {
  const { sha256: _, ...rest } = { ...record, actor: 'user:eve' }
  const text = JSON.stringify([
    rest.seq,
    rest.at,
    rest.index,
    rest.actor,
    rest.token,
    rest.address,
    rest.request,
    rest.action,
    rest.object.kind,
    rest.object.id,
    rest.decision,
    rest.code,
    rest.text?.key ?? null,
    rest.text?.args ?? null,
    rest.before,
    rest.after,
    rest.count,
    rest.previous,
  ])
  return { ...rest, sha256: sha256(text) }
}
