import { setTimeout as delay } from 'node:timers/promises'
import {
  containerAsks,
  type WorkloadSpec,
  pinnedImage,
  ProblemError,
  type StoredReason,
  type RoleSpec,
} from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { checkReader } from '../image-build/labels.ts'
import { withImageBuild } from '../image-build/task.ts'
import { digestToRun } from '../../state/image-builds.ts'
import type { State } from '../../state/state.ts'
import { sha256Of } from '../../pki/crypto/seal.ts'
import { uidOf } from '../../state/user-ids.ts'
import { checkContainer } from '../../state/rules/policy.ts'
import { supportsLevel } from '../../state/rules/upgrade.ts'
import { unlessAborted } from '../../store/peer-io.ts'
import { waitForSpace } from '../../store/space.ts'
import { cacheName } from '../host/cache/caches.ts'
import { within } from '../host/deadline.ts'
import { baselineOf } from '../host/disk/usage.ts'
import { withGang } from './gang.ts'
import { NoTicket } from '../inputs/secrets/kerberos/failure.ts'
import { bootId } from '../host/proc.ts'
import { serverPortOf } from '../runtimes/remote/jobs.ts'
import { resume } from './resume-remote.ts'
import { type Found, type Launch, type Runtime, StartFailure } from '../attempt/runtime.ts'
import { type Attempt, graceOf } from '../attempt/attempt.ts'
import { withCheck } from './check.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { taskEnvironment } from '../environment/variables.ts'
import { prepareFiles } from '../inputs/files.ts'
import { inputsDirectory, modelEnvironment } from '../inputs/inputs.ts'
import { withKernels } from './kernels.ts'
import { mirrorsOf } from '../environment/mirror.ts'
import { withPythonServer } from './python-server.ts'
import { appendNotes } from '../attempt/notes.ts'
import { withHostAccess } from './host-access.ts'
import { secretsOf } from '../inputs/secrets/secrets.ts'
import { withServer } from './server.ts'
import { clusterHosts } from '../environment/proxy.ts'
import { pullProgressReporter } from './pull-progress.ts'
import { withQuery } from './sql.ts'
import { consoleAddress, consoleUrlOf } from '../environment/tracking.ts'

/** Thrown when the cluster no longer wants an attempt. */
export class Unwanted extends Error {}

/**
 * Returns the running attempt, starting it if needed. Throws StartFailure if it can never start, and Unwanted if it
 * must not. `stop` cancels a start in progress.
 */
export async function launched(
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
  stop: AbortSignal,
): Promise<Found> {
  const { found, record, task } = attempt
  if (task.runtime === 'remote') {
    if (attempt.server) await attempt.save({ port: attempt.server.port ?? serverPortOf(task) })
    if (record.phase === 'running' || task.state === 'Running')
      return (attempt.found = await resume(attempt, context, signal))
  }
  if (found && (found.startedAt !== null || found.exit)) return found
  if (record.phase === 'running' || task.state === 'Running') throw nothingLeft(record.bootId)
  const either = AbortSignal.any([signal, stop])
  // An existing container has been prepared already, but its files may not have survived a reboot.
  if (found && record.bootId !== bootId()) {
    await context.runtime.remove(found)
    attempt.found = undefined
  }
  if (!attempt.found) await prepare(attempt, context, either)
  return start(attempt, context, signal, either)
}

function nothingLeft(bootedThen: string): StartFailure {
  return bootedThen === bootId()
    ? new StartFailure('container_lost', message('lost.container'))
    : new StartFailure('host_restarted', message('lost.host_restarted', {}))
}

async function prepare(attempt: Attempt, context: RunnerContext, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted()
  await checkSpace(context, signal)
  const levels = context.diskGuard.levels()
  if (attempt.record.phase !== 'preparing') await attempt.save({ phase: 'preparing' })
  const restored = await prepareFiles(attempt, context, signal)
  await context.volumes.open(attempt, context.runtime, signal)
  if (attempt.record.token) await announce(attempt, context, signal)
  signal.throwIfAborted()
  const cache = cacheOf(attempt, context)
  const diskBaseline = baselineOf({ files: attempt.record.base?.bytes ?? 0, layers: 0, inodes: 0 }, 0, levels)
  await attempt.save({
    phase: 'starting',
    bootId: bootId(),
    owner: attempt.workload.owner,
    cache,
    diskBaseline,
    restored,
    ...(attempt.task.runtime === 'remote' && { preparedAt: new Date().toISOString() }),
  })
}

