// The `transformers` runtime has no image of its own. Its packages are a preset, which is built once for each user.
import type { Actor, RoleSpec, WorkloadSpec } from '../../../contract/index.ts'
import type { Kernel } from '../../../contract/kernels/kernel.ts'
import { presets } from '../../../contract/kernels/presets.ts'
import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ServingRuntime } from '../../../contract/serving/runtimes.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { runtimeFor } from '../../scheduler/fit.ts'
import { withDefaultImage } from '../environment/default-image.ts'

/**
 * Returns the kernel that has a runtime's packages, and the spec with an image for it. There is no kernel if the user or
 * an admin chose an image or an environment, or without Docker.
 */
export async function withPreset(
  deps: ServiceDeps,
  actor: Actor,
  { owner, source }: { owner: string; source: Deployment },
  runtime: ServingRuntime,
  spec: WorkloadSpec,
): Promise<{ spec: WorkloadSpec; preset?: Kernel }> {
  if (runtime.name !== 'transformers') return { spec }
  const state = deps.cluster.state()
  const server = { ...(spec.roles['server'] as RoleSpec) }
  const hasGpus = server.resources.gpu > 0
  if (source.environment || runtime.environment || runtime.image || (hasGpus && runtime.gpu_image))
    return { spec }
  const kernel = {
    ...presets[hasGpus ? 'transformers-gpu' : 'transformers'].kernel,
    python: spec.kernel?.python,
  }
  // A default environment supplies only the image, because the preset replaces its packages.
  delete server.environment
  const { roles } = await withDefaultImage(deps, actor, { ...spec, kernel, roles: { server } }, owner)
  const inDocker = state.nodes.some((node) => runtimeFor(node, roles['server'] as RoleSpec) === 'docker')
  return inDocker ? { spec: { ...spec, roles }, preset: kernel } : { spec }
}
