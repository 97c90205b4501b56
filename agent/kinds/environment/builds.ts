import {
  type Actor,
  defaultResources,
  policyFaults,
  ProblemError,
  type Reason,
  type WorkloadSpec,
} from '../../../contract/index.ts'
import type { KernelBuild } from '../../../contract/kernels/kernel.ts'
import type { EnvironmentSettings } from '../../../contract/kinds/environment.ts'
import { reasonView } from '../../../contract/messages/cluster.ts'
import { authorize, authorizeOwn, mayRead } from '../../api/access/authorize.ts'
import { awaitConsistency, type Consistency, type ServiceDeps } from '../../api/context.ts'
import { findResource, findVersion } from '../../api/resources.ts'
import { withImportedImages } from '../../api/workloads/submit.ts'
import { bytesOf } from '../../state/images/queries.ts'
import { allBuilds, type BuildRow, environmentSettingsOf, kernelTreeOf } from '../../state/images/kernels.ts'
import { buildsOf } from '../../state/core/references.ts'
import { policyOf } from '../../state/settings/policy.ts'
import type { State } from '../../state/state.ts'
import { withEnvironments } from './service.ts'
import { noteView } from '../../api/views.ts'
import { collectWarnings } from '../../api/workloads/warnings.ts'
import { withKernels } from './kernels.ts'

/** Lists and starts kernel builds, and manages the settings that they use. */
export class BuildService {
  readonly #deps: ServiceDeps

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  async list(actor: Actor, consistency: Consistency): Promise<{ items: KernelBuild[] }> {
    authorizeOwn(actor, 'experiment:read')
    await awaitConsistency(this.#deps.cluster, consistency)
    return this.#views((row) => mayRead(this.#deps.cluster.state(), actor, row))
  }

  /** Returns the builds of an environment's image and kernel, in that order, and starts those that are missing. */
  async build(actor: Actor, environment: string): Promise<{ items: KernelBuild[]; warnings?: Reason[] }> {
    const { deps, warnings } = collectWarnings(this.#deps)
    const { cluster } = deps
    authorize(actor, 'experiment:create')
    await cluster.barrier()
    findVersion(actor, cluster.state(), 'environment', environment)
    const worker = { replicas: 1, environment, resources: defaultResources, command: [], env: {} }
    const run: WorkloadSpec = { name: 'build', type: 'script', tags: [], roles: { worker } }
    const resolved = await withImportedImages(
      this.#deps,
      actor,
      await withEnvironments(this.#deps, actor, run),
    )
    const spec = await withKernels(deps, actor, resolved)
    const items = buildsOf(spec).flatMap((build) => this.#views(({ id }) => id === build).items)
    return { items, ...(warnings.length > 0 && { warnings: warnings.map(noteView) }) }
  }

  async settings(actor: Actor, consistency: Consistency): Promise<EnvironmentSettings> {
    authorizeOwn(actor, 'environment:read')
    await awaitConsistency(this.#deps.cluster, consistency)
    return environmentSettingsOf(this.#deps.cluster.state())
  }

  async setSettings(actor: Actor, settings: EnvironmentSettings): Promise<EnvironmentSettings> {
    const { cluster } = this.#deps
    authorize(actor, 'cluster:admin')
    await cluster.barrier()
    if (settings.credentials) findResource(actor, cluster.state(), 'secret', settings.credentials)
    for (const path of [settings.conda_mirror, settings.pip_index])
      if (path?.startsWith('/')) checkMountable(cluster.state(), path)
    await cluster.propose({ type: 'environment.settings', settings }, actor)
    return settings
  }

  #views(isWanted: (row: BuildRow) => boolean): { items: KernelBuild[] } {
    const state = this.#deps.cluster.state()
    const items = allBuilds(state)
      .filter(isWanted)
      .map((row) => buildView(state, row))
    return { items: items.sort((a, b) => b.used_at.localeCompare(a.used_at)) }
  }
}

function checkMountable(state: State, path: string): void {
  const mounts = [{ path, target: path, read_only: true }]
  if (policyFaults({ mounts }, policyOf(state), { name: '', teams: [] }).length)
    throw new ProblemError('conflict', `The container policy does not let all users mount ${path}.`, {
      hint: `Add {path: ${path}, for: ["*"]} to "mounts" with \`submarine admin policy set\`.`,
    })
}

function buildView(state: State, { id, name, owner, spec, build, ...row }: BuildRow): KernelBuild {
  const built = state.images.get(build.image ?? '')
  const { image = null, image_arch = [] } = spec.roles['build'] ?? {}
  return {
    id,
    name,
    owner,
    image: spec.image_recipe && 'name' in spec.image_recipe ? spec.image_recipe.name : image,
    environment: build.environment,
    arch: image_arch.join(),
    state: row.state,
    reason: reasonView(row.reason),
    bytes: built ? bytesOf(built) : (kernelTreeOf(state, id)?.bytes ?? 0),
    used_at: build.used_at,
  }
}
