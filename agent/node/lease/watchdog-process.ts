import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { shippedFiles } from '../../shipped-files.ts'
import { isAlive, type ProcessId } from '../process/proc.ts'
import { leaseFolder } from './deadlines.ts'

export const watchdogFile = (dataDir: string): string => path.join(leaseFolder(dataDir), 'watchdog.json')

/** The watchdog of this folder, running or not; undefined when there never was one. */
export function watchdogOf(dataDir: string): ProcessId | undefined {
  try {
    return JSON.parse(readFileSync(watchdogFile(dataDir), 'utf8')) as ProcessId
  } catch {
    return undefined
  }
}

/** Start a watchdog unless one runs: a process of its own session, so that nothing that ends the agent ends it. */
export function ensureWatchdog(dataDir: string): void {
  const known = watchdogOf(dataDir)
  if (known && isAlive(known)) return
  const env = { PATH: process.env['PATH'] ?? '/usr/bin:/bin', LANG: 'C.UTF-8' }
  const child = spawn(process.execPath, [shippedFiles.watchdog, dataDir], {
    cwd: leaseFolder(dataDir),
    env,
    detached: true,
    stdio: 'ignore',
  })
  child.on('error', () => undefined)
  child.unref()
}
