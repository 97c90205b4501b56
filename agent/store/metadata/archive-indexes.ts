// The indexes and totals that each node derives from its archive. They are written in the same batch as their record,
// and are neither replicated nor part of a snapshot.
import { crc32 } from 'node:zlib'
import type { DataAmount } from '../../../contract/cluster/data.ts'
import { largestPackedFile } from '../../../contract/trees/entry.ts'
import { gpuDaysOf } from '../../state/quotas/gpu-allocations.ts'
import { isStorageHolder } from '../../state/storage/output-storage.ts'
import { itemsOfTask, type StoredItem } from '../../state/storage/replicated-content.ts'
import { needsReplicas } from '../../state/storage/replication.ts'
import type { Archived } from '../../state/state.ts'
import { searchTextOf } from '../../../contract/workload/experiment-search.ts'
import { labelsOf } from './archive-search.ts'
import { sharingOf } from '../../state/resources/visibility.ts'

export interface IndexDefinition {
  keys(record: Archived): readonly string[]
  /** JSON that is stored with each key, for readers that do not need the whole record. */
  value?(record: Archived): unknown
}

/** Returns the logs, usage streams and outputs of a workload. */
export const itemsOfRecord = ({ workload, tasks }: Archived): StoredItem[] =>
  tasks.flatMap((task) => [...itemsOfTask(task, workload)])

/** Returns the IDs of an item's nodes, sorted and separated by commas. */
export const holdersKey = ({ holders }: Pick<StoredItem, 'holders'>): string =>
  String(holders.filter((holder) => !isStorageHolder(holder)).sort())

export const holdersOfKey = (key: string): string[] => (key ? key.split(',') : [])

/** Shortens a digest for the index. Readers must compare the whole digest. */
export const digestKey = (sha256: string): string => sha256.slice(0, 12)

const isLargeOutput = ({ category, bytes }: StoredItem) =>
  category === 'outputs' && bytes >= largestPackedFile

export const archiveIndexes = {
  owner: { keys: ({ workload }) => [workload.owner] },
  label: { keys: ({ workload }) => labelsOf(workload) },
  text: { keys: () => [''], value: ({ workload }) => searchTextOf(workload) },
  holders: { keys: (record) => itemsOfRecord(record).filter(needsReplicas).map(holdersKey) },
  digest: { keys: (record) => itemsOfRecord(record).map(({ sha256 }) => digestKey(sha256)) },
  /** The days on which a workload may have held GPUs. The value decides who may read it. */
  gpuDay: {
    keys: gpuDaysOf,
    value: ({ workload }) => ({
      workload: workload.id,
      owner: workload.owner,
      team: workload.spec.team ?? null,
      sharing: sharingOf(workload),
      isTrashed: !!workload.trashed,
    }),
  },
  /** The workloads that can make a user's storage differ from the running totals. */
  quota: {
    keys: (record) => (record.workload.trashed || itemsOfRecord(record).some(isLargeOutput) ? [''] : []),
  },
  /** Each category of data that a workload still has, and the time at which the workload ended. */
  expiry: {
    keys(record) {
      const { finished_at, created_at } = record.workload
      return itemsOfRecord(record).flatMap((item) =>
        item.bytes && needsReplicas(item) ? `${item.category} ${finished_at ?? created_at}` : [],
      )
    },
  },
} satisfies Record<string, IndexDefinition>
export type IndexName = keyof typeof archiveIndexes

/** The fields that all items of a group have in common. `holders` is a `holdersKey`. */
export interface Groups {
  replicas: { holders: string }
  usage: Pick<StoredItem, 'owner' | 'team' | 'category'> & { holders: string }
  teams: Pick<StoredItem, 'team' | 'category'>
}
export type Total<Name extends keyof Groups> = Groups[Name] & DataAmount

/** Each function returns the group in which an item counts, if any. */
export const archiveTotals: { [Name in keyof Groups]: (item: StoredItem) => Groups[Name] | false } = {
  replicas: (item) => needsReplicas(item) && { holders: holdersKey(item) },
  usage: ({ isFallback, owner, team, category, holders }) =>
    !isFallback && { owner, team, category, holders: holdersKey({ holders }) },
  teams: ({ isFallback, team, category }) => !isFallback && { team, category },
}

/** Raise this if an existing index or total changes its meaning. A new name is noticed without it. */
const revision = 3

/** A node rebuilds indexes that were written with another version. */
export const indexesVersion = crc32(
  String([revision, Object.keys(archiveIndexes), Object.keys(archiveTotals)]),
)
