import { hash } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { type Column, table } from '../../cli/output/table.ts'
import { misused, readArguments } from '../setup/arguments.ts'
import { changedFiles, selectSuites } from './changes.ts'
import { type Result, resultsDirectory, runSuites } from './run.ts'
import { root, suites } from './suites.ts'

const usage = `Usage: .ci/full [SUITE…] [options]

Runs all suites, or the named ones. A suite that has passed on the same commit, with the same
uncommitted changes, is not repeated. The logs are in ${resultsDirectory}/.

  --changed REF      Run the slow suites that cover the changes since REF, committed or not
  --list             Print the names of the suites instead of running them
  --fresh            Repeat suites that have passed
  --timeout MINUTES  Set the time limit of each suite (default: 180)`

const { values, positionals: names } = readArguments(usage, {
  changed: { type: 'string' },
  list: { type: 'boolean' },
  fresh: { type: 'boolean', default: false },
  timeout: { type: 'string', default: '180' },
})
const timeoutMs = Math.round(Number(values.timeout) * 60_000)
if (!(timeoutMs > 0)) misused('--timeout must be a positive number.', usage)

function touchedSince(ref: string) {
  try {
    const { selected, uncovered } = selectSuites(changedFiles(root, ref))
    if (uncovered.length) console.error(['No slow suite covers these files:', ...uncovered].join('\n  '))
    if (!selected.length) console.error(`The changes since ${ref} touch no slow suite.`)
    return selected
  } catch (error) {
    return misused(`Cannot list the changes since ${ref}: ${String(error).trim().split('\n').at(-1)}`, usage)
  }
}

const named = names.map(
  (name) =>
    suites.find((suite) => suite.name === name) ?? misused(`Suite ${name} not found. See --list.`, usage),
)
const others = values.changed === undefined ? (names.length ? [] : suites) : touchedSince(values.changed)
const chosen = [...new Set([...named, ...others])]

const minutes = (seconds: number) => `${(seconds / 60).toFixed(1)} min`
const columns: Column<Result>[] = [
  { title: 'SUITE', cell: ({ name }) => name },
  { title: 'RESULT', cell: ({ status }) => status },
  { title: 'TIME', cell: ({ seconds }) => minutes(seconds) },
  ...['PASSED', 'FAILED', 'SKIPPED'].map((title, at) => ({
    title,
    cell: ({ counts }: Result) => String(counts[at] ?? '-'),
  })),
]

if (values.list) for (const { name } of chosen) console.log(name)
else if (chosen.length) {
  // An abstract socket is a lock that ends with its process. A second run would clean up the first one's suite.
  const lock = createServer()
    .listen(`\0${hash('sha256', root)}`)
    .unref()
  await once(lock, 'listening').catch(() => misused('.ci/full is already running in this checkout.', usage))
  const stop = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort())
  const results = await runSuites(chosen, {
    checkout: root,
    timeoutMs,
    fresh: values.fresh,
    signal: stop.signal,
    print: console.log,
  })
  const totals = [...Map.groupBy(results, ({ status }) => status)].map(
    ([status, all]) => `${all.length} ${status}`,
  )
  const seconds = results.reduce((sum, result) => sum + result.seconds, 0)
  console.log(`\n${table(columns, results)}\nSuites: ${totals.join(', ')} (${minutes(seconds)})`)
  process.exit(
    results.every(
      ({ name, status }) => status.startsWith('passed') || (status === 'skipped' && !names.includes(name)),
    )
      ? 0
      : 1,
  )
}
