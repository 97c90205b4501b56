// Three agents on this machine as one cluster, which trains, tunes and serves a penguin classifier.
//
//   npm run demo             runs until Ctrl-C
//   npm run demo -- --once   leaves out the members' jobs, then stops everything and prints one line of JSON
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { lockFolder } from '../../agent/store/data-directory/lock.ts'
import { problems, ProblemError } from '../../contract/index.ts'
import { callModel } from './endpoint.ts'
import { findEngine, removeContainersOf } from './engine.ts'
import { demoSpec, follow, outcomeOf } from './experiment.ts'
import { type Fleet, startFleet } from './fleet.ts'
import { createMembers, firstJobs, laterJobs } from './members.ts'
import { runPipeline } from './pipeline.ts'
import { claim, type Running } from './running.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const directory = path.join(root, '.submarine', 'demo')
/** The conventional exit code after Ctrl-C. */
const interrupted = 130
const printLine = (text = '') => process.stderr.write(`${text}\n`)

async function main(args: readonly string[]): Promise<number> {
  const unknown = args.filter((arg) => arg !== '--once')
  if (unknown.length) {
    printLine(`Unknown argument: ${unknown.join(' ')}\nUsage: npm run demo [-- --once]`)
    return 2
  }
  await mkdir(directory, { recursive: true })
  const claimed = await claim(directory)
  if ('other' in claimed) return alreadyRunning(claimed.other)
  try {
    return await run(args.includes('--once'), claimed.tell)
  } finally {
    await claimed.release()
  }
}

function alreadyRunning({ pid, ...login }: Running): number {
  printLine(`The demo is already running (PID ${pid}).`)
  if (login.address) printLine(loginOf(login))
  printLine(`Stop it with Ctrl-C in its terminal, or run: kill ${pid}`)
  return 1
}

async function run(
  once: boolean,
  onRunning: (running: Omit<Running, 'pid'>) => Promise<void>,
): Promise<number> {
  const started = performance.now()
  const data = path.join(directory, 'data')
  const engine = await findEngine(printLine)
  // Remove the containers that a killed demo left behind.
  if (engine) await removeContainersOf(engine, data)
  await refuseIfInUse(data)
  await rm(data, { recursive: true, force: true })
  const stop = stopSignal()
  let fleet: Fleet | undefined
  try {
    printLine(
      engine
        ? `Docker Engine ${engine.version} found.`
        : 'Tasks will run as plain processes, without isolation.',
    )
    printLine('\n[1/4] Starting a cluster')
    fleet = await startFleet({ data, engine, signal: stop.signal, say: printLine })
    await onRunning({ address: fleet.address, user: fleet.user, password: fleet.password })
    const spec = await demoSpec(fleet.client, engine)
    await writeFile(fleet.demoFile, JSON.stringify({ spec }))
    printLine(loginOf(fleet))
    const submitAsMembers = once ? undefined : await createMembers(fleet, engine)
    await submitAsMembers?.(firstJobs)
    if (!once)
      printLine('  Members   ana, bo and chen run jobs in the background. Two of them are meant to fail.')
    const { client } = fleet

    printLine('\n[2/4] Training a baseline that classifies penguins')
    const body = { ...spec, name: 'baseline', project: 'penguins' }
    const { id } = await client.call('experiments.create', { body })
    await follow(client, id, stop.signal, (line) => isSkippedEpoch(line) || printLine(`  ${line}`))
    stop.signal.throwIfAborted()
    const baseline = await outcomeOf(client, id, performance.now() - started)
    if (baseline.state !== 'Succeeded') {
      printLine(`The experiment did not succeed (${baseline.state}): ${baseline.reason ?? 'no reason given'}`)
      if (once) console.log(JSON.stringify(baseline))
      return 1
    }

    await submitAsMembers?.(laterJobs)
    printLine('\n[3/4] Running a pipeline: sweep the parameters, register the best model, deploy it')
    const tuned = await runPipeline(client, engine, stop.signal, (line) => printLine(`  ${line}`))

    printLine('\n[4/4] Calling the endpoint with an Adelie and a Gentoo penguin')
    const { curl, predictions } = await callModel(client, stop.signal)
    printLine(`  Predictions: ${predictions.join(', ')}`)
    if (once) printLine('\nTo explore these results in the console, run `npm run demo` without --once.')
    else {
      printLine(nextSteps(fleet, tuned, curl))
      await stop.promise
    }
    printLine('Stopping …')
    await fleet.stop()
    fleet = undefined
    if (once) console.log(JSON.stringify({ ...baseline, ...tuned, predictions }))
    return 0
  } catch (error) {
    if (!stop.signal.aborted) throw error
    printLine('\nStopped before the demo finished.')
    return interrupted
  } finally {
    await fleet?.stop()
    stop.end()
  }
}

/** The terminal shows only every tenth epoch. */
const isSkippedEpoch = (line: string) => /^epoch +\d*[1-9]\//.test(line)

const loginOf = ({ address, user, password }: Omit<Running, 'pid'>) =>
  `  Console   ${address}\n  Login     ${user} / ${password}`

const nextSteps = (fleet: Fleet, ids: { pipeline: string; sweep: string }, curl: string) => `
Try these commands in another terminal:

  ${curl}
  npm run submarine -- login ${fleet.address}
  npm run submarine -- runs list --project penguins

The cluster is running. Press Ctrl-C to stop it. See the results in the console:

${loginOf(fleet)}
  Timeline  ${fleet.address}/timeline
  Runs      ${fleet.address}/projects?project=admin/penguins
  Sweep     ${fleet.address}/experiments/${ids.sweep}
  Pipeline  ${fleet.address}/experiments/${ids.pipeline}
  Model     ${fleet.address}/models?model=admin/penguins&tab=lineage
  Endpoint  ${fleet.address}/endpoints?endpoint=admin/penguins
`

/** Throws if an agent is still using the data directory, which is about to be deleted. */
async function refuseIfInUse(data: string): Promise<void> {
  for (const name of await readdir(data).catch(() => [])) {
    const agentDirectory = path.join(data, name)
    if (!(await stat(agentDirectory)).isDirectory()) continue
    const unlock = await lockFolder(path.join(agentDirectory, 'agent.lock'))
    await unlock()
  }
}

/** Ctrl-C and kill end the demo in order: experiments, agents, containers. */
function stopSignal(): { signal: AbortSignal; promise: Promise<void>; end(): void } {
  const controller = new AbortController()
  const promise = new Promise<void>((resolve) =>
    controller.signal.addEventListener('abort', () => resolve(), { once: true }),
  )
  const onSignal = () => controller.abort(new Error('stopped'))
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, onSignal)
  return {
    signal: controller.signal,
    promise,
    end: () => {
      for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.off(name, onSignal)
    },
  }
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  printLine(`\nThe demo failed: ${error instanceof Error ? error.message : String(error)}`)
  if (error instanceof ProblemError) {
    for (const { pointer, message } of error.errors ?? []) printLine(`  ${pointer}: ${message}`)
    printLine(error.hint || problems[error.code][2])
  }
  printLine(`See the agent logs in ${path.join(directory, 'data')}.`)
  process.exitCode = 1
}
