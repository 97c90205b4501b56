import type { SourceOutputs } from '../workloads/rows.ts'
import { permits, ProblemError, type WorkloadSpec } from '../../../contract/index.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import { type ModelSource, type ModelVersion, splitModelRef } from '../../../contract/kinds/model.ts'
import { resourceOf, resourceRefs, resourceTarget } from '../core/references.ts'
import type { ResourceRow, State, StoredTree } from '../state.ts'
import { userActorOf } from '../users/user-ids.ts'

export interface StoredVersion extends Readonly<
  Omit<ModelVersion, 'model' | 'aliases' | 'files' | 'bytes' | 'missing'>
> {
  /** For a host path, its files have no content. */
  readonly tree: StoredTree
  /** Covers the names and content of the files, but not their times or how they are stored. */
  readonly digest: string
  /** Set if its repository on the hub is known to be public. Old rows lack this. */
  readonly is_ungated?: true
  /** All names of its repository, and the directory that the import removed from its paths. Old rows have neither. */
  readonly hub?: { readonly names: readonly string[]; readonly prefix: string }
}

export interface ModelStatus {
  /** Oldest first. */
  readonly versions: readonly StoredVersion[]
  readonly aliases: Readonly<Record<string, number>>
  /** The highest version ever registered. Numbers are not reused. */
  readonly last_version: number
}
export type ModelRow = ResourceRow<SpecOf<'model'>> & { readonly status: ModelStatus }
type Resources = Pick<State, 'resources'>

/** A model version with the facts that decide how it is served. `id` is `OWNER/NAME`. */
export type ResolvedModel = Pick<ModelVersion, 'version' | 'format' | 'file' | 'bytes'> & {
  readonly id: string
}

export const modelOf = (state: Resources, id: string) =>
  resourceOf(state, 'model', id) as ModelRow | undefined

export const allModels = ({ resources }: Resources) =>
  resourceRefs.find(resources, 'kind:model') as ModelRow[]

export const modelsOwnedBy = ({ resources }: Resources, owner: string) =>
  resourceRefs.find(resources, `owner:${owner}`).filter(({ kind }) => kind === 'model') as ModelRow[]

export const treesOfModel = ({ status }: ModelRow): StoredTree[] => status.versions.map(({ tree }) => tree)

export const aliasesOf = ({ status: { aliases } }: ModelRow, version: number): string[] =>
  Object.keys(aliases).filter((alias) => aliases[alias] === version)

/** Looks up a version by its number, an alias or `latest`. */
export function selectVersion({ status }: ModelRow, selector: string): StoredVersion | undefined {
  if (selector === 'latest') return status.versions.at(-1)
  const wanted = Object.hasOwn(status.aliases, selector) ? String(status.aliases[selector]) : selector
  return status.versions.find(({ version }) => String(version) === wanted)
}

/** Looks up `OWNER/NAME[@VERSION|@ALIAS]` without an access check. A bare ID means the latest version. */
export function resolveModel(state: Resources, ref: string): ResolvedModel | undefined {
  const { model: id, version } = splitModelRef(ref)
  const row = modelOf(state, id)
  const found = row && selectVersion(row, version)
  return (
    found && { id, version: found.version, format: found.format, file: found.file, bytes: found.tree.bytes }
  )
}

export function mayReadModel(state: State, user: string, row: ResourceRow): boolean {
  const actor = userActorOf(state, user)
  return !!actor && permits(actor, 'model:read', resourceTarget(row))
}

/** Looks up `OWNER/NAME[@VERSION|@ALIAS]`. Returns undefined if it does not exist or the user may not read it. */
export function readableVersion(state: State, user: string, ref: string): StoredVersion | undefined {
  const { model, version } = splitModelRef(ref)
  const row = modelOf(state, model)
  return row && mayReadModel(state, user, row) ? selectVersion(row, version) : undefined
}

/** Like `readableVersion`, without an access check. */
export function versionOf(state: Resources, ref: string): StoredVersion | undefined {
  const { model, version } = splitModelRef(ref)
  const row = modelOf(state, model)
  return row && selectVersion(row, version)
}

/** Returns the host path of a version whose files the cluster does not store. */
export const hostPathOfVersion = (version: StoredVersion | undefined): string | undefined =>
  version?.source.kind === 'host' ? version.source.path : undefined

/** Adds the host paths to a spec's pinned models, for the scheduler and the container policy. */
export function withModelPaths<Spec extends Pick<WorkloadSpec, 'models'>>(
  state: Resources,
  spec: Spec,
): Spec {
  const models = spec.models?.map(({ path: _, ...mount }) => {
    const path = hostPathOfVersion(versionOf(state, mount.model))
    return path ? { ...mount, path } : mount
  })
  return models ? { ...spec, models } : spec
}

/** Throws ProblemError `invalid_spec` if a model on a host path is meant for a compute cluster. */
export function checkModelLocation(state: Resources, ref: string, cluster: string | undefined): void {
  const path = cluster && hostPathOfVersion(versionOf(state, ref))
  if (path)
    throw new ProblemError(
      'invalid_spec',
      `Model ${ref} is on the host path ${path}, which compute cluster ${cluster} cannot mount.`,
      { hint: 'Upload the model, or run on your own nodes with --cluster local.' },
    )
}

export const mayBeGated = ({ status }: ModelRow): boolean =>
  status.versions.some(({ source, is_ungated }) => source.kind === 'hub' && !is_ungated)

/** Returns a version as the API shows it. */
export function versionView(
  row: ModelRow,
  { tree, digest: _, is_ungated: _ungated, hub: _hub, ...fields }: StoredVersion,
): ModelVersion {
  const aliases = aliasesOf(row, fields.version).sort()
  return {
    model: row.id,
    ...fields,
    aliases,
    files: tree.files,
    bytes: tree.bytes,
    ...(!tree.holders.length && { missing: true }),
  }
}

/** Throws ProblemError `invalid_spec` if a spec mounts a model that its owner cannot read. */
export function checkModels(state: State, { models = [], cluster }: WorkloadSpec, owner: string): void {
  for (const [at, { model }] of models.entries())
    if (!readableVersion(state, owner, model))
      throw new ProblemError('invalid_spec', `Model ${model} does not exist, or ${owner} cannot read it.`, {
        errors: [{ pointer: `/models/${at}`, message: `model ${model} not found` }],
      })
  for (const { model } of models) checkModelLocation(state, model, cluster)
}

/** The files of a new version. `tree.stored` counts against the storage quota of the model's owner. */
export interface VersionContent {
  readonly tree: Pick<StoredTree, 'sha256' | 'holders' | 'stored'>
  readonly source: ModelSource
  readonly is_ungated?: boolean
  readonly hub?: StoredVersion['hub']
  readonly outputs?: SourceOutputs
  /** The tree is that of an upload or of another version. */
  readonly reuses_tree?: boolean
  /** For the files of a run. Throws ProblemError `conflict` if it no longer has them. */
  readonly recheckRun?: () => Promise<RunCheck>
}

/** A run had its files after the log entry `index`. `ids` also has the run that it would be purged with. */
export interface RunCheck {
  readonly ids: readonly string[]
  readonly index: number
}
