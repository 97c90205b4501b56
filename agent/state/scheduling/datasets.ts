import { hash } from 'node:crypto'
import type { Affinity, Constraint, WorkloadSpec } from '../../../contract/index.ts'
import type { DatasetMount } from '../../../contract/kinds/dataset.ts'
import type { NodeRow } from '../state.ts'

/** Returns the name under which nodes report that they have cached this data. Host paths are not cached. */
export const cacheKeyOf = ({
  upload,
  storage,
  url,
}: Pick<DatasetMount, 'upload' | 'storage' | 'url'>): string =>
  hash('sha256', upload ?? `${storage} ${url}`).slice(0, 16)

/** Returns preferences for the nodes that have a workload's datasets. Users cannot write these themselves. */
export const cacheAffinities = ({ datasets = [] }: WorkloadSpec): Affinity[] =>
  datasets
    .filter(({ path }) => !path)
    .map((mount) => ({ attribute: 'dataset', operator: 'exists', values: [cacheKeyOf(mount)], weight: 1 }))

export const isCacheConstraint = ({ attribute }: Constraint): boolean => attribute === 'dataset'

export const hasCached = ({ datasets }: NodeRow, key = ''): boolean => datasets?.includes(key) ?? false

/** Returns the uploads that a spec mounts besides its code. */
export const dataUploadsOf = ({ datasets = [], localize_artifacts = [] }: WorkloadSpec): string[] =>
  [...datasets, ...localize_artifacts].flatMap(({ upload }) => upload ?? [])

/** Returns the IDs of the datasets that a spec mounts. */
export const datasetsOf = ({ datasets = [] }: WorkloadSpec): string[] => [
  ...new Set(datasets.map(({ dataset }) => dataset.replace(/@\d+$/, ''))),
]
