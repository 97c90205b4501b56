import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { TrackingWrite } from '../../state/state.ts'
import { runId, writesOfRun } from '../testing/runs.ts'
import { parts, verifyAll } from './checksums.ts'
import { Connection } from './connection.ts'
import { failureOf, perform } from './operations.ts'
import { salvage } from './salvage.ts'

const directory = mkdtempSync(join(tmpdir(), 'salvage-'))
const file = join(directory, 'runs.db')
const ids = Array.from({ length: 12 }, (_, at) => runId(at))
let original: Buffer
let expected: string[]

const apply = (db: Connection, writes: TrackingWrite[]) =>
  perform(db, 'apply', [[{ writes, time: 1, resource_version: 9 }]])
const contentOf = (db: Connection, id: string) =>
  JSON.stringify([
    perform(db, 'run', [id]),
    perform(db, 'history', [id, 'loss', 1000]),
    perform(db, 'files', [id, '', 9]),
    perform(db, 'media', [[id], { key: 'note', max_entries: 1 }]),
  ])

function withFile<T>(work: (db: Connection) => T): T {
  const db = new Connection(file)
  try {
    return work(db)
  } finally {
    db.close()
  }
}

/** Changes the database without checksums. */
function changeDirectly(sql: string): void {
  writeFileSync(file, original)
  using db = new DatabaseSync(file)
  db.exec(sql)
}

/** Returns the runs that are reported as incomplete. All others must be unchanged. */
function salvaged(): string[] {
  const db = new Connection(':memory:')
  const lost = salvage(db, file, 9, [])
  verifyAll(db)
  for (const [at, id] of ids.entries()) if (!lost.includes(id)) expect(contentOf(db, id)).toBe(expected[at])
  expect(perform(db, 'applied', [])).toBe(9)
  expect(apply(db, writesOfRun(99))).toEqual([[null, null, null, null]])
  db.close()
  return lost
}

beforeAll(() => {
  expected = withFile((db) => {
    apply(
      db,
      ids.flatMap((_, at) => writesOfRun(at)),
    )
    return ids.map((id) => contentOf(db, id))
  })
  original = readFileSync(file)
})
afterAll(() => rmSync(directory, { recursive: true }))

it('covers every column of the run tracking database with a checksum', () => {
  const db = new Connection(':memory:')
  for (const [table, some] of Map.groupBy(Object.values(parts), (part) => part.table))
    expect(some.flatMap(({ columns }) => columns.split(' '))).toEqual(
      db.column('SELECT name FROM pragma_table_info(?)', table),
    )
})

it('repairing the tracking database reports every run that lost data to a zeroed page', () => {
  const counts: number[] = []
  for (let at = 0; at < original.length; at += 4096) {
    writeFileSync(file, Buffer.from(original).fill(0, at, at + 4096))
    expect(() => withFile(verifyAll)).toThrow()
    counts.push(salvaged().length)
  }
  // Only the few pages with the rows of many runs affect more than two.
  expect(counts.filter((count) => count > 2).length).toBeLessThan(8)
})

it('repairing the tracking database reports lost runs even if their indexes are also lost', () => {
  writeFileSync(file, Buffer.from(original).fill(0, 4 * 4096, 9 * 4096))
  const db = new Connection(':memory:')
  expect(salvage(db, file, 9, [])).toHaveLength(ids.length)
  expect(db.column('SELECT id FROM runs')).toEqual([])
})

it('rebuilds a destroyed tracking database if the Raft state still has all updates to runs', () => {
  writeFileSync(file, Buffer.alloc(original.length))
  const db = new Connection(':memory:')
  const batch = { writes: writesOfRun(0), time: 1, resource_version: 9, previous: 0, bytes: 1 }
  expect(salvage(db, file, 0, [batch])).toEqual([])
  expect(contentOf(db, runId(0))).toBe(expected[0])
})

it('recovers the older runs from a truncated tracking database file', () => {
  writeFileSync(file, original.subarray(0, -10_000))
  expect(salvaged()).not.toContain(ids[0])
})

