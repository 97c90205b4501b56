import { Map as ImmutableMap } from 'immutable'
import { archiveOrder, type ArchiveTable, type Finder, type Reading } from './archive-table.ts'
import type { Archived, TaskRow } from '../state/state.ts'
import type { ArchiveChange } from '../state/transaction.ts'

/** Experiments that ended long ago, as they are after an entry. */
export interface Archive {
  /** That entry. */
  readonly applied: number
  /** The newest first; by id there is one at most. */
  find(by: Finder, value: string, limit?: number): Promise<readonly Archived[]>
  /** All of them, or those after a place in their order (`archiveOrder`); as it is at the call, however late it is read. */
  newestFirst(before?: string): Reading
}

/** An experiment's id begins those of its tasks: it is one of these. */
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
  name: ({ workload }, value) => workload.name === value,
  code: ({ workload }, value) => workload.spec.code?.upload === value,
}

/** The archive in LevelDB, with what has not been written there yet. */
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

  /** These are in LevelDB now; what changed since is not. */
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
        const newer = keptIn(unwritten).filter((record) => matches[by](record, value))
        const older = await table.find(by, value, limit + unwritten.size)
        return [...newer, ...older.filter(({ workload }) => !unwritten.has(workload.id))]
          .toSorted(newestOf)
          .slice(0, limit)
      },
      newestFirst(before) {
        const newer = keptIn(unwritten).filter(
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

const keptIn = (changes: Changes) =>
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
