import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { shippedFiles } from '../../../daemon/shipped-files.ts'
import { isAlive, type ProcessId } from '../../host/proc.ts'
import { leaseFolder } from '../../host/lease-deadlines.ts'

export const watchdogFile = (dataDir: string): string => path.join(leaseFolder(dataDir), 'watchdog.json')

/** Returns the last watchdog of a data directory, running or not, or undefined if there never was one. */
export function watchdogOf(dataDir: string): ProcessId | undefined {
  try {
    return JSON.parse(readFileSync(watchdogFile(dataDir), 'utf8')) as ProcessId
  } catch {
    return undefined
  }
}

/** The data directories whose watchdog this process has started. On a busy host, it takes seconds to write its file. */
const spawned = new Set<string>()

/** Starts the watchdog unless it is running. It has its own session, so it survives the agent. */
export function ensureWatchdog(dataDir: string): void {
  const known = watchdogOf(dataDir)
  if ((known && isAlive(known)) || spawned.has(dataDir)) return
  const env = { PATH: process.env['PATH'] ?? '/usr/bin:/bin', LANG: 'C.UTF-8' }
  const child = spawn(process.execPath, [shippedFiles.watchdog, dataDir], {
    cwd: leaseFolder(dataDir),
    env,
    detached: true,
    stdio: 'ignore',
  })
  spawned.add(dataDir)
  for (const event of ['error', 'exit']) child.on(event, () => spawned.delete(dataDir))
  child.unref()
}
