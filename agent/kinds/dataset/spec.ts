// Resolves the datasets and storages of a spec at submission.
import {
  type Actor,
  failedWith,
  invalidSpecField,
  isWithin,
  type Mount,
  ProblemError,
  type WorkloadSpec,
} from '../../../contract/index.ts'
import type { StorageUse } from '../../../contract/data/spec-fields.ts'
import { parseDataUrl, storageUrls } from '../../../contract/data/url.ts'
import { type DatasetMount, datasetName } from '../../../contract/kinds/dataset.ts'
import { userOf } from '../../api/access/actors.ts'
import type { ServiceDeps } from '../../api/context.ts'
import type { State } from '../../state/state.ts'
import { missingData } from '../../../contract/cluster/backup.ts'
import {
  credentialsFor,
  hostPathOf,
  loginFor,
  type SecretRow,
  mountRuleFor,
  readableStorage,
  type StorageRow,
  storagesFor,
} from '../../state/storage/storages.ts'
import { authorizeOwn } from '../../api/access/authorize.ts'
import { present } from '../../api/present.ts'
import { findVersion } from '../../api/resources.ts'
import { namedStorage } from '../../api/data/named-storage.ts'

/** Pins datasets to their versions, and adds the host mounts that data needs. Throws ProblemError `invalid_spec` or `forbidden`. */
export async function withData(
  { cluster }: ServiceDeps,
  actor: Actor,
  spec: WorkloadSpec,
): Promise<WorkloadSpec> {
  const words = Object.values(spec.roles).flatMap(({ command, env }) => [...command, ...Object.values(env)])
  const urls = [...new Set(words.join(' ').match(storageUrls))]
    .slice(0, 64)
    .filter((url) => !('error' in parseDataUrl(url)))
  if (!spec.datasets && !spec.storages && !urls.length) return spec
  await cluster.barrier()
  const state = cluster.state()
  const datasets = (spec.datasets ?? []).map((mount, at) =>
    inField(`/datasets/${at}`, () => pinDataset(state, actor, mount)),
  )
  const named = (spec.storages ?? []).map(({ storage }, at) =>
    inField(`/storages/${at}`, () => namedStorage(actor, state, storage)),
  )
  const storages = withMentioned(state, userOf(actor), named, urls).map((row) => useOf(state, actor, row))
  const mounts: Mount[] = [
    ...(spec.mounts ?? []),
    ...datasets.flatMap(({ path, target }) => (path ? [{ path, target, read_only: true }] : [])),
    ...storages.flatMap(({ path }) =>
      path ? [{ path, target: path, read_only: mountRuleFor(state, userOf(actor), path).read_only }] : [],
    ),
  ]
  const resolved = {
    ...spec,
    ...(datasets.length && { datasets }),
    ...(storages.length && { storages }),
    ...(mounts.length && { mounts }),
  }
  checkShares(storages, mounts)
  if (spec.type === 'sql') checkTables(datasets)
  return resolved
}

/** Reports a name that was not found as an error of its field. */
function inField<T>(pointer: string, find: () => T): T {
  try {
    return find()
  } catch (error) {
    if (!failedWith(error, 'not_found')) throw error
    const message = error.message.replace(/^./, (first) => first.toLowerCase()).replace(/\.$/, '')
    throw new ProblemError('invalid_spec', error.message, {
      errors: [{ pointer, message }],
      hint: error.hint,
    })
  }
}

function pinDataset(state: State, actor: Actor, { dataset, target }: DatasetMount): DatasetMount {
  authorizeOwn(actor, 'dataset:read')
  const { id, version, spec } = findVersion(actor, state, 'dataset', dataset)
  const pinned = { dataset: `${id}@${version}`, target }
  if (spec.upload && !state.blobs.has(spec.upload))
    throw missingData(`Dataset ${pinned.dataset}`, 'Upload its files again.')
  if (!spec.url) return { ...pinned, upload: spec.upload }
  const storage = spec.storage ? readableStorage(state, userOf(actor), spec.storage) : undefined
  const path = hostPathOf(spec.url, storage)
  if (path) mountRuleFor(state, userOf(actor), path)
  else
    checkUse(
      actor,
      storage
        ? credentialsFor(state, userOf(actor), storage.spec.url)
        : loginFor(state, userOf(actor), spec.url),
    )
  return { ...pinned, ...(path ? { path } : present({ url: spec.url, storage: spec.storage })) }
}

/** Clients read one set of variables for each type, so a task can have only one storage of a type, except for NFS. */
function withMentioned(
  state: State,
  user: string,
  named: readonly StorageRow[],
  urls: readonly string[],
): StorageRow[] {
  const mentioned = storagesFor(state, user, urls, named)
  const extra = mentioned.filter(({ spec }) => !named.some((row) => row.spec.type === spec.type))
  const all = [...new Map([...named, ...extra].map((row) => [row.id, row])).values()]
  for (const [type, rows] of Map.groupBy(all, ({ spec }) => spec.type))
    if (type !== 'nfs' && rows.length > 1)
      throw new ProblemError(
        'invalid_spec',
        `A task can use only one ${type} storage, but the spec matches ${rows
          .slice(0, 5)
          .map(({ id }) => id)
          .join(' and ')}.`,
        {
          hint: 'Choose one with --storage, or with `storages` in the spec. Mount data from the other as a dataset.',
        },
      )
  return all
}

function useOf(state: State, actor: Actor, { id, spec }: StorageRow): StorageUse {
  if (spec.type === 'nfs') return { storage: id, path: spec.url }
  const secret = credentialsFor(state, userOf(actor), spec.url)
  checkUse(actor, secret)
  if (!secret && spec.type === 'postgres')
    throw new ProblemError('invalid_spec', `You have no credentials for the database ${id}.`, {
      hint: `Run \`submarine storage login ${id}\`.`,
    })
  return { storage: id }
}

/** A token that may not use secrets must not get them through a task. */
function checkUse(actor: Actor, secret: SecretRow | undefined): void {
  if (secret) authorizeOwn(actor, 'secret:use')
}

/** Docker would create the inner mount point in a host directory that other tasks can change at the same time. */
function checkShares(storages: readonly StorageUse[], mounts: readonly Mount[]): void {
  for (const { storage, path } of storages)
    if (path && mounts.filter(({ target }) => isWithin(path, target) || isWithin(target, path)).length > 1)
      throw new ProblemError(
        'invalid_spec',
        `The storage ${storage} is mounted at ${path}, which overlaps another mount.`,
        {
          hint: 'Give the other mount a separate target.',
        },
      )
}

function checkTables(datasets: readonly DatasetMount[]): void {
  const names = datasets.map(({ dataset }) => datasetName(dataset))
  const twice = names.findIndex((name, at) => names.indexOf(name) !== at)
  if (twice >= 0)
    throw invalidSpecField(`/datasets/${twice}`, `two datasets would be the table ${names[twice]}`)
}
