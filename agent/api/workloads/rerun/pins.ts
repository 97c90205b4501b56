// Gives a rerun the image and the data of the earlier job. kinds/environment/earlier-lock.ts does so for its packages.
import { normalImage, type RoleSpec, type WorkloadSpec } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { resourceOf } from '../../../state/core/references.ts'
import { hasImage, imageFor, isImageMissing } from '../../../state/images/queries.ts'
import type { EarlierJob, ServiceDeps } from '../../context.ts'
import { cannotRerun, startedTasks } from './earlier-job.ts'

/** Returns the one of `pinned` (OWNER/NAME@VERSION) that a name without a version number means, or else `ref`. */
function versionOf(ref: string, pinned: readonly (string | undefined)[] = []): string {
  const [name, version = ''] = ref.split('@')
  return (!/^\d+$/.test(version) && pinned.find((one) => `/${one}`.includes(`/${name}@`))) || ref
}

/** Gives each name in a spec that is not resolved yet the version that it had for the earlier job. */
export function withEarlierVersions(spec: WorkloadSpec, { row }: EarlierJob): WorkloadSpec {
  const { datasets, models, inputs, localize_artifacts: downloads, roles, notebook } = row.spec
  const withEnvironment = (role: RoleSpec, { environment, image }: Partial<RoleSpec> = {}): RoleSpec => {
    if (role.environment) return { ...role, environment: versionOf(role.environment, [environment]) }
    return role.image ? role : { ...role, ...(environment ? { environment } : image && { image }) }
  }
  const pinned = structuredClone(spec)
  pinned.rerun = row.id
  if (pinned.notebook) pinned.notebook = versionOf(pinned.notebook, [notebook])
  for (const [name, role] of Object.entries(pinned.roles))
    pinned.roles[name] = withEnvironment(role, roles[name])
  const atTarget = <T extends { target: string }>(all: T[] | undefined, { target }: T) =>
    all?.find((one) => one.target === target)
  for (const one of pinned.datasets ?? [])
    one.dataset = versionOf(one.dataset, [atTarget(datasets, one)?.dataset])
  for (const one of pinned.models ?? []) one.model = versionOf(one.model, [atTarget(models, one)?.model])
  for (const one of pinned.inputs ?? []) {
    const before = atTarget(inputs, one)
    if (before?.digest && before.experiment === one.experiment && before.path === one.path)
      one.digest = before.digest
  }
  for (const one of pinned.localize_artifacts ?? []) {
    const upload = downloads?.find(({ url }) => url === one.url)?.upload
    if (upload) one.upload = upload
  }
  return pinned
}

/** Pins the images of a resolved spec. Throws ProblemError `invalid_spec` if an image or a version is gone. */
export async function withEarlierImages(
  deps: ServiceDeps,
  spec: WorkloadSpec,
  earlier: EarlierJob,
): Promise<WorkloadSpec> {
  checkNotReplaced(deps, spec, earlier)
  const roles = { ...spec.roles }
  for (const [name, role] of Object.entries(roles)) {
    const before = earlier.row.spec.roles[name]
    if (!role.image || role.image !== before?.image) continue
    const image_digest = await digestThatRan(deps, earlier, name, role.image)
    const { image_digest: _, image_arch: __, image_cuda: ___, ...rest } = role
    const { image_arch, image_cuda } = before
    if (image_digest)
      roles[name] = {
        ...rest,
        image_digest,
        ...(image_arch && { image_arch }),
        ...(image_cuda && { image_cuda }),
      }
  }
  return { ...spec, roles }
}

/** Returns undefined if the job has no record of its image, or if that image has no digest and still has its name. */
async function digestThatRan(deps: ServiceDeps, earlier: EarlierJob, role: string, image: string) {
  const { image_digest, image_build } = earlier.row.spec.roles[role] ?? {}
  const gone = (id: string) =>
    cannotRerun(earlier.row, `its image ${image} (${id.slice(0, 19)}) is no longer on the cluster`)
  if (image_digest) {
    if (await imageExists(deps, image, image_digest)) return image_digest
    throw gone(image_digest)
  }
  // The node has resolved the tag, and has reported its engine's ID for the image.
  const id = startedTasks(earlier.state, earlier.row).find((task) => task.role === role)?.image_id
  if (!id || image_build) return undefined
  const state = deps.cluster.state()
  const copies = [...state.engineImages.values()].flatMap(({ images }) =>
    images.filter((one) => one.id === id),
  )
  const digests = copies.find((one) => one.digests)?.digests
  if (digests) return digests[0] ?? id
  if (!imageFor(state, image) && copies.some(({ names }) => names.includes(normalImage(image))))
    return undefined
  const imported = imageFor(state, id)?.digest
  if (imported) return imported
  if ((await deps.digestNow?.(image)) === id) return id
  throw gone(id)
}

/** Whether a node has an image, or may be able to pull it. Its name may mean another one by now. */
export async function imageExists(
  { cluster, digestNow }: ServiceDeps,
  image: string,
  digest: string,
): Promise<boolean> {
  const state = cluster.state()
  return imageFor(state, digest)
    ? !isImageMissing(state, digest)
    : state.nodes.some(({ id }) => hasImage(state, id, digest)) || !!(await digestNow?.(image))
}

/** The versions of a name start at 1 again after a deletion. */
function checkNotReplaced({ cluster, warn }: ServiceDeps, spec: WorkloadSpec, { row }: EarlierJob): void {
  const replaced = (kind: string, ref: string) =>
    cannotRerun(row, `its ${kind} ${ref} was deleted, and another one has that name now`)
  for (const { dataset, upload } of spec.datasets ?? []) {
    const before = row.spec.datasets?.find((one) => one.dataset === dataset)
    if (before && before.upload !== upload) throw replaced('dataset', dataset)
    if (before && !upload) warn?.(message('rerun.external_dataset', { dataset }))
  }
  const refsOf = ({ models = [], roles, notebook }: WorkloadSpec) => ({
    model: models.map(({ model }) => model),
    environment: Object.values(roles).flatMap(({ environment }) => environment ?? []),
    notebook: notebook ? [notebook] : [],
  })
  for (const kind of ['model', 'environment', 'notebook'] as const)
    for (const ref of refsOf(spec)[kind].filter((one) => refsOf(row.spec)[kind].includes(one))) {
      const created_at = resourceOf(cluster.state(), kind, ref.replace(/@.*/, ''))?.created_at
      if (created_at && created_at > row.created_at) throw replaced(kind, ref)
    }
}