/** A cache can hold tokens, so workloads that run other users' code get none. */
function cacheOf(
  { workload: { owner, spec, build, session } }: Attempt,
  { cluster, runtime }: RunnerContext,
) {
  if (runtime.name === 'remote' || build || session?.shared || session?.tensorboard) return undefined
  const uid = spec.user === 'root' ? 0 : uidOf(cluster.state(), owner)
  return cacheName(owner, runtime.name === 'process' ? 'process' : uid)
}

async function checkSpace({ space, timing }: RunnerContext, signal: AbortSignal): Promise<void> {
  try {
    await waitForSpace(space, timing.startPatience / 4, signal)
  } catch (error) {
    if (error instanceof ProblemError)
      throw new StartFailure(
        error.code,
        message('sentences', { all: [error.message, error.hint].filter(Boolean) }),
      )
    throw error
  }
}

/** Confirms through the Raft log that this attempt is still current. Nothing may start before that. */
async function announce(attempt: Attempt, { reports }: RunnerContext, signal: AbortSignal): Promise<void> {
  const { id, attempt: number } = attempt.task
  const token_sha256 = sha256Of(attempt.record.token)
  const before = reports.current(id, number)?.token_sha256
  if (before && before !== token_sha256) throw new StartFailure('state_lost', message('lost.records'))
  const boot_id = bootId()
  const reported = await reports.send({ ...attempt.report('Starting'), token_sha256, boot_id }, signal)
  // A stale report causes no error, so check in the state whether it took effect.
  const after = reports.current(id, number)
  if (reported === 'refused' || after?.token_sha256 !== token_sha256) throw new Unwanted()
}

/** The record outlives this supervisor, so that an adopter cannot start the command again in a replaced container. */
async function claim(
  instance: string,
  attempt: Attempt,
  { cluster, reports }: RunnerContext,
  signal: AbortSignal,
) {
  if (!supportsLevel(cluster.state(), 2)) return true
  await reports.send({ ...attempt.report('Starting'), instance }, signal)
  return reports.current(attempt.task.id, attempt.task.attempt)?.instance === instance
}

async function start(
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
  either: AbortSignal,
): Promise<Found> {
  const { runtime, timing, leases, log, reports } = context
  let deadline = performance.now() + timing.startPatience
  const reportReason = (reason: StoredReason) =>
    // A late report is harmless, because a running task never goes back to Starting.
    void reports.send({ ...attempt.report('Starting'), reason }, either).catch(() => undefined)
  const reportPull = pullProgressReporter(reportReason)
  const onPull: Launch['onPull'] = (image, progress) => {
    // Progress extends the deadline, so that only a stalled pull times out.
    deadline = performance.now() + timing.startPatience
    reportPull(attempt.workload.spec.roles[attempt.task.role]?.image ?? image, progress)
  }
  const note = (notes: string[]) => appendNotes(context, attempt.task.id, attempt.task.attempt, notes)
  const cache = attempt.record.cache && (await context.caches.open(attempt.record.cache, either, note))
  const withPeers = (launch: Launch, addresses?: ReadonlyMap<string, string>) =>
    withGang(launch, attempt, context, either, addresses)
  const claimInstance = (instance: string) => claim(instance, attempt, context, either)
  const alone = await withCheck(launchOf(attempt, context), attempt.workload)
  const member =
    runtime.name === 'remote'
      ? { ...alone, withPeers, claimInstance, onPending: reportReason }
      : await withPeers(alone)
  const planned = await withPythonServer(
    await withKernels(await withQuery(member, attempt, context), attempt),
    attempt,
  )
  const complete = await withImageBuild(planned, attempt.workload, context.cluster.state())
  const { pins } = context.folders.of(attempt.task.id, attempt.task.attempt)
  const mounted = await context.volumes.mount(complete, attempt, runtime, pins, either)
  const launch = {
    ...(await withHostAccess(mounted, context, either)),
    cache,
    onPull,
  }
  let secrets: Launch['secrets']
  let awaited: string | undefined
  for (;;) {
    try {
      // Prepare the secrets only once, because a container may already have their directory mounted.
      secrets ??= await secretsOf(attempt, context)
      const whole = await withServer(secrets ? { ...launch, secrets } : launch, attempt, context)
      leases?.begin(attempt.task)
      attempt.found = await unlessStuck(runtime.start(whole, either), either)
      return attempt.found
    } catch (error) {
      signal.throwIfAborted()
      const waits = error instanceof NoTicket && error.passing ? error : undefined
      if (error instanceof StartFailure && !waits) throw error
      if (either.aborted) return await whatStarted(attempt, context)
      log.warn({ err: error, task: attempt.task.id }, 'failed to start a task; retrying')
      if (performance.now() > deadline) throw waits ?? startFailed(runtime, error)
      if (waits && waits.code !== awaited) reportReason(waits.reason)
      awaited = waits?.code
    }
    await delay(timing.retry, undefined, { signal })
  }
}

