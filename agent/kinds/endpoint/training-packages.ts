// A pickled model loads reliably only with the packages that wrote it, so the Python server reuses those of its experiment.
import type { RoleSpec } from '../../../contract/index.ts'
import type { KernelUse } from '../../../contract/kernels/kernel.ts'
import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ServingRuntime } from '../../../contract/serving/runtimes.ts'
import { isBuilt } from '../../state/kernels.ts'
import { readableVersion } from '../../state/models.ts'
import type { State } from '../../state/state.ts'
import type { ServedModel } from './served-model.ts'

interface Packages {
  readonly base: Pick<RoleSpec, 'image' | 'image_digest' | 'image_arch'>
  readonly kernels: KernelUse[]
}

/**
 * Returns the image and the kernels of the experiment that trained the model. Returns undefined if the deployment has
 * its own packages, if a kernel was deleted, or if the experiment is another user's, whose packages could read secrets.
 */
export function trainingPackages(
  state: State,
  { owner, source, model }: { owner: string; source: Deployment; model: ServedModel | undefined },
  runtime: ServingRuntime,
): Packages | undefined {
  if (!model || runtime.name !== 'python' || (source.kernel ?? source.code ?? model.packages))
    return undefined
  const origin = readableVersion(state, owner, `${model.id}@${model.version}`)?.source
  const experiment =
    origin && 'experiment' in origin ? state.workloads.get(origin.experiment ?? '') : undefined
  const [role] = experiment?.owner === owner ? Object.values(experiment.spec.roles) : []
  if (!role?.image) return undefined
  const kernels = (role.kernels ?? []).filter(({ inactive }) => !inactive)
  if (kernels.some(({ build }) => build !== undefined && !isBuilt(state, build))) return undefined
  const { image, image_digest, image_arch } = role
  return {
    base: { image, ...(image_digest && { image_digest }), ...(image_arch && { image_arch }) },
    kernels: kernels.map(({ name, build }) => ({ name, ...(build && { build }) })),
  }
}
