import {
  type Actor,
  type ExperimentSpec,
  ProblemError,
  type Constraint,
  formatConstraint,
} from '../../../contract/index.ts'
import { packagesOf } from '../../../contract/kernels/kernel.ts'
import type { EnvironmentDefaults } from '../../../contract/kinds/environment.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import { userOf } from '../../api/access/actors.ts'
import { authorize, authorizeOwn } from '../../api/access/authorize.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../../api/context.ts'
import { findResource, findVersion, type PutRequest, ResourceService } from '../../api/resources.ts'
import { type State, theCluster } from '../../state/state.ts'
import { computeOf } from '../../state/scheduling/computes.ts'
import { checkNotByAlias } from '../../state/resources/ownership.ts'
import { resourceId } from '../../../contract/kinds/define.ts'
import { checkVersions } from './versions.ts'

/** Refuses an environment whose Python version or date the cluster cannot use. */
export class EnvironmentService extends ResourceService<'environment'> {
  readonly #deps: ServiceDeps

  constructor(deps: ServiceDeps) {
    super(deps, 'environment')
    this.#deps = deps
  }

  protected override async prepare(actor: Actor, request: PutRequest<'environment'>) {
    checkVersions(this.#deps, request.fields.kernel)
    return super.prepare(actor, request)
  }
}

export function createEnvironmentDefaults({ cluster }: ServiceDeps) {
  return {
    async get(actor: Actor, { consistency }: ReadQuery): Promise<EnvironmentDefaults> {
      authorizeOwn(actor, 'environment:read')
      await awaitConsistency(cluster, consistency)
      return defaultsOf(cluster.state(), actor)
    },
    /** `ref` is `NAME` or `OWNER/NAME`, or null to remove the default. Throws ProblemError `not_found`. */
    async set(
      actor: Actor,
      scope: keyof EnvironmentDefaults,
      ref: string | null,
    ): Promise<EnvironmentDefaults> {
      authorize(actor, scope === 'cluster' ? 'cluster:admin' : 'environment:create')
      // Choosing the default decides what the user's jobs run, like editing an environment does.
      if (scope === 'user') authorizeOwn(actor, 'environment:edit')
      await cluster.barrier()
      const id = ref === null ? null : findResource(actor, cluster.state(), 'environment', ref).id
      const user = scope === 'cluster' ? null : userOf(actor)
      await cluster.propose({ type: 'environment.select', id, for_user: user }, actor)
      return defaultsOf(cluster.state(), actor)
    },
  }
}

const defaultsOf = (state: State, actor: Actor): EnvironmentDefaults => ({
  user: (actor.kind === 'user' && state.users.get(actor.name)?.default_environment) || null,
  cluster: state.cluster.get(theCluster)?.default_environment ?? null,
})

/** Whether the actor's default environment lists a conda or pip package. Throws ProblemError `invalid_spec`. */
export function defaultHasPackage(state: State, actor: Actor, name: string): boolean {
  const { user, cluster } = defaultsOf(state, actor)
  const ref = user ?? cluster
  if (ref === null) return false
  const { conda, pip } = packagesOf(resolve(actor, state, ref, true).spec.kernel ?? {})
  return [...conda, ...pip].some((one) => /^[\w.-]+/.exec(one)?.[0] === name)
}

/**
 * Gives each role without an image the image of its environment, or else of the user's or the cluster's default. The
 * spec records the version, so later edits do not affect the experiment. Without any default, the node chooses the
 * image. Throws ProblemError `invalid_spec`.
 */
export async function withEnvironments(
  { cluster }: ServiceDeps,
  actor: Actor,
  spec: ExperimentSpec,
): Promise<ExperimentSpec> {
  if (Object.values(spec.roles).every(({ image }) => image !== undefined)) return spec
  await cluster.barrier()
  const state = cluster.state()
  const defaults = defaultsOf(state, actor)
  const compute = spec.cluster ? computeOf(state, spec.cluster)?.spec : undefined
  const image = compute?.settings['default_image']
  // Many YARN clusters cannot run images, so a task there has one only if its spec says so.
  const usual = compute?.submitter === 'yarn' ? null : (defaults.user ?? (image ? null : defaults.cluster))
  const constraints = new Map(spec.constraints?.map((one) => [formatConstraint(one), one]))
  const roles = Object.entries(spec.roles).map(([name, role]) => {
    const ref = role.environment ?? usual
    if (role.image !== undefined || ref === null) return [name, { ...(image && { image }), ...role }] as const
    const { id, version, spec: found } = resolve(actor, state, ref, role.environment === undefined)
    for (const need of role.resources.gpu && !compute ? gpuNeedsOf(found) : [])
      constraints.set(formatConstraint(need), need)
    return [name, { ...role, environment: `${id}@${version}`, image: found['docker-image'] }] as const
  })
  return {
    ...spec,
    ...(constraints.size ? { constraints: [...constraints.values()] } : {}),
    roles: Object.fromEntries(roles),
  }
}

/** A program that is built with CUDA X.Y runs with every driver for X.0 (NVIDIA's minor version compatibility). */
function gpuNeedsOf({ cuda, driver, kernel = {} }: SpecOf<'environment'>): Constraint[] {
  const pinned = /^(?:cuda-version|pytorch-cuda|cudatoolkit)[ =>]+(\d+)/m.exec(
    packagesOf(kernel).conda.join('\n'),
  )?.[1]
  return Object.entries({ 'gpu.cuda': cuda ?? pinned, 'gpu.driver': driver }).flatMap(([attribute, least]) =>
    least ? [{ attribute, operator: '>=', values: [least] }] : [],
  )
}

function resolve(actor: Actor, state: State, ref: string, isDefault: boolean) {
  try {
    const row = findVersion(actor, state, 'environment', ref)
    checkNotByAlias(row, resourceId(userOf(actor), ref))
    return row
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    if (!isDefault) throw new ProblemError('invalid_spec', error.message, { hint: error.hint })
    // Falling back to another default would run the job in an image that the user did not expect.
    throw new ProblemError(
      'invalid_spec',
      `Your default environment ${ref} was deleted, or is no longer shared with you.`,
      {
        hint: 'Choose another one with `submarine environment default NAME`, or remove the default with --unset.',
      },
    )
  }
}
