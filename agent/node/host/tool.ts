import { execFile } from 'node:child_process'
import { access, constants, open } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'

/** Runs a program and returns its output, or undefined if it is not installed. Throws if it fails or times out. */
export async function ask(
  program: string,
  words: readonly string[],
  timeoutMs = 20_000,
  signal?: AbortSignal,
): Promise<string | undefined> {
  // Trying to run a missing program would fork this process on every call.
  if (!(await isThere(program))) return undefined
  try {
    const { stdout } = await promisify(execFile)(program, words, {
      // A broken GPU can make it hang for minutes.
      timeout: timeoutMs,
      killSignal: 'SIGKILL',
      ...(signal ? { signal } : {}),
      maxBuffer: 64 * 1024 * 1024,
    })
    return stdout
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw new Error(whatFailed(program, error as Failed, timeoutMs), { cause: error })
  }
}

/** Returns the details of an error that `ask` threw. */
export const failureOf = (error: unknown): Partial<Failed> => (error as { cause?: Failed }).cause ?? {}

/**
 * Returns whether a program is installed, and reads its header into the page cache. Node blocks until the kernel has read
 * the header of a program that it starts, which can take seconds on a busy disk.
 */
export async function isThere(program: string, searchPath = process.env['PATH'] ?? ''): Promise<boolean> {
  const directories = program.includes('/') ? [''] : searchPath.split(':')
  const found = await Promise.allSettled(
    directories.map(async (directory) => {
      const file = path.join(directory, program)
      await access(file, constants.X_OK)
      await readHeader(file).catch(() => undefined)
    }),
  )
  return found.some(({ status }) => status === 'fulfilled')
}

async function readHeader(file: string): Promise<void> {
  await using handle = await open(file)
  await handle.read(Buffer.alloc(4096))
}

interface Failed extends Error {
  readonly killed?: boolean
  readonly code?: number | string
  readonly stderr?: string
  readonly stdout?: string
}

function whatFailed(program: string, { killed, code, stderr, stdout, message }: Failed, ms: number): string {
  if (killed) return `${program} did not respond within ${ms / 1000} s`
  const firstLine = (stderr?.trim() || stdout?.trim() || message).split('\n')[0] ?? ''
  return `${program} failed${typeof code === 'number' ? ` with exit code ${code}` : ''}: ${firstLine.slice(0, 300)}`
}
