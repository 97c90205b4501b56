// The runner of .ci/gate, .ci/compatibility and .ci/full. The first argument is the script's name.
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import path from 'node:path'
import pMap from 'p-map'
import { type Column, table } from '../../cli/output/table.ts'
import { misused, readArguments } from '../setup/arguments.ts'
import { changedFiles, commitOf, selectSuites } from './changes.ts'
import { alone } from './gate.ts'
import { programs } from './programs.ts'
import { minutes, renderReport } from './report.ts'
import { hasPassed, type Options, type Result, runSuite, savedResult } from './run.ts'
import { reportFile, root, type Suite, suites } from './suites.ts'

const usage = `Usage: .ci/gate [SUITE…]           Run the gate. A suite that has failed on this commit stays failed.
       .ci/compatibility [SUITE…]  Run the compatibility suites, retry a failure once, and update ${reportFile}
       .ci/full [SUITE…]           Run suites of both kinds, also on uncommitted changes

A suite that has passed on the same files is not repeated. The logs are in test-results/.

  --changed REF      Run the slow suites that cover the changes since REF, committed or not
  --list             Print the names of the suites instead of running them
  --report           Report the saved results instead of running the suites
  --fresh            Repeat suites that have passed
  --timeout MINUTES  Set the time limit of each suite (default: 150)`

const { values, positionals } = readArguments(usage, {
  changed: { type: 'string' },
  list: { type: 'boolean' },
  report: { type: 'boolean' },
  fresh: { type: 'boolean', default: false },
  timeout: { type: 'string', default: '150' },
})
const [script, ...names] = positionals as [Options['script'], ...string[]]
const timeoutMs = Math.round(Number(values.timeout) * 60_000)
if (!(timeoutMs > 0)) misused('--timeout must be a positive number.', usage)
const own = suites.filter(({ kind }) => script === 'full' || kind === script)

function touchedSince(ref: string) {
  try {
    const { selected, uncovered } = selectSuites(changedFiles(root, ref))
    if (uncovered.length) console.error(['No slow suite covers these files:', ...uncovered].join('\n  '))
    if (!selected.length) console.error(`The changes since ${ref} touch no slow suite.`)
    return selected.filter((suite) => own.includes(suite))
  } catch (error) {
    return misused(`Cannot list the changes since ${ref}: ${String(error).trim().split('\n').at(-1)}`, usage)
  }
}

const named = names.map(
  (name) =>
    own.find((suite) => suite.name === name) ??
    misused(`Suite ${name} not found. See .ci/${script} --list.`, usage),
)
const others = values.changed === undefined ? (names.length ? [] : own) : touchedSince(values.changed)
const chosen = [...new Set([...named, ...others])]

const columns: Column<Result>[] = [
  { title: 'SUITE', cell: ({ name }) => name },
  { title: 'RESULT', cell: ({ status }) => status },
  { title: 'TIME', cell: ({ seconds }) => minutes(seconds) },
  ...['PASSED', 'FAILED', 'SKIPPED'].map((title, at) => ({
    title,
    cell: ({ counts }: Result) => String(counts[at] ?? '-'),
  })),
]

const stop = new AbortController()
const options: Options = {
  script,
  checkout: root,
  timeoutMs,
  fresh: values.fresh,
  signal: stop.signal,
  print: console.log,
}

async function prepareRun(): Promise<void> {
  // Without root, suites would fail on this commit for good.
  if (script === 'gate' && process.getuid?.() !== 0) misused('.ci/gate needs root. Run it with sudo.', usage)
  const uncommitted = changedFiles(root, 'HEAD').find((file) => file !== reportFile)
  if (uncommitted && script !== 'full')
    misused(
      `.ci/${script} tests a commit, but ${uncommitted} has changed. Commit it, or use .ci/full.`,
      usage,
    )
  // An abstract socket is a lock that ends with its process. A second run would clean up the first one's suite.
  const lock = createServer()
    .listen(`\0${hash('sha256', root)}`)
    .unref()
  await once(lock, 'listening').catch(() => misused('Suites are already running in this checkout.', usage))
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort())
}

async function updateReport(result: Result): Promise<void> {
  const file = path.join(root, reportFile)
  await writeFile(file, renderReport(programs, suites, [result], await readFile(file, 'utf8')))
}

async function resultOf(suite: Suite): Promise<Result> {
  const result = await (values.report ? savedResult(suite.name, options) : runSuite(suite, options))
  if (script === 'compatibility') await updateReport(result)
  return result
}

/** Downloads and builds what most suites need. Otherwise each would do so, and two would build the console at once. */
function prepareSuites(): void {
  const node = (file: string) => execFileSync(process.execPath, [file], { cwd: root, encoding: 'utf8' })
  console.log(`=== prepare\n${node('test/prepare.js')}`)
  process.env['SUBMARINE_TEST_CLI'] ??= node('test/setup/packaged-agent.ts').trim()
}

if (values.list) for (const { name } of chosen) console.log(name)
else if (chosen.length) {
  const started = performance.now()
  if (!values.report) await prepareRun()
  const paired = script === 'gate' && !values.report ? chosen.filter(({ name }) => !alone.includes(name)) : []
  const single = chosen.filter((suite) => !paired.includes(suite))
  const results = await pMap(single, resultOf, { concurrency: 1 })
  if (paired.length > 1 && !stop.signal.aborted) prepareSuites()
  results.push(...(await pMap(paired, resultOf, { concurrency: 2 })))
  const totals = [...Map.groupBy(results, ({ status }) => status)].map(
    ([status, all]) => `${all.length} ${status}`,
  )
  const took = values.report ? '' : ` (${minutes((performance.now() - started) / 1000)})`
  console.log(`\n${table(columns, results)}`)
  console.log(`${results.length} of ${own.length} suites on ${commitOf(root)}: ${totals.join(', ')}${took}`)
  const maySkip = ({ name, status }: Result) =>
    status === 'skipped' && script !== 'gate' && !names.includes(name)
  process.exit(results.every((result) => hasPassed(result) || maySkip(result)) ? 0 : 1)
}
