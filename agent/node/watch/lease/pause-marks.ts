// The watchdog marks each attempt that it pauses, so that the agent knows to resume it.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { attemptKey } from '../../attempt/key.ts'
import { leaseFolder, sinceBoot } from '../../host/lease-deadlines.ts'

const fileOf = (dataDir: string, task: string, attempt: number) =>
  path.join(leaseFolder(dataDir), 'stopped', attemptKey(task, attempt))

export function markPaused(dataDir: string, task: string, attempt: number): void {
  const file = fileOf(dataDir, task, attempt)
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 })
  writeFileSync(file, String(sinceBoot()), { mode: 0o600 })
}

/** Returns when the watchdog paused an attempt, in ms since boot, or undefined if it has not. */
export function pauseMarkOf(dataDir: string, task: string, attempt: number): number | undefined {
  const file = fileOf(dataDir, task, attempt)
  return existsSync(file) ? Number(readFileSync(file, 'utf8')) || sinceBoot() : undefined
}

export function removePauseMark(dataDir: string, task: string, attempt: number): void {
  rmSync(fileOf(dataDir, task, attempt), { force: true })
}
