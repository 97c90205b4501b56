import { chmod, chown, rename, rm, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { realmOf, type StoredReason, ticketFiles } from '../../../../contract/index.ts'
import { uidOf, hostUserOf } from '../../../state/users/user-ids.ts'
import { kerberosOf } from '../../../state/users/kerberos.ts'
import { resourceId } from '../../../../contract/kinds/define.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { resourceOf } from '../../../state/core/references.ts'
import { absent } from '../../host/files.ts'
import { kerberosConfig } from './kerberos/config.ts'
import { NoTicket } from './kerberos/failure.ts'
import { getTicket } from './kerberos/kinit.ts'
import { StartFailure } from '../../attempt/runtime.ts'
import type { Attempt } from '../../attempt/attempt.ts'
import type { RunnerContext } from '../../attempt/context.ts'
import { openedSecret } from './opened.ts'

type Context = Pick<RunnerContext, 'cluster' | 'folders' | 'secretFor' | 'log' | 'reports' | 'timing'>

/** Puts the first ticket and its configuration into the attempt's secrets directory. Throws StartFailure. */
export async function giveTicket(attempt: Attempt, context: Context, name: string): Promise<void> {
  const { secrets: directory } = directoryOf(attempt, context)
  const config = path.join(directory, ticketFiles.config)
  await withTicket(attempt, context, name, async (ticket, text) => {
    // The runtime restricts the file to the task's user if it can. Only the agent can enter the parent directory.
    if (process.getuid?.() === 0) await chown(ticket.file, 0, 0)
    await chmod(ticket.file, 0o644)
    await rename(ticket.file, path.join(directory, ticketFiles.cache))
    await writeFile(config, text)
    await chmod(config, 0o444)
  })
}

/**
 * Renews the ticket at half of its lifetime while the attempt runs. The keytab is fetched each time, so revoked access
 * takes effect and no keytab stays on the node. Failures are reported and retried.
 */
export async function renewTickets(attempt: Attempt, context: Context, signal: AbortSignal): Promise<void> {
  const use = attempt.workload.spec.secrets?.find(({ ticket }) => ticket)
  if (!use) return
  const { log, timing } = context
  const teller = problemReporter(attempt, context, signal)
  for (let failed = false; ;) {
    await delay(pauseFor(attempt.ticketUntil, failed, timing.retry), undefined, { signal })
    try {
      await renew(attempt, context, use.name)
      failed = false
      teller(undefined)
    } catch (error) {
      signal.throwIfAborted()
      failed = true
      const trouble = troubleOf(error, attempt.ticketUntil)
      log.warn({ err: error, code: trouble.code }, 'failed to renew a Kerberos ticket; retrying')
      teller(trouble)
    }
  }
}

const longestRetry = 60_000

/** Returns the delay until the next renewal. After an agent restart the expiry is unknown, so it renews at once. */
function pauseFor(until: number | undefined, failed: boolean, retry: number): number {
  const left = Math.max(0, (until ?? 0) - Date.now())
  if (failed) return Math.max(retry, Math.min(longestRetry, left / 10))
  return until === undefined ? 0 : Math.min(Math.max(left / 2, Math.min(retry, 1000)), 2 ** 31 - 1)
}

async function renew(attempt: Attempt, context: Context, name: string): Promise<void> {
  const { secrets: directory } = directoryOf(attempt, context)
  const cache = path.join(directory, ticketFiles.cache)
  await withTicket(attempt, context, name, async ({ file }) => {
    const { uid, gid } = await stat(directory)
    const before = await stat(cache).catch(absent)
    if (process.getuid?.() === 0) await chown(file, uid, gid)
    await chmod(file, (before?.mode ?? 0o600) & 0o777)
    // The rename is atomic, so readers see either the old ticket or the new one.
    await rename(file, cache)
  })
}

async function withTicket(
  attempt: Attempt,
  context: Context,
  name: string,
  use: (ticket: { readonly file: string }, config: string) => Promise<void>,
): Promise<void> {
  const { principal, config } = settingsOf(attempt, context, name)
  const keytab = await openedSecret(attempt, context, name)
  const { kinit: directory } = directoryOf(attempt, context)
  const uid = uidOf(context.cluster.state(), hostUserOf(attempt.workload))
  try {
    await rm(directory, { recursive: true, force: true })
    const ticket = await getTicket({ principal, keytab, config, folder: directory, uid })
    await use(ticket, config)
    attempt.ticketUntil = ticket.expiresAt
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

/** Reads the current principal and realms, which may have changed since submission. */
function settingsOf({ workload }: Attempt, { cluster }: Context, name: string) {
  const state = cluster.state()
  const id = resourceId(workload.owner, name)
  const principal = resourceOf(state, 'secret', id)?.spec.principal
  if (principal === undefined)
    throw new NoTicket('kerberos_principal', message('kerberos.no_principal', { id }))
  const settings = kerberosOf(state)
  const realm = realmOf(principal)
  if (!settings.realms.some((known) => known.realm === realm))
    throw new NoTicket('kerberos_realm', message('kerberos.no_realm', { realm, principal }))
  return { principal, config: kerberosConfig(settings, realm) }
}

const directoryOf = ({ task }: Attempt, { folders }: Context) => folders.of(task.id, task.attempt)

function troubleOf(error: unknown, until: number | undefined): StoredReason {
  const code = error instanceof StartFailure ? error.code : 'kerberos_failed'
  const cause = error instanceof StartFailure ? error.text : (error as Error).message
  return {
    code,
    text: message('kerberos.not_renewed', {
      cause,
      until: until === undefined ? null : new Date(until).toISOString(),
    }),
  }
}

/** Returns a function that reports changes of the renewal error, in order and in the background. */
function problemReporter(attempt: Attempt, { reports }: Context, signal: AbortSignal) {
  // An earlier agent may have reported an error already.
  let known = reports.current(attempt.task.id, attempt.task.attempt)?.reason?.code
  let reporting: Promise<unknown> = Promise.resolve()
  return (trouble: StoredReason | undefined): void => {
    if (trouble?.code === known) return
    known = trouble?.code
    const report = { ...attempt.report('Running'), ...(trouble ? { reason: trouble } : {}) }
    reporting = reporting.then(() => reports.send(report, signal)).catch(() => undefined)
  }
}
