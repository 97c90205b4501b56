// Gives a job the exact packages of the job that it repeats or continues. See docs/design/packages.md#reruns.
import { isDeepStrictEqual } from 'node:util'
import { failedWith, type RoleSpec } from '../../../contract/index.ts'
import { parseDefinition } from '../../../contract/kernels/definition.ts'
import { lockFile, packagesOf } from '../../../contract/kernels/kernel.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { EarlierJob, ServiceDeps } from '../../api/context.ts'
import { lockOfBuild, locksOf } from '../../api/workloads/locks.ts'
import { cannotRerun } from '../../api/workloads/rerun/earlier-job.ts'
import { usableBuild } from '../../state/images/kernels.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import { type Base, buildKey, type Layer } from './build-spec.ts'
import { codeSearches } from './code-files.ts'
import { runLayer } from './project.ts'

type Request = Parameters<typeof runLayer>[0] & Pick<ServiceDeps, 'earlier' | 'warn'>

/** The other lines of a lock are options, packages of the code, or requirements that the image satisfies. */
const pin = /^\w[\w.-]*(==[\w.!+-]+| @ (?!file:)\S+)$/

/**
 * Returns the layer with the earlier job's lock, unless its usual build has these packages. Throws ProblemError
 * `invalid_spec` if the lock of a rerun is gone.
 */
export async function withEarlierLock(
  request: Request,
  role: string,
  layer: Layer,
  base: Base,
): Promise<Layer> {
  const { earlier, cluster, owner, warn } = request
  const before = earlier?.row.spec.roles[role]
  const build = before?.kernels?.find(({ name }) => name === layer.name)?.build
  // The build script of version 0.5 would ignore the lock.
  if (!earlier || !before || !build || !supportsLevel(cluster.state(), 5)) return layer
  const usual = usableBuild(cluster.state(), buildKey(layer, base))?.id
  if (usual === build) return layer
  if (!(await hasSameDefinition(request, earlier, before, layer, base.role))) {
    if (earlier.isExact) warn?.(message('rerun.other_packages', { job: earlier.row.id }))
    return layer
  }
  const text = (await locksOf(request, earlier, role)).get(layer.name)
  const lock = text ? parseLock(text) : undefined
  if (!lock && earlier.isExact)
    throw cannotRerun(
      earlier.row,
      `its package build ${build} was deleted, and its outputs have no valid ${lockFile}`,
    )
  if (!lock || (usual && text === (await lockOfBuild(request, usual)))) return layer
  // A job can write its lock, so the build is private. Another user's lock gets no credentials, and no other build's files.
  const { owner: author, handed_over_from = author } = earlier.row
  const foreign = handed_over_from !== owner && {
    author: `${layer.author} ${earlier.row.id}`,
    isPersonal: false,
  }
  return { ...layer, owner, environment: undefined, limits: {}, lock, ...foreign }
}

async function hasSameDefinition(
  request: Request,
  { row: { spec } }: EarlierJob,
  before: RoleSpec,
  { name, project }: Layer,
  role: RoleSpec,
): Promise<boolean> {
  const isSameImage =
    role.image === before.image && role.image_digest === (before.image_digest ?? role.image_digest)
  if (!isSameImage || role.environment !== before.environment) return false
  if (name !== 'project') return true
  if (!isDeepStrictEqual(request.spec.kernel, spec.kernel)) return false
  if (request.spec.code?.upload === spec.code?.upload) return true
  const { layer } = await codeSearches.run(request.owner, () => runLayer({ ...request, spec }, before))
  return layer?.project?.inputs.dependencies === project?.inputs.dependencies
}

function parseLock(text: string): Layer['lock'] {
  try {
    const { kernel = {} } = parseDefinition(text, lockFile)
    const { conda, pip } = packagesOf(kernel)
    return { conda, pip: pip.filter((line) => pin.test(line)), python: kernel.python }
  } catch (error) {
    if (failedWith(error, 'invalid_spec')) return undefined
    throw error
  }
}
