import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { create } from 'tar'
import { type Client, type Experiment, type ExperimentInput, isFinal } from '../../contract/index.ts'
import { commandText } from '../../contract/workload/command-text.ts'
import type { Engine } from './engine.ts'

const directory = path.dirname(fileURLToPath(import.meta.url))

/** Uploads one of the demo's programs and returns its command, using Python if it is available and Node.js otherwise. */
export async function uploadProgram(client: Client, engine: Engine | undefined, name: 'train' | 'serve') {
  const isPython = engine ? engine.language === 'python' : hasPython()
  const script = `${name}.${isPython ? 'py' : 'mjs'}`
  const archive = create({ cwd: directory, gzip: true, portable: true }, [script, 'penguins.csv'])
  const response = await client.raw('blobs.create', {}, await new Response(archive).bytes())
  const { sha256 } = (await response.json()) as { sha256: string }
  const program = isPython ? 'python3' : engine ? 'node' : process.execPath
  return { code: { upload: sha256 }, command: [program, script] }
}

/** Uploads the training script and returns the experiment's spec. */
export async function demoSpec(client: Client, engine: Engine | undefined): Promise<ExperimentInput> {
  const { code, command } = await uploadProgram(client, engine, 'train')
  return {
    name: 'penguins',
    tags: ['demo'],
    code,
    command: commandText(command),
    resources: 'cpu=0.5, memory=256Mi',
    timeout: '10 mins',
  }
}

function hasPython(): boolean {
  try {
    execFileSync('python3', ['-c', 'import csv, json, random'], { stdio: 'ignore' })
    return true
  } catch {
    return false
  }
}

/** Print the log until the experiment has ended. */
export async function follow(
  client: Client,
  experiment: string,
  signal: AbortSignal,
  print: (line: string) => void,
): Promise<void> {
  const params = { experiment }
  try {
    for await (const { data } of client.events('experiments.logs', {
      params,
      query: { follow: '1' },
      signal,
    }))
      print(data.text)
  } catch (error) {
    if (!signal.aborted) throw error
  }
  while (!signal.aborted && !isFinal((await client.call('experiments.get', { params })).state))
    await new Promise((resolve) => setTimeout(resolve, 100))
}

export interface Outcome {
  readonly experiment: string
  readonly state: Experiment['state']
  readonly node: string | null
  readonly runtime: string | null
  readonly accuracy: number | null
  readonly artifacts: readonly string[]
  readonly seconds: number
  readonly reason?: string
}

/** Reads the experiment's result from the API. */
export async function outcomeOf(client: Client, id: string, milliseconds: number): Promise<Outcome> {
  const params = { experiment: id }
  const experiment = await client.call('experiments.get', { params })
  const { series } = await client.call('experiments.metrics', { params, query: { key: 'accuracy' } })
  const { items } = await client.call('experiments.artifacts', { params })
  const nodes = await client.call('nodes.list', {})
  const task = experiment.tasks[0]
  const last = series[0]?.points.at(-1)?.[1]
  return {
    experiment: id,
    state: experiment.state,
    node: nodes.items.find((node) => node.id === task?.node)?.name ?? null,
    runtime: task?.runtime ?? null,
    accuracy: typeof last === 'number' ? last : null,
    artifacts: items.map(({ path }) => path),
    seconds: Math.round(milliseconds / 100) / 10,
    ...(experiment.reason ? { reason: experiment.reason.message } : {}),
  }
}