it.each([
  ['a status', "UPDATE runs SET status = 'RUNNINF' WHERE n = 1", 1],
  ['a parameter', "UPDATE fields SET value = '0.3' WHERE run = 1 AND key = 'rate'", 1],
  ["a parameter's name", "UPDATE fields SET key = 'ratd' WHERE run = 1 AND key = 'rate'", 1],
  ["a file's size", 'UPDATE files SET bytes = 6 WHERE run = 1', 1],
  ["a chunk's range", 'UPDATE chunks SET max_step = 1 WHERE n = 1', 1],
  ['a media entry', 'UPDATE media SET time = 3 WHERE run = 1', 1],
  ['a latest value', 'UPDATE series SET last = -last WHERE run = 1', 0],
])('detects corruption of %s in the tracking database and recovers the other data', (_, sql, lost) => {
  changeDirectly(sql)
  expect(() => withFile((db) => contentOf(db, runId(0)))).toThrow('checksum mismatch')
  expect(withFile((db) => contentOf(db, runId(1)))).toBe(expected[1])
  expect(salvaged()).toEqual(ids.slice(0, lost))
})

it('still serves the metrics of a run that has lost only media', () => {
  changeDirectly('DELETE FROM media WHERE run = 1')
  const db = new Connection(':memory:')
  expect(salvage(db, file, 9, [])).toEqual([runId(0)])
  expect(perform(db, 'history', [runId(0), 'loss', 1000])).toHaveLength(400)
  expect(() => contentOf(db, runId(0))).toThrow('has lost some of its media')
})

it('lists the images in an old tracking database as media', () => {
  changeDirectly(`DROP TRIGGER any_batch; DROP TABLE checksums; DROP TABLE media;
    UPDATE files SET path = 'images/val#x%step%3%timestamp%7%a.png'`)
  expect(
    withFile((db) => perform(db, 'media', [[runId(0)], { key: 'val/x', max_entries: 1 }])),
  ).toMatchObject([{ steps: [3], entries: [{ time: 7 }] }])
})

it('the run tracking database returns no wrong data after a bit flips anywhere in its file', () => {
  for (let at = 0; at < original.length; at += 8179) {
    writeFileSync(file, Buffer.from(original).fill(original.readUInt8(at) ^ (1 << (at % 8)), at, at + 1))
    try {
      withFile(verifyAll)
    } catch (error) {
      expect(failureOf(error)).toMatchObject({ isCorrupt: true })
      salvaged()
      continue
    }
    expect(withFile((db) => ids.map((id) => contentOf(db, id)))).toEqual(expected)
  }
})

it.each([
  ['created', 'DROP TRIGGER any_batch; DROP TABLE checksums'],
  [
    'changed after a rollback',
    "UPDATE progress SET applied = 10; INSERT INTO fields VALUES (2, 'tag', 'a', NULL, 'b')",
  ],
])('the integrity check accepts a tracking database that an agent without checksums has %s', (_, sql) => {
  changeDirectly(sql)
  withFile(verifyAll)
  expect(withFile((db) => contentOf(db, runId(0)))).toBe(expected[0])
})

it.each([
  ['UPDATE series SET last = -last WHERE n = 1', 0],
  ['UPDATE chunks SET points = zeroblob(length(points)) WHERE n = 1', 1],
])('detects corruption in a tracking database that an older agent version wrote: %s', (sql, lost) => {
  changeDirectly(`DROP TRIGGER any_batch; DROP TABLE checksums; ${sql}`)
  expect(() => withFile(verifyAll)).toThrow('checksum mismatch')
  expect(salvaged()).toEqual(ids.slice(0, lost))
})

it("the run tracking database's checksums stay valid through updates and deletions", () => {
  const db = new Connection(':memory:')
  const id = runId(0)
  const changes: TrackingWrite[] = [
    ...writesOfRun(0),
    ...writesOfRun(0),
    {
      type: 'log',
      id,
      fields: [
        ['tag', 'a\0\ud800', '-0'],
        ['tag', '1', '1e18'],
        ['tag', '', ''],
      ],
      series: [],
    },
    { type: 'edit', id, change: { name: 'b', status: 'FINISHED', end_time: 5 } },
    { type: 'expire', id },
    { type: 'purge', id },
  ]
  for (const write of changes) {
    expect(apply(db, [write])).toEqual([[null]])
    contentOf(db, id)
    verifyAll(db)
  }
  expect(db.column('SELECT part FROM checksums')).toEqual([0, parts.progress.id, parts.usage.id])
})
