import { spawn } from 'node:child_process'
import { chmod, chown, mkdir, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { buffer } from 'node:stream/consumers'
import { message } from '../../../../../contract/messages/cluster.ts'
import { NoTicket, noTicket } from './failure.ts'

export interface TicketOptions {
  readonly principal: string
  readonly keytab: Buffer
  /** A krb5.conf. */
  readonly config: string
  /** A directory to create on tmpfs. The caller must remove it. */
  readonly folder: string
  /** The UID to run the programs as, if possible. They parse untrusted input, so they should not run as root. */
  readonly uid: number
  readonly limitMs?: number
  readonly programs?: Programs
}

/** MIT Kerberos, from the host's package krb5-user. */
export interface Programs {
  readonly kinit: string
  readonly klist: string
}
const ofTheHost: Programs = { kinit: 'kinit', klist: 'klist' }

export interface Ticket {
  /** A credential cache. */
  readonly file: string
  readonly expiresAt: number
}

/** Gets a ticket with a keytab, which is deleted before this returns. Throws NoTicket. */
export async function getTicket(options: TicketOptions): Promise<Ticket> {
  const { principal, keytab, config, folder, uid, programs = ofTheHost } = options
  const owner = process.getuid?.() === 0 ? { uid, gid: uid } : undefined
  await mkdir(folder, { mode: 0o700 })
  const files = { keytab: path.join(folder, 'keytab'), config: path.join(folder, 'krb5.conf') }
  try {
    await writeFile(files.keytab, keytab, { flag: 'wx', mode: 0o400 })
    await writeFile(files.config, config, { flag: 'wx', mode: 0o400 })
    if (owner) for (const at of [files.keytab, files.config, folder]) await chown(at, owner.uid, owner.gid)
    // The paths are relative, because the user cannot enter the parent directories.
    const run = (program: string, words: readonly string[]) =>
      output(program, words, { ...options, ...(owner ? { owner } : {}) })
    await run(programs.kinit, ['-k', '-t', 'FILE:keytab', '-c', 'FILE:ticket', principal])
    const listed = await run(programs.klist, ['-c', 'FILE:ticket'])
    const file = path.join(folder, 'ticket')
    await chmod(file, 0o600)
    return { file, expiresAt: expiryIn(listed, principal) }
  } finally {
    await rm(files.keytab, { force: true })
  }
}

interface Running extends Pick<TicketOptions, 'principal' | 'folder' | 'limitMs'> {
  readonly owner?: { readonly uid: number; readonly gid: number }
}

/** Runs a program with a minimal environment and no stdin, and returns its output. */
async function output(program: string, words: readonly string[], running: Running): Promise<string> {
  const { principal, folder, limitMs = 30_000, owner } = running
  const env = {
    PATH: process.env['PATH'] ?? '/usr/bin:/bin',
    LC_ALL: 'C',
    TZ: 'UTC',
    KRB5_CONFIG: 'krb5.conf',
  }
  const limit = AbortSignal.timeout(limitMs)
  const child = spawn(program, words, {
    cwd: folder,
    env,
    ...owner,
    stdio: ['ignore', 'pipe', 'pipe'],
    signal: limit,
    killSignal: 'SIGKILL',
  })
  const ended = new Promise<number | null>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', resolve)
  })
  const [code, out, err] = await Promise.all([ended, buffer(child.stdout), buffer(child.stderr)]).catch(
    (error: NodeJS.ErrnoException): never => {
      if (error.code === 'ENOENT')
        throw new NoTicket('kerberos_missing', message('kerberos.no_program', { program }))
      if (limit.aborted) throw noTicket('Cannot contact any KDC in time', principal)
      throw error
    },
  )
  if (code !== 0) throw noTicket(err.toString('utf8'), principal)
  return out.toString('utf8')
}

const line =
  /^(?<from>\d\d\/\d\d\/\d\d \d\d:\d\d:\d\d) {2}(?<to>\d\d\/\d\d\/\d\d \d\d:\d\d:\d\d) {2}krbtgt\//m

/**
 * Returns when the ticket-granting ticket expires, from the output of klist in the C locale and UTC: `11/24/26
 * 10:42:00  11/24/26 20:42:00  krbtgt/…`.
 */
export function expiryIn(listed: string, principal: string): number {
  const to = line.exec(listed)?.groups?.['to']
  const [month, day, year, time] = to?.split(/[/ ]/) ?? []
  const at = Date.parse(`20${year}-${month}-${day}T${time}Z`)
  if (Number.isNaN(at)) throw new NoTicket('kerberos_failed', message('kerberos.no_expiry', { principal }))
  return at
}
