import { hash } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import type { Archived } from '../../state/state.ts'
import { NewestArchive } from '../metadata/archive.ts'
import { StateDb } from '../metadata/state-db.ts'

/** Returns a job with a log and outputs of `bytes` each. It ended `n` minutes into 2020. */
export function oldJob(
  n: number,
  { owner = 'ana', holders = ['node-1', 'node-2'], bytes = 10 } = {},
): Archived {
  const id = `job${n}`
  const at = new Date(Date.UTC(2020, 0, 1, 0, n)).toISOString()
  const ended = { state: 'Succeeded', created_at: at, finished_at: at }
  const stored = (kind: string) => ({ files: 1, bytes, holders, sha256: hash('sha256', id + kind) })
  const task = {
    ...ended,
    id: `${id}-worker-0`,
    workload: id,
    attempt: 1,
    gpus: [],
    resources: { gpu: 0 },
    log: stored('log'),
    artifacts: stored('tree'),
  }
  const spec = { name: id, tags: [], roles: {} }
  return {
    workload: { ...ended, id, name: id, kind: 'experiment', owner, spec, tasks: [task.id] },
    tasks: [task],
  } as unknown as Archived
}

/** Opens an archive in LevelDB for the current test. */
export async function openArchive(existing?: string) {
  const directory = existing ?? (await mkdtemp(join(tmpdir(), 'archive-')))
  const db = await StateDb.open(directory)
  onTestFinished(() => db.close().then(() => rm(directory, { recursive: true, force: true })))
  await db.load()
  const newest = new NewestArchive(db.archive, db.indexes)
  return {
    directory,
    db,
    read: () => newest.at(1),
    change: (record: Archived, kept = true) =>
      newest.change(new Map([[record.workload.id, { record, kept }]])),
    async flush() {
      const { unwritten } = newest
      await db.write({
        applied: 1,
        staged: db.takeStaged(),
        events: [],
        archived: unwritten.values(),
        sessions: [],
        sync: false,
      })
      newest.written(unwritten)
    },
  }
}
