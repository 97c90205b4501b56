import { Map as ImmutableMap } from 'immutable'
import { archiveOrder, type ArchiveTable, type Finder, type Reading } from './archive-table.ts'
import type { Archived, State, TaskRow } from '../../state/state.ts'
import type { ArchiveChange } from '../../state/transaction.ts'
import { borrowedHolders } from '../../state/output-storage.ts'
import { datasetsOf } from '../../state/datasets.ts'

/** The archived experiments as of one log entry. */
export interface Archive {
  /** The index of that entry. */
  readonly applied: number
  /** Returns the matches, newest first. An ID has at most one. */
  find(by: Finder, value: string, limit?: number): Promise<readonly Archived[]>
  /** Iterates over a snapshot taken at the call, newest first, starting before the given `archiveOrder` key. */
  newestFirst(before?: string): Reading
}

/** Returns the possible experiment IDs of a task, which are the prefixes of the task ID. */
export const ownersOf = (task: string): string[] => {
  const parts = task.split('-')
  return parts.slice(1).map((_, at) => parts.slice(0, at + 1).join('-'))
}

export async function archivedTask(archive: Archive, task: string): Promise<TaskRow | undefined> {
  const owners = await Promise.all(ownersOf(task).map((id) => archive.find('id', id)))
  return owners
    .flat()
    .flatMap(({ tasks }) => tasks)
    .find(({ id }) => id === task)
}

type Changes = ImmutableMap<string, ArchiveChange>

const matches: Record<Finder, (record: Archived, value: string) => boolean> = {
  id: ({ workload }, value) => workload.id === value,
  name: ({ workload }, value) => !workload.trashed && workload.name === value,
  code: ({ workload }, value) =>
    workload.spec.code?.upload === value || !!workload.flow?.uploads.includes(value),
  parent: ({ workload }, value) => workload.parent === value,
  resume: ({ workload }, value) => workload.spec.resume === value,
  borrowed: ({ tasks }, value) => borrowedHolders(tasks).includes(value),
  dataset: ({ workload }, value) => !workload.trashed && datasetsOf(workload.spec).includes(value),
}

/** The archive in LevelDB, combined with changes that have not been written yet. */
export class NewestArchive {
  readonly #table: ArchiveTable
  #unwritten: Changes = ImmutableMap()

  constructor(table: ArchiveTable) {
    this.#table = table
  }

  get unwritten(): Changes {
    return this.#unwritten
  }

  change(changes: ReadonlyMap<string, ArchiveChange>): void {
    this.#unwritten = this.#unwritten.merge(changes)
  }

  /** Marks these changes as written. Later changes stay pending. */
  written(changes: Changes): void {
    this.#unwritten = this.#unwritten.filter((change, id) => changes.get(id) !== change)
  }

  forget(): void {
    this.#unwritten = ImmutableMap()
  }

  at(applied: number): Archive {
    const table = this.#table
    const unwritten = this.#unwritten
    return {
      applied,
      async find(by, value, limit = 20) {
        const newer = storedIn(unwritten).filter((record) => matches[by](record, value))
        const older = await table.find(by, value, limit + unwritten.size)
        return [...newer, ...older.filter(({ workload }) => !unwritten.has(workload.id))]
          .toSorted(newestOf)
          .slice(0, limit)
      },
      newestFirst(before) {
        const newer = storedIn(unwritten).filter(
          ({ workload }) => before === undefined || archiveOrder(workload) < before,
        )
        const older = table.newestFirst(before)
        return {
          [Symbol.asyncIterator]: () => merged(newer.toSorted(newestOf), older, unwritten),
          close: () => older.close(),
        }
      },
    }
  }
}

const storedIn = (changes: Changes) =>
  [...changes.values()].filter(({ kept }) => kept).map(({ record }) => record)

const newestOf = (a: Archived, b: Archived) => (archiveOrder(a.workload) > archiveOrder(b.workload) ? -1 : 1)

async function* merged(
  newer: readonly Archived[],
  older: AsyncIterable<Archived>,
  changed: Changes,
): AsyncGenerator<Archived> {
  let next = 0
  for await (const record of older) {
    if (changed.has(record.workload.id)) continue
    for (; newer[next] && newestOf(newer[next] as Archived, record) < 0; next++) yield newer[next] as Archived
    yield record
  }
  yield* newer.slice(next)
}

/** Yields the workloads in memory and in the archive, as of one moment. */
export async function* allWorkloads(cluster: {
  state(): State
  archive(): Archive
}): AsyncGenerator<Archived> {
  const state = cluster.state()
  yield* cluster.archive().newestFirst()
  for (const workload of state.workloads.values())
    yield { workload, tasks: workload.tasks.flatMap((id) => state.tasks.get(id) ?? []) }
}
