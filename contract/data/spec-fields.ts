// The fields of a spec that name data: datasets, storages, downloads and SQL queries.
import { z } from 'zod'
import type { FieldError } from '../api/problem-schema.ts'
import { isWithin, type Mount } from '../cluster/policy.ts'
import { text } from '../grammar/text.ts'
import { DatasetMount, DatasetMountsInput, formatDatasetMount } from '../kinds/dataset.ts'
import { refPattern } from '../kinds/define.ts'
import { Localized, LocalizedInput } from './sources.ts'

const StorageRef = z
  .string({ error: 'expected the name of a storage' })
  .regex(refPattern, 'expected NAME or OWNER/NAME')

export const dataInput = {
  datasets: DatasetMountsInput,
  storages: z
    .array(StorageRef)
    .max(8, 'expected at most 8 storages')
    .optional()
    .describe(
      'Storages whose address and your credentials the tasks get. Those with a URL in the command or in a variable are added.',
    ),
  localize_artifacts: LocalizedInput,
  query: text(64 * 1024)
    .trim()
    .min(1, 'expected an SQL query')
    .optional()
    .describe('For the type sql: a query over the datasets, or over the PostgreSQL database in `storages`.'),
}
type DataInput = z.output<z.ZodObject<typeof dataInput>>

/** A storage that tasks can use. Its address is read when a task starts. */
export const StorageUse = z.strictObject({
  storage: z.string().describe('Stored as OWNER/NAME.'),
  path: z.string().optional().describe('The host path of an NFS storage. It is mounted at the same path.'),
})
export type StorageUse = z.output<typeof StorageUse>

export const dataFields = {
  datasets: z.array(DatasetMount).optional(),
  storages: z.array(StorageUse).optional(),
  localize_artifacts: z.array(Localized).optional(),
  query: z.string().optional(),
}
export type DataFields = z.output<z.ZodObject<typeof dataFields>>

/** Returns the stored form of the fields that are set. */
export const dataFieldsOf = ({ datasets, storages, localize_artifacts, query }: DataInput): DataFields => ({
  ...(datasets?.length && { datasets }),
  ...(storages?.length && { storages: storages.map((storage) => ({ storage })) }),
  ...(localize_artifacts?.length && { localize_artifacts }),
  ...(query && { query }),
})

/**
 * Converts the stored fields back to input, and removes the host mounts that they have added. Downloads are fetched
 * again, and datasets stay at their versions.
 */
export function dataToInput<T extends DataFields & { mounts?: Mount[] | undefined }>({
  datasets,
  storages,
  localize_artifacts,
  mounts,
  ...rest
}: T) {
  const added = [...(datasets ?? []).map(({ target }) => target), ...(storages ?? []).map(({ path }) => path)]
  const own = mounts?.filter(({ target }) => !added.includes(target))
  return {
    ...rest,
    ...(own?.length && { mounts: own }),
    ...(datasets && { datasets: datasets.map(formatDatasetMount) }),
    ...(storages && { storages: storages.map(({ storage }) => storage) }),
    ...(localize_artifacts && {
      localize_artifacts: localize_artifacts.map(({ url, target }) => ({ url, target })),
    }),
  }
}

/** Returns an error for each dataset or download whose target overlaps another mount. */
export function faultsOfData(
  input: DataInput &
    Partial<Record<'mounts' | 'inputs' | 'models' | 'volumes', readonly { target: string }[] | undefined>>,
): FieldError[] {
  const { mounts = [], inputs = [], models = [], volumes = [] } = input
  const taken = [...mounts, ...inputs, ...models, ...volumes].map(({ target }) => target)
  return (['datasets', 'localize_artifacts'] as const).flatMap((field) =>
    (input[field] ?? []).flatMap(({ target }, at) => {
      const other = taken.find((one) => isWithin(one, target) || isWithin(target, one))
      taken.push(target)
      const message = `the target ${target} overlaps ${other}; use a separate target`
      return other ? [{ pointer: `/${field}/${at}`, message }] : []
    }),
  )
}
