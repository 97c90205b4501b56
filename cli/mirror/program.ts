import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'

export class ProgramError extends Error {
  readonly exitCode: number | null

  constructor(output: string, exitCode: number | null) {
    super(output)
    this.exitCode = exitCode
  }
}

/** Runs a program and returns its stdout. Throws ProgramError with its output if it fails, and UsageError if it is missing. */
export async function runProgram(
  program: string,
  args: string[],
  options: Pick<Terminal, 'cwd' | 'env'>,
): Promise<string> {
  const { cwd, env } = options
  const child = spawn(program, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] })
  const [stdout, stderr] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]).catch(() => {
    throw new UsageError(`${program} not found.`, 'Install it, and add it to your PATH.')
  })
  if (child.exitCode === 0) return stdout
  throw new ProgramError(
    (stdout + stderr)
      .slice(-4000)
      .replace(/^error: /, '')
      .trim(),
    child.exitCode,
  )
}
