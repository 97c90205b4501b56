// Runs suites one after another, and saves each result so that a later run can resume.
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { revisionOf } from './changes.ts'
import { runInScratch } from './scratch.ts'
import type { Suite } from './suites.ts'

export const resultsDirectory = 'test-results/full'

export interface Result {
  readonly name: string
  readonly status:
    'passed' | 'passed earlier' | 'skipped' | 'failed' | 'timed out' | 'interrupted' | 'not run'
  readonly seconds: number
  /** The numbers of passed, failed and skipped tests, if the suite has printed them. */
  readonly counts: readonly number[]
}

interface Options {
  readonly checkout: string
  /** The time limit of each suite. */
  readonly timeoutMs: number
  /** Whether to repeat suites that have passed on the same files. */
  readonly fresh: boolean
  readonly signal: AbortSignal
  readonly print: (line: string) => void
}

/** These decide which tests are skipped, and whether a skipped test fails its suite. */
const conditions = () => [process.getuid?.(), process.env['CI'], process.env['PATH']].join()

type Runnable = Pick<Suite, 'name' | 'command'>

/** Returns a result for every suite, also after a failure or after `signal` has aborted. */
export async function runSuites(suites: readonly Runnable[], options: Options): Promise<Result[]> {
  await mkdir(path.join(options.checkout, resultsDirectory), { recursive: true })
  const results = []
  for (const suite of suites) results.push(await runSuite(suite, options))
  return results
}

async function runSuite(
  { name, command }: Runnable,
  { checkout, timeoutMs, fresh, signal, print }: Options,
): Promise<Result> {
  const saved = path.join(checkout, resultsDirectory, `${name}.json`)
  const log = path.join(checkout, resultsDirectory, `${name}.log`)
  const revision = revisionOf(checkout)
  const earlier = await readFile(saved, 'utf8')
    .then((text) => JSON.parse(text) as Result & { revision: string; conditions: string })
    .catch(() => undefined)
  if (!fresh && earlier?.revision === revision && earlier.conditions === conditions())
    return { ...earlier, status: 'passed earlier' }
  if (signal.aborted) return { name, status: 'not run', seconds: 0, counts: [] }

  await rm(saved, { force: true })
  print(`=== ${name} (log: ${path.relative(checkout, log)})`)
  const started = performance.now()
  const timeout = AbortSignal.timeout(timeoutMs)
  const succeeded = await runInScratch(command, {
    cwd: checkout,
    log,
    signal: AbortSignal.any([signal, timeout]),
  })
  const seconds = Math.round((performance.now() - started) / 1000)
  const output = await readFile(log, 'utf8')
  // test/setup/skips.ts prints this line.
  const summary = [...output.matchAll(/^(\d+) passed[^,\n]*, (\d+) failed, (\d+) skipped$/gm)].at(-1)
  const counts = summary?.slice(1).map(Number) ?? []
  const failure = signal.aborted ? 'interrupted' : timeout.aborted ? 'timed out' : 'failed'
  const status = !succeeded ? failure : counts[0] === 0 ? 'skipped' : 'passed'
  if (!succeeded) print(output.split('\n').slice(-30).join('\n'))
  print(`=== ${name}: ${status} after ${seconds} s`)
  const result = { name, status, seconds, counts } as const
  // After an edit during the run, the suite has tested neither version of the files.
  if (status === 'passed' && revisionOf(checkout) === revision)
    await writeFile(saved, JSON.stringify({ ...result, revision, conditions: conditions() }))
  return result
}
