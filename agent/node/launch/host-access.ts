import { isWithin, type Mount } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { whyUnavailable } from '../../state/scheduling/host-paths.ts'
import { policyOf } from '../../state/settings/policy.ts'
import { groupsOf } from '../host/mounts/groups.ts'
import { makeMountPoint } from '../inputs/mount-points.ts'
import { newPin } from '../host/mounts/pins.ts'
import { statusOf } from '../host/mounts/statuses.ts'
import type { PathRequest, PathResult } from '../host/mounts/walker.ts'
import { type Bind, type Launch, StartFailure } from '../attempt/runtime.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { appendNotes } from '../attempt/notes.ts'
import type { Attempt } from '../attempt/attempt.ts'
import { workspaceTarget } from '../../../contract/notebooks/workspace.ts'

/**
 * Adds the owner's groups and the host paths of the spec to a launch. The task must not have started. Throws
 * StartFailure; the code `mount_unavailable` makes the cluster queue the task again.
 */
export async function withHostAccess(
  given: Launch,
  _attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<Launch> {
  checkOverlap(
    [...(given.asks.mounts ?? []), ...(given.binds ?? [])],
    [...(given.kernels?.binds ?? []), ...(given.sandboxBinds ?? [])],
  )
  const { groups, withheld } = await groupsOf(context.cluster.state(), given.person.name)
  const notes = withheld.map(
    (gid) => `Group ${gid} was not added, because it is a privileged group on this node.`,
  )
  const ofVolumes = (given.person.groups ?? []).filter((gid) => !withheld.includes(gid))
  const launch = { ...given, person: { ...given.person, groups: [...new Set([...groups, ...ofVolumes])] } }
  const binds = [...(launch.binds ?? [])]
  if (context.runtime.name === 'process') notes.push(...(await linkMounts(launch)))
  else if (launch.asks.mounts) binds.push(...(await pinMounts(launch, launch.asks.mounts, context, signal)))
  await appendNotes(context, launch.task, launch.attempt, notes)
  return { ...launch, binds }
}

/** Pins each host path, so that it cannot be swapped for a symlink before Docker mounts it. */
async function pinMounts(
  launch: Launch,
  mounts: readonly Mount[],
  { cluster, folders, paths, node }: RunnerContext,
  signal: AbortSignal,
): Promise<Bind[]> {
  // `withWorkspace` moves the mounts that are inside a workspace.
  checkOverlap(mounts, launch.binds?.filter(({ target }) => target !== workspaceTarget) ?? [])
  const state = cluster.state()
  const { pins } = folders.of(launch.task, launch.attempt)
  const { uid, groups = [] } = launch.person
  const requests = await Promise.all(
    mounts.map(async (mount, at) => ({
      ...mount,
      root: policyOf(state).mounts.find((rule) => isWithin(mount.path, rule.path))?.path ?? mount.path,
      user: launch.asks.user === 'root' ? undefined : { uid, groups },
      pin: await newPin(pins, String(at)),
    })),
  )
  const results = await paths.resolve(requests, signal)
  const binds: Bind[] = []
  for (const [at, request] of requests.entries()) {
    const result = results[at] ?? { status: 'missing' }
    const status = statusOf(state, request, result)
    if (status !== 'found') {
      const cause = whyUnavailable(status, request.path, request.user && launch.person.name)
      throw new StartFailure(
        'mount_unavailable',
        message('mount.unavailable', { node: state.nodes.get(node)?.name ?? node, cause }),
      )
    }
    const source = sourceOf(request, result)
    await makeMountPoint(launch, request.target, result.isDirectory ? 'directory' : 'file').catch(
      failed(request.path),
    )
    binds.push({ source, target: request.target, readOnly: request.read_only })
  }
  return binds
}

function sourceOf({ path, root, pin }: PathRequest, { real, error, hidden }: PathResult): string {
  if (pin && !error) return pin
  // Tasks cannot replace the allowed directory itself, so it is safe without a pin.
  if (path === root && !hidden) return real ?? path
  if (error) failed(path)(new Error(error))
  throw new StartFailure('mount_failed', message('mount.needs_root', { path, allowed: root }))
}

const failed =
  (path: string) =>
  (error: Error): never => {
    throw new StartFailure('mount_failed', message('mount.failed', { path, cause: error.message }), error)
  }

/** Docker would create the inner mount point in a directory that other tasks can change at the same time. */
function checkOverlap(mounts: readonly Pick<Mount, 'target'>[], binds: readonly Bind[]): void {
  for (const { target } of mounts) {
    const other = binds.find((bind) => isWithin(target, bind.target) || isWithin(bind.target, target))
    if (other)
      throw new StartFailure('mount_failed', message('mount.overlaps', { target, other: other.target }))
  }
}

/** A plain process sees the whole host, so a symlink stands in for the mount. Returns notes on the other targets. */
async function linkMounts(launch: Launch): Promise<string[]> {
  const notes: string[] = []
  for (const { path, target } of launch.asks.mounts ?? [])
    if (!(await makeMountPoint(launch, target, { linkTo: path }).catch(failed(path))) && target !== path)
      notes.push(`This task runs without a container, so ${path} is not mounted at ${target}. Use ${path}.`)
  return notes
}
