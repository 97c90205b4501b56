import { mkdir, symlink } from 'node:fs/promises'
import path from 'node:path'
import { message } from '../../../contract/messages/cluster.ts'
import { whyUnavailable } from '../../state/scheduling/host-paths.ts'
import { hostPathOfVersion, readableVersion } from '../../state/resources/models.ts'
import { mountRuleFor } from '../../state/storage/storages.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { linkTarget } from '../attempt/folders.ts'
import { type Bind, type Launch, StartFailure } from '../attempt/runtime.ts'
import { removeTree } from '../host/files.ts'
import { identityOf, registeredFiles } from '../host/mounts/model-request.ts'
import type { ModelResult } from '../host/mounts/model-steps.ts'
import { newPin } from '../host/mounts/pins.ts'
import { statusOf } from '../host/mounts/statuses.ts'
import { patiently } from '../inputs/inputs.ts'
import { makeMountPoint } from '../inputs/mount-points.ts'

/**
 * Adds the models on host paths, after checking that their files are unchanged and that the task's user can read them.
 * Throws StartFailure; the code `mount_unavailable` makes the cluster queue the task again.
 */
export async function withHostModels(
  launch: Launch,
  { workload: { spec, owner } }: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<Launch> {
  const binds: Bind[] = []
  const { pins, own } = context.folders.of(launch.task, launch.attempt)
  const isProcess = context.runtime.name === 'process'
  for (const [at, { model, path: source, target }] of (spec.models ?? []).entries()) {
    if (!source) continue
    try {
      const pin = isProcess ? undefined : await newPin(pins, `model-${at}`)
      if (!isProcess && !pin) throw new Error('The agent must run as root to mount a model on a host path.')
      const found = await check(context, { owner, user: launch.person.name, model, source, pin }, signal)
      if (pin) {
        await makeMountPoint(launch, target, 'directory')
        binds.push({ source: pin, target, readOnly: true })
      } else await link(launch, found, path.join(own, `model-${at}`), linkTarget(target))
    } catch (error) {
      if (signal.aborted || error instanceof StartFailure) throw error
      const text = message('start.model', { model, cause: (error as Error).message })
      throw new StartFailure('model_missing', text, error)
    }
  }
  return binds.length ? { ...launch, binds: [...(launch.binds ?? []), ...binds] } : launch
}

interface Use {
  readonly owner: string
  /** The user whose UID the task gets. */
  readonly user: string
  readonly model: string
  readonly source: string
  readonly pin: string | undefined
}

async function check(context: RunnerContext, { owner, user, model, source, pin }: Use, signal: AbortSignal) {
  const state = context.cluster.state()
  const version = readableVersion(state, owner, model)
  if (!version || hostPathOfVersion(version) !== source)
    throw new Error(`The model was deleted, or ${owner} can no longer read it.`)
  const request = {
    root: mountRuleFor(state, owner, source).path,
    path: source,
    user: await identityOf(state, user),
    model: { files: await patiently(() => registeredFiles(context.blobs, version.tree), context, signal) },
    pin,
  }
  const [result = { status: 'missing' }] = await context.paths.resolve([request], signal)
  const status = statusOf(state, request, result)
  if (status !== 'found') {
    const node = state.nodes.get(context.node)?.name ?? context.node
    const cause = whyUnavailable(status, source, user)
    throw new StartFailure('mount_unavailable', message('mount.unavailable', { node, cause }))
  }
  if (result.error || !result.model) throw new Error(result.error)
  return result.model
}

/** A plain process sees the whole host, so a directory of symlinks stands in for the mounts. */
async function link(launch: Launch, { directory, files }: ModelResult, links: string, target: string) {
  await removeTree(links)
  for (const { path: name } of files) {
    await mkdir(path.dirname(path.join(links, name)), { recursive: true })
    await symlink(path.join(directory, name), path.join(links, name))
  }
  if (!(await makeMountPoint(launch, target, { linkTo: links })))
    throw new Error('Without Docker, the target must be a relative path such as "model".')
}
