import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { onTestFinished } from 'vitest'

const exec = promisify(execFile)

/** Runs `npm run bench -- ARGS` inside a test, and returns its output and its JSON report. */
export async function bench(...args: string[]): Promise<{ stdout: string; json: unknown }> {
  const dir = await mkdtemp(path.join(tmpdir(), 'bench-test-'))
  onTestFinished(() => rm(dir, { recursive: true, force: true, maxRetries: 10 }))
  const json = path.join(dir, `${args[0]}.json`)
  const line = ['bench/main.ts', ...args, '--json', json]
  const { stdout } = await exec(process.execPath, line).catch((e: { stdout?: string; code?: number }) => {
    // Exit code 1 with "not ok:" only means that this machine is too slow for a goal.
    if (e.code !== 1 || !e.stdout?.includes('not ok:')) throw e
    return { stdout: e.stdout }
  })
  return { stdout, json: JSON.parse(await readFile(json, 'utf8')) }
}
