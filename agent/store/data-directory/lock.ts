import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { link, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { parseJson } from '../../../contract/grammar/json.ts'
import { ProblemError } from '../../../contract/index.ts'
import { hasCode, whenAbsent } from '../disk.ts'

/** The process that holds a lock. PIDs are reused, so the boot ID and the start time are included. */
interface Holder {
  readonly pid: number
  readonly started: string
}

/**
 * Locks a directory for one process and returns the function that unlocks it. Locks are numbered files (`PATH.1`,
 * `PATH.2`, …), and the highest one is in force. A process that finds its holder dead creates the next one, and a file
 * is deleted only under a higher one. Unlike deleting and recreating a single file, this has exactly one winner.
 */
export async function lockFolder(path: string): Promise<() => Promise<void>> {
  const draft = `${path}-${randomBytes(6).toString('hex')}.tmp`
  const mine = JSON.stringify({ pid: process.pid, started: startOf(process.pid) } satisfies Holder)
  await writeFile(draft, mine, { flag: 'wx', mode: 0o600 })
  try {
    for (let tries = 0; tries < 10; tries++) {
      const last = Math.max(0, ...(await generations(path)))
      await checkGone(path, last)
      if (await take(draft, path, last + 1)) return () => release(path, last + 1)
    }
  } finally {
    await rm(draft, { force: true })
  }
  throw new FolderInUse(path, undefined)
}

async function take(draft: string, path: string, generation: number): Promise<boolean> {
  const own = `${path}.${generation}`
  try {
    // Linking, unlike creating and then writing, never shows others an empty lock.
    await link(draft, own)
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return false
    throw error
  }
  const all = await generations(path)
  const won = Math.max(...all) === generation
  // A slow process may have recreated a number that was already deleted. It has lost, and removes its own file.
  for (const one of won ? all.filter((other) => other < generation) : [generation])
    await rm(`${path}.${one}`, { force: true })
  return won
}

/** The file stays, without a holder, because numbering must not restart while another process relies on it. */
async function release(path: string, generation: number): Promise<void> {
  // Truncating needs no free space, unlike writing a new file.
  await truncate(`${path}.${generation}`)
}

async function checkGone(path: string, generation: number): Promise<void> {
  const text = await readFile(`${path}.${generation}`, 'utf8').catch(whenAbsent)
  const holder = parse(text ?? '')
  if (holder && startOf(holder.pid) === holder.started) throw new FolderInUse(path, holder.pid)
}

async function generations(path: string): Promise<number[]> {
  const prefix = `${basename(path)}.`
  const names = await readdir(dirname(path))
  return names
    .filter((name) => name.startsWith(prefix))
    .map((name) => name.slice(prefix.length))
    .filter((rest) => /^[1-9][0-9]*$/.test(rest))
    .map(Number)
}

/** Another agent holds the lock on the data directory. */
export class FolderInUse extends ProblemError {
  readonly pid: number | undefined

  constructor(path: string, pid: number | undefined) {
    super(
      'busy',
      `Data directory ${dirname(path)} is in use by another agent${pid ? ` (pid ${pid})` : ''}.`,
      { hint: 'Stop that agent first, or set --data to another directory.' },
    )
    this.pid = pid
  }
}

/** Undefined for a released lock, and for one that a crash of the whole machine left unwritten. */
function parse(text: string): Holder | undefined {
  const { pid, started } = (parseJson(text) ?? {}) as Partial<Holder>
  return typeof pid === 'number' && typeof started === 'string' ? { pid, started } : undefined
}

/** Returns the boot ID and the start time (field 22 of /proc/PID/stat), or "" if the process does not exist. */
function startOf(pid: number): string {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    return `${boot}:${stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? ''}`
  } catch {
    return ''
  }
}
