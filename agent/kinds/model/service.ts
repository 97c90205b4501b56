import {
  type Actor,
  type ExperimentSpec,
  failedWith,
  permits,
  ProblemError,
} from '../../../contract/index.ts'
import {
  ModelAlias,
  type ModelRegistration,
  type ModelVersion,
  type ModelVersionFields,
  type ModelVersionPatch,
  splitModelRef,
} from '../../../contract/kinds/model.ts'
import { nameOf } from '../../../contract/trees/path.ts'
import {
  authorize,
  authorizeOwn,
  findExperiment,
  isOthersName,
  ownTarget,
} from '../../api/access/authorize.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { noteView } from '../../api/views.ts'
import { stateWarning } from '../../api/workloads/inputs.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import { awaitConsistency, type Consistency, type ServiceDeps } from '../../api/context.ts'
import type { PageQuery } from '../../api/paging.ts'
import { checkPathParameter } from '../../api/path-parameter.ts'
import { authorizePut, findResource } from '../../api/resources.ts'
import { callerOf, confinedError, reaches } from '../tracking/caller.ts'
import { missingData } from '../../../contract/cluster/backup.ts'
import type { RunFiles } from '../tracking/files.ts'
import {
  archiveDownload,
  type Download,
  fileDownload,
  listTree,
  type TreeQuery,
} from '../../api/tree-files.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import {
  checkModelLocation,
  type ModelRow,
  type VersionContent,
  versionView,
  withModelPaths,
} from '../../state/resources/models.ts'
import { resourceTarget } from '../../state/core/references.ts'
import type { Lease } from '../../store/store.ts'
import { TreeView } from '../../store/trees/view.ts'
import { detectFormat } from './format.ts'
import { downloadFromHost } from './host-path.ts'
import { addVersion, contentOf } from './register.ts'
import { existing } from './state.ts'
import { applyPlan, type PlannedDeletion } from '../../api/deletion/plan.ts'
import { planVersionDeletion, type VersionDeletionOptions } from './deletion.ts'
import type { Dependant } from '../../../contract/data/deletion.ts'
import { dependantViews } from '../../api/deletion/dependants.ts'
import { dependantsOfResource } from '../../state/deletion/dependants.ts'

/** `model` is `NAME` or `OWNER/NAME`, and `version` is a number, an alias or `latest`. */
type VersionRef = ReturnType<typeof splitModelRef>

/** The model operations that the generic resource service lacks. */
export class ModelService {
  readonly #deps: ServiceDeps
  readonly #runFiles: RunFiles
  readonly #registering = new UserSlots(2, 'model registrations in progress on one agent', 32)

  constructor(deps: ServiceDeps, runFiles: RunFiles) {
    this.#runFiles = runFiles
    this.#deps = deps
  }