/** Docker cannot cancel a start that waits for a dead file server, and that must not keep the task from being stopped. */
async function unlessStuck(starting: Promise<Found>, signal: AbortSignal): Promise<Found> {
  return (await unlessAborted(starting, signal)) ?? within(15_000, starting, 'the runtime')
}

const startFailed = (runtime: Runtime, error: unknown) =>
  new StartFailure(
    'start_failed',
    message('start.runtime', { runtime: runtime.name, cause: (error as Error).message }),
    error,
  )

/** Returns the attempt if it started although the start was cancelled. Throws otherwise. */
async function whatStarted(attempt: Attempt, { runtime }: RunnerContext): Promise<Found> {
  const { id, attempt: number } = attempt.task
  attempt.found = (await runtime.list()).find((one) => one.task === id && one.attempt === number)
  if (attempt.found && attempt.found.startedAt !== null) return attempt.found
  throw new Error('cancelled before it started')
}

/** Pins the image to its digest at submission, if known, so that all tasks and attempts run the same image. */
function imageOf(state: State, role: RoleSpec | undefined): string | null {
  if (role?.image === undefined) return null
  const digest = digestToRun(state, role)
  if (role.image_build && !digest) throw new StartFailure('image_missing', message('image_build.incomplete'))
  return digest === undefined ? role.image : pinnedImage(role.image, digest)
}

/** Checks the container policy again, because it may have changed since submission. */
function checkPolicy({ workload }: Attempt, { cluster }: RunnerContext): void {
  try {
    checkContainer(cluster.state(), workload.spec, workload.owner)
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    throw new StartFailure('policy_forbids', message('start.policy', { cause: error.message }), error)
  }
}

/** Whether the tasks form a gang. The tasks of an array are independent. */
const worksTogether = ({ roles, array }: WorkloadSpec): boolean =>
  !array && Object.values(roles).reduce((sum, { replicas }) => sum + replicas, 0) > 1

/** A start is repeated after an error or a restart of the agent. */
async function noteOnce(attempt: Attempt, context: RunnerContext, notes: readonly string[]): Promise<void> {
  if (!notes.length || attempt.record.hasStartNotes) return
  await attempt.remember({ hasStartNotes: true })
  await appendNotes(context, attempt.task.id, attempt.task.attempt, notes)
}

function launchOf(attempt: Attempt, context: RunnerContext): Launch {
  const { task, workload, record } = attempt
  const { api, folders, cluster } = context
  checkPolicy(attempt, context)
  const role = workload.spec.roles[task.role]
  const directory = folders.of(task.id, task.attempt)
  return {
    task: task.id,
    attempt: task.attempt,
    workload: task.workload,
    image: imageOf(cluster.state(), role),
    checkImage: (labels) => checkReader(cluster.state(), workload.owner, role?.image ?? '', labels),
    command: role?.command ?? [],
    entrypoint: role?.entrypoint,
    workdir: role?.workdir ?? workload.spec.code?.directory,
    withoutCode: !(workload.spec.code ?? workload.spec.notebook_content ?? workload.session),
    onNotes: (notes) => noteOnce(attempt, context, notes),
    env: {
      ...taskEnvironment(task, workload, { url: api.url, token: record.token }),
      SUBMARINE_CONSOLE: consoleUrlOf(api.url, consoleAddress(cluster.state(), context.node)),
      ...(workload.child && { SUBMARINE_INPUTS: inputsDirectory(context.runtime.name, directory.code) }),
      ...modelEnvironment(workload.spec.models, context.runtime.name, directory.code),
    },
    graceSeconds: graceOf(workload, context.timing),
    limitSeconds: attempt.limitSeconds(),
    resources: task.resources,
    gpus: task.gpus,
    person: { name: workload.owner, uid: uidOf(cluster.state(), workload.owner) },
    clusterHosts: clusterHosts(cluster.state(), api.url),
    mirrors: mirrorsOf(cluster.state(), attempt, { url: api.url, token: record.token }),
    gang: worksTogether(workload.spec),
    interactive: workload.spec.interactive,
    asks: containerAsks(workload.spec),
    binds: record.inputs ?? [],
    codeFolder: directory.code,
    outputFolder: directory.output,
    ...(record.base && { sharesOutputFiles: true }),
    ownFolder: directory.own,
    caFile: api.caFile ? directory.ca : null,
  }
}
