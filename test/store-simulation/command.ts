import { spawnSync } from 'node:child_process'
import path from 'node:path'

/** Runs the simulation in a process of its own, because it replaces the clock and the file calls. */
export function runCommand(...args: string[]): { status: number | null; output: string } {
  const main = path.join(import.meta.dirname, 'main.ts')
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, ...args], {
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  })
  return { status, output: stdout + stderr }
}

/** Simulates a planted bug until a seed detects it. Returns the line that reports the failure, or undefined. */
export const hunt = (mutation: string, seeds: number): string | undefined =>
  /^Seed \d+ failed: .*/m.exec(runCommand('--plant', mutation, '--seeds', String(seeds)).output)?.[0]