  async versions(actor: Actor, model: string, consistency: Consistency): Promise<{ items: ModelVersion[] }> {
    const row = await findModel(this.#deps.cluster, actor, model, 'read', consistency)
    return { items: row.status.versions.map((one) => versionView(row, one)).reverse() }
  }

  async version(
    actor: Actor,
    { model, version }: VersionRef,
    consistency: Consistency,
  ): Promise<ModelVersion> {
    const row = await findModel(this.#deps.cluster, actor, model, 'read', consistency)
    return versionView(row, existing(row, version))
  }

  async register(
    actor: Actor,
    model: string,
    { from, ...fields }: ModelRegistration,
    idempotencyKey?: string,
  ) {
    const { cluster } = this.#deps
    // A task can register only the files of a run.
    const caller = 'run' in from ? callerOf(cluster.state(), actor, 'model:create') : undefined
    const user = caller?.user ?? actor
    const team = caller?.isConfined ? caller.job?.workload.spec.team : fields.team
    const { before } = await authorizePut(cluster, user, 'model', model, team ?? null)
    if (caller?.isConfined && !(before ? reaches(caller, before) : team))
      throw confinedError(`model ${model}`)
    const content = (lease: Lease) =>
      'run' in from
        ? this.#runFiles.asVersion(lease, actor, from.run, from.path)
        : 'experiment' in from
          ? this.#resultOf(lease, actor, from)
          : contentOf({ ...this.#deps, lease }, actor, from)
    return this.add(user, model, content, { ...fields, team }, idempotencyKey)
  }

  /** Returns an experiment's outputs, or its logged model if they have no model. Autologging saves no outputs. */
  async #resultOf(
    lease: Lease,
    actor: Actor,
    from: Extract<ModelRegistration['from'], { experiment: string }>,
  ) {
    const outputs = contentOf({ ...this.#deps, lease }, actor, from)
    const hasModel = await outputs.then(
      async ({ tree }) =>
        !!from.path || (await detectFormat(await TreeView.open(this.#deps.blobs, tree))).format !== 'other',
      (error: unknown) => {
        if (failedWith(error, 'not_found')) return false
        throw error
      },
    )
    const logged = !hasModel && (await this.#loggedModel(actor, from.experiment, from.path))
    if (!logged) return outputs
    const content = await this.#runFiles.asVersion(lease, actor, logged.id)
    const warnings = logged.warnings.map(noteView)
    return warnings.length ? { ...content, source: { ...content.source, warnings } } : content
  }

  async #loggedModel(
    actor: Actor,
    experiment: string,
    name?: string,
  ): Promise<{ id: string; warnings: Message[] } | undefined> {
    try {
      const { row, state } = await findExperiment(
        this.#deps.cluster,
        actor,
        'artifact:read',
        experiment,
        'local',
      )
      if (isOthersName(actor, experiment, row)) return undefined
      const result = row.flow?.progress.result
      if (result) return await this.#loggedModel(actor, result, name)
      const id = await this.#runFiles.modelLoggedBy(actor, row.id, name)
      return id ? { id, warnings: stateWarning(state, row) } : undefined
    } catch (error) {
      if (failedWith(error, 'not_found') || failedWith(error, 'forbidden')) return undefined
      throw error
    }
  }

  /** Adds a version when it is the actor's turn. `content` must check the actor's access to the files. */
  add(
    actor: Actor,
    model: string,
    content: (lease: Lease) => Promise<VersionContent>,
    fields: ModelVersionFields,
    idempotencyKey?: string,
  ) {
    return this.#registering.run(actor, async () => {
      using lease = this.#deps.blobs.lease()
      return await addVersion(this.#deps, actor, model, await content(lease), fields, idempotencyKey)
    })
  }

  async edit(actor: Actor, ref: VersionRef, patch: ModelVersionPatch): Promise<ModelVersion> {
    const row = await findModel(this.#deps.cluster, actor, ref.model, 'edit')
    const { version } = existing(row, ref.version)
    await this.#deps.cluster.propose({ type: 'model.edit_version', id: row.id, version, patch }, actor)
    return this.#written(actor, row.id, version)
  }

  async delete(actor: Actor, ref: VersionRef, options: VersionDeletionOptions = {}): Promise<void> {
    await applyPlan(await this.planDeletion(actor, ref, options), options)
  }

  async planDeletion(
    actor: Actor,
    ref: VersionRef,
    options: VersionDeletionOptions,
  ): Promise<PlannedDeletion> {
    const row = await findModel(this.#deps.cluster, actor, ref.model, 'delete')
    return planVersionDeletion(this.#deps.cluster, actor, row, existing(row, ref.version), options)
  }

  /** A reader of a model sees only the work that they can read. */
  async dependants(actor: Actor, model: string, alias?: string): Promise<{ items: Dependant[] }> {
    const row = await findModel(this.#deps.cluster, actor, model, 'read')
    const state = this.#deps.cluster.state()
    const target = { name: alias ? `${row.id}@${alias}` : row.id, access: resourceTarget(row) }
    const all = dependantViews(actor, state, dependantsOfResource(state, row, alias), target, () => false)
    return { items: all.filter(({ name }) => name !== null || permits(actor, 'model:edit', target.access)) }
  }

  async setAlias(actor: Actor, model: string, alias: string, version: number): Promise<ModelVersion> {
    return this.#written(actor, await this.alias(actor, model, alias, version), version)
  }

  /** Points an alias to a version, or removes it if that is null. Returns the model's ID. */
  async alias(actor: Actor, model: string, alias: string, version: number | null): Promise<string> {
    const { id } = await findModel(this.#deps.cluster, actor, model, 'edit')
    checkPathParameter(ModelAlias, alias, 'alias')
    await this.#deps.cluster.propose({ type: 'model.alias', id, alias, version }, actor)
    return id
  }

  async files(actor: Actor, ref: VersionRef, query: PageQuery & TreeQuery) {
    const { view } = await this.#open(actor, ref, query.path)
    return { ...(await listTree(view, query)), resource_version: this.#deps.cluster.status().applied }
  }

  /** Returns a file, or a directory as a tar file. */
  async download(actor: Actor, ref: VersionRef, path = ''): Promise<Download> {
    const { view, entry, source } = await this.#open(actor, ref, path)
    if (source.kind === 'host') return downloadFromHost(this.#deps, actor, { tree: view.tree, source }, entry)
    return entry?.type === 'file'
      ? fileDownload(view, entry)
      : archiveDownload(view, path, nameOf(path || ref.model))
  }

  async #open(actor: Actor, ref: VersionRef, path: string | undefined) {
    const row = await findModel(this.#deps.cluster, actor, ref.model, 'read')
    const { tree, version, source } = existing(row, ref.version)
    const view = await TreeView.open(this.#deps.blobs, tree)
    const entry = path ? await view.find(path) : undefined
    if (path && !entry)
      throw new ProblemError('not_found', `${path.slice(0, 200)} not found in model ${row.id}@${version}.`)
    return { view, entry, source }
  }

  #written(actor: Actor, id: string, version: number): ModelVersion {
    const row = findResource(actor, this.#deps.cluster.state(), 'model', id) as ModelRow
    return versionView(row, existing(row, version))
  }
}

async function findModel(
  cluster: Cluster,
  actor: Actor,
  ref: string,
  verb: 'read' | 'edit' | 'delete',
  consistency: Consistency = 'strong',
): Promise<ModelRow> {
  if (!permits(actor, `model:${verb}`, ownTarget(actor))) authorizeOwn(actor, 'model:read')
  await awaitConsistency(cluster, consistency)
  const row = findResource(actor, cluster.state(), 'model', ref) as ModelRow
  authorize(actor, `model:${verb}`, resourceTarget(row))
  return row
}

/** Pins a spec's models to `OWNER/NAME@VERSION`. Throws ProblemError `invalid_spec` for one that the actor cannot see. */
export async function withModels(
  { cluster }: ServiceDeps,
  actor: Actor,
  spec: ExperimentSpec,
): Promise<ExperimentSpec> {
  if (!spec.models) return spec
  const models = []
  for (const [at, mount] of spec.models.entries())
    try {
      const { model, version } = splitModelRef(mount.model)
      const row = await findModel(cluster, actor, model, 'read', at ? 'local' : 'strong')
      if (!existing(row, version).tree.holders.length)
        throw missingData(`Model ${mount.model}`, 'Register its files again.')
      models.push({ ...mount, model: `${row.id}@${existing(row, version).version}` })
    } catch (error) {
      if (!failedWith(error, 'not_found')) throw error
      const errors = [{ pointer: `/models/${at}`, message: `model ${mount.model} not found` }]
      throw new ProblemError('invalid_spec', error.message, { errors, hint: error.hint })
    }
  for (const { model } of models) checkModelLocation(cluster.state(), model, spec.cluster)
  return withModelPaths(cluster.state(), { ...spec, models })
}
