import { Level } from 'level'
import { expect, test } from 'vitest'
import type { Archived } from '../../state/state.ts'
import { oldJob, openArchive } from '../testing/archive.ts'
import { totalsPrefix } from './index-rows.ts'
import { archiveOrder, ArchiveTable } from './archive-table.ts'
import type { Archive } from './archive.ts'
import { type Change, encode, operationOf, StateDamaged } from './record-checksum.ts'

type Opened = Awaited<ReturnType<typeof openArchive>>

/** Changes the closed database directly, and opens it again. */
async function reopen({ db, directory }: Opened, changes: (table: ArchiveTable) => Change[] = () => []) {
  await db.close()
  const raw = new Level<string, Buffer>(directory, { valueEncoding: 'buffer' })
  await raw.batch(changes(new ArchiveTable(raw)).map(operationOf))
  await raw.close()
  return openArchive(directory)
}

async function expectAnswers(archive: Archive, model: ReadonlyMap<number, Archived>) {
  const records = [...model].sort(([a], [b]) => b - a).map(([, record]) => record)
  const before = archiveOrder(oldJob(200).workload)
  const own = records.filter(({ workload }) => workload.owner === 'ana' && archiveOrder(workload) < before)
  expect(await Array.fromAsync(archive.select('owner', { key: 'ana', before }))).toEqual(own)
  expect(await Array.fromAsync(archive.entries('owner', { key: 'ana', before }))).toHaveLength(own.length)
  expect(await Array.fromAsync(archive.select('digest', { from: '', to: 'g' }))).toHaveLength(records.length)
  const logs = records.flatMap(({ tasks }) => tasks[0]?.log ?? [])
  const totals = Array.from(
    Map.groupBy(logs, ({ holders }) => holders.join()),
    ([holders, some]) => ({
      holders,
      items: 2 * some.length,
      bytes: 2 * some.reduce((sum, { bytes }) => sum + bytes, 0),
    }),
  )
  expect(new Set(await archive.totals('replicas'))).toEqual(new Set(totals))
}

test(
  'indexes and totals match the records through random changes, restarts, rollbacks and restores',
  { timeout: 60_000 },
  async () => {
    let seed = 1
    const random = (below: number) => (seed = (seed * 48_271) % 2_147_483_647) % below
    const model = new Map<number, Archived>()
    const randomChange = () => {
      const n = random(300)
      const record = oldJob(n, {
        owner: random(2) ? 'ana' : 'ana2',
        holders: ['a', `b${random(3)}`],
        bytes: random(99),
      })
      const kept = random(4) > 0
      if (kept) model.set(n, record)
      else model.delete(n)
      return { record, kept }
    }
    let store = await openArchive()
    for (let round = 0; round < 24; round++) {
      // Another version changes records without their indexes, and writes its own mark.
      if (round % 3 === 1)
        store = await reopen(store, (table) => [
          ...table.rowsOf(randomChange()),
          ['m!applied', encode({ applied: 1, digest: 0 })],
        ])
      void store.db.indexes.build()
      if (round === 19) await store.db.clear().then(() => model.clear())
      for (let flushes = 1 + random(5); flushes > 0; flushes--) {
        await store.flush()
        for (const { record, kept } of Array.from({ length: 15 }, randomChange)) store.change(record, kept)
      }
      await Promise.all([expectAnswers(store.read(), model), store.flush()])
      if (random(3) === 0) store = await reopen(store)
      await store.db.indexes.build()
      expect(store.db.indexes.isComplete).toBe(true)
      await expectAnswers(store.read(), model)
    }
    await store.flush()
    expect((await reopen(store)).db.indexes.isComplete).toBe(true)
  },
)

test('rebuilds a corrupt total instead of failing the flush', async () => {
  const first = await openArchive()
  first.change(oldJob(1))
  await first.flush()
  const store = await reopen(first, () => [
    [`${totalsPrefix('replicas')}{"holders":"node-1,node-2"}`, Buffer.from('damaged')],
  ])
  store.change(oldJob(2))
  await store.flush()
  await store.db.indexes.build()
  expect(await store.read().totals('replicas')).toEqual([{ holders: 'node-1,node-2', items: 4, bytes: 40 }])
})

test('does not trust the indexes after a crash during their repair', async () => {
  const first = await openArchive()
  for (let n = 0; n < 60; n++) first.change(oldJob(n))
  await first.flush()
  const damaged = await reopen(first, () => [
    [`${totalsPrefix('replicas')}{"holders":"node-1,node-2"}`, Buffer.from('damaged')],
  ])
  await expect(damaged.read().totals('replicas')).rejects.toThrow(StateDamaged)
  expect(await (await reopen(damaged)).read().totals('replicas')).toMatchObject([{ items: 120 }])
})
