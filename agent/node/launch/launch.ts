import { randomBytes } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { ProblemError, type StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { sha256Of } from '../../pki/crypto/seal.ts'
import { uidOf } from '../../state/users/user-ids.ts'
import { unlessAborted } from '../../store/peer-io.ts'
import { waitForSpace } from '../../store/space.ts'
import { cacheName } from '../host/cache/caches.ts'
import { within } from '../host/deadline.ts'
import { baselineOf } from '../host/disk/usage.ts'
import { NoTicket } from '../inputs/secrets/kerberos/failure.ts'
import { bootId } from '../host/proc.ts'
import { serverPortOf } from '../runtimes/remote/jobs.ts'
import { resume } from './resume-remote.ts'
import { type Found, type Launch, type Runtime, StartFailure } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { addWarnings } from '../attempt/notes.ts'
import { prepareFiles } from '../inputs/files.ts'
import { attemptBoundary } from '../inputs/gang-outputs.ts'
import { pullProgressReporter } from './pull-progress.ts'
import { launchOf } from './from-spec.ts'
import { launchSteps, retriedSteps } from './steps.ts'
import { sessionTokenPrefix } from '../../../contract/api/session-login.ts'
import { StartChecks } from './start-checks.ts'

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
    cacheEntries: await context.trees.entries.idsOf(attempt.record.inputs ?? []),
    diskBaseline,
    ...(attempt.task.gpu?.share && { isShareLimit: true }),
    restored,
    boundary: attemptBoundary(attempt, context.cluster.state()),
    ...(attempt.task.runtime === 'remote' && { preparedAt: new Date().toISOString() }),
  })
}

/** A cache can hold tokens, so workloads that run other users' code get none. */
function cacheOf(
  { workload: { owner, spec, build, session, runs_as } }: Attempt,
  { cluster, runtime }: RunnerContext,
) {
  if (runtime.name === 'remote' || build || runs_as || session?.shared || session?.tensorboard)
    return undefined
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
  if (attempt.workload.login && !attempt.record.login)
    await attempt.save({ login: sessionTokenPrefix + randomBytes(32).toString('base64url') })
  const { login } = attempt.record
  const digests = { token_sha256, ...(login && { login_sha256: sha256Of(login) }) }
  const boot_id = bootId()
  const reported = await reports.send({ ...attempt.report('Starting'), ...digests, boot_id }, signal)
  // A stale report causes no error, so check in the state whether it took effect.
  const after = reports.current(id, number)
  if (reported === 'refused' || after?.token_sha256 !== token_sha256) throw new Unwanted()
}

/** The record outlives this supervisor, so that an adopter cannot start the command again in a replaced container. */
async function claim(instance: string, attempt: Attempt, { reports }: RunnerContext, signal: AbortSignal) {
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
  const checks = runtime.name === 'docker' && context.health ? new StartChecks(context.health) : undefined
  const reportPull = pullProgressReporter(reportReason)
  const onPull: Launch['onPull'] = (image, progress) => {
    // Progress extends the deadline, so that only a stalled pull times out.
    deadline = performance.now() + timing.startPatience
    checks?.progressed()
    reportPull(attempt.workload.spec.roles[attempt.task.role]?.image ?? image, progress)
  }
  const claimInstance = (instance: string) => claim(instance, attempt, context, either)
  let launch: Launch = {
    ...launchOf(attempt, context),
    onPull,
    ...(checks && { guardStart: (request) => checks.guardStart(request) }),
    warn: (warning) => addWarnings(attempt, context, [warning]),
    onPending: reportReason,
    claimInstance,
  }
  for (const step of launchSteps) launch = await step(launch, attempt, context, either)
  const remaining = new Set(retriedSteps)
  let awaited: string | undefined
  for (;;) {
    try {
      for (const step of remaining) {
        launch = await step(launch, attempt, context, either)
        // A step succeeds only once, because a container may already have its files mounted.
        remaining.delete(step)
      }
      await leases?.begin(attempt.task)
      const begin = (cancel: AbortSignal) => unlessStuck(runtime.start(launch, cancel), either)
      attempt.found = await (checks?.run(begin, either) ?? begin(either))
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
