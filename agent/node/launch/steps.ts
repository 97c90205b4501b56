// The steps that complete the launch of an attempt, for every runtime. A feature adds its step to `launchSteps`.
import { withImageBuild } from '../image-build/task.ts'
import { withGpuShare } from './gpu-share.ts'
import { withGang } from './gang.ts'
import type { Launch } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import { withCheck } from './check.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { withKernels } from './kernels.ts'
import { withPythonServer } from './python-server.ts'
import { appendNotes } from '../attempt/notes.ts'
import { withHomeCache } from './home-cache.ts'
import { withHostAccess } from './host-access.ts'
import { withHostModels } from './host-models.ts'
import { secretsOf } from '../inputs/secrets/secrets.ts'
import { withServer } from './server.ts'
import { withQuery } from './sql.ts'
import { withWorkspace } from './workspace.ts'
import { withSessionLogin } from './session-login.ts'
import { withHubCache } from './hub-cache.ts'
import { withHubLogin } from './hub-login.ts'
import { withSlurmVariables } from './job-script.ts'
import { withTorchLimits } from './torch-limits.ts'

/** Returns the launch with one feature added, or unchanged if the attempt does not use it. Throws StartFailure. */
type LaunchStep = (
  launch: Launch,
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
) => Promise<Launch>

const withCache: LaunchStep = async (launch, { record }, context, signal) => {
  const note = (notes: string[]) => appendNotes(context, launch.task, launch.attempt, notes)
  return { ...launch, cache: record.cache && (await context.caches.open(record.cache, signal, note)) }
}

/** A remote gang has addresses only when its engine has started it, so its runtime takes this step later. */
const withPeers: LaunchStep = async (launch, attempt, context, signal) =>
  context.runtime.name === 'remote'
    ? { ...launch, withPeers: (later, addresses) => withGang(later, attempt, context, signal, addresses) }
    : withGang(launch, attempt, context, signal)

const withVolumes: LaunchStep = (launch, attempt, { volumes, runtime, folders }, signal) =>
  volumes.mount(launch, attempt, runtime, folders.of(launch.task, launch.attempt).pins, signal)

const withSecrets: LaunchStep = async (launch, attempt, context) => {
  const secrets = await secretsOf(attempt, context)
  return secrets ? { ...launch, secrets } : launch
}

/** These run in order. After an error other than StartFailure, or a restart of the agent, all of them run again. */
export const launchSteps: readonly LaunchStep[] = [
  withCache,
  withCheck,
  withSlurmVariables,
  withPeers,
  withQuery,
  withKernels,
  withTorchLimits,
  withGpuShare,
  withPythonServer,
  withImageBuild,
  withHostModels,
  withVolumes,
  withHomeCache,
  withHubLogin,
  withSessionLogin,
  // This step checks the mounts of all earlier ones for overlaps.
  withHostAccess,
  withWorkspace,
  withHubCache,
]

/** These follow `launchSteps`. They need the leader or the engine, so they share the retries and the deadline of the start. */
export const retriedSteps: readonly LaunchStep[] = [withSecrets, withServer]
