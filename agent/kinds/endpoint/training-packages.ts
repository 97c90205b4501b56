// A pickled model loads reliably only with the packages that wrote it, so its server reuses those of its experiment.
import type { RoleSpec } from '../../../contract/index.ts'
import type { KernelUse } from '../../../contract/kernels/kernel.ts'
import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ServingRuntime } from '../../../contract/serving/runtimes.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { isBuilt } from '../../state/images/kernels.ts'
import { readableVersion } from '../../state/resources/models.ts'
import type { State } from '../../state/state.ts'
import { lockOfBuild } from '../../api/workloads/locks.ts'
import type { ServedModel } from './served-model.ts'

type Deps = Pick<ServiceDeps, 'cluster' | 'blobs'>

interface Packages {
  readonly base: Pick<RoleSpec, 'image' | 'image_digest' | 'image_arch'>
  readonly kernels: KernelUse[]
}

interface Request {
  readonly owner: string
  readonly source: Deployment
  readonly model: ServedModel | undefined
}

/**
 * Returns the image and the kernels of the experiment that trained the model, if the server should use them. The Python
 * server does if it has no `image`. MLflow's does instead of MLflow's own image, if a kernel has the package `mlflow`.
 */
export async function trainingPackages(
  deps: Deps,
  request: Request,
  runtime: ServingRuntime,
  image: string | undefined,
): Promise<Packages | undefined> {
  const packages = packagesOfExperiment(deps.cluster.state(), request)
  if (runtime.name === 'python') return image ? undefined : packages
  const usesOwnImage = runtime.origin === 'built-in' && runtime.image !== null && !request.source.environment
  if (runtime.name !== 'mlflow' || !usesOwnImage) return undefined
  for (const { build } of packages?.kernels ?? [])
    if (build && /(^|[\s":])mlflow ?[=@]/m.test(await lockOfBuild(deps, build))) return packages
  return undefined
}

/**
 * Returns undefined if the deployment has its own packages, if a kernel was deleted, or if the experiment is another
 * user's, whose packages could read secrets.
 */
function packagesOfExperiment(state: State, { owner, source, model }: Request): Packages | undefined {
  if (!model || (source.kernel ?? source.code ?? model.packages)) return undefined
  const origin = readableVersion(state, owner, `${model.id}@${model.version}`)?.source
  const experiment =
    origin && 'experiment' in origin ? state.workloads.get(origin.experiment ?? '') : undefined
  const [role] =
    experiment?.owner === owner && !experiment.handed_over_from && !experiment.trashed
      ? Object.values(experiment.spec.roles)
      : []
  if (!role?.image) return undefined
  const kernels = (role.kernels ?? []).filter(({ inactive }) => !inactive)
  if (kernels.some(({ build }) => build !== undefined && !isBuilt(state, build))) return undefined
  const { image, image_digest, image_arch } = role
  return {
    base: { image, ...(image_digest && { image_digest }), ...(image_arch && { image_arch }) },
    kernels: kernels.map(({ name, build }) => ({ name, ...(build && { build }) })),
  }
}
