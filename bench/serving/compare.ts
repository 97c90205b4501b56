import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Agent, request } from 'undici'
import { Started } from '../../agent/compose/context.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { Endpoint } from '../../contract/kinds/endpoint.ts'
import { eventually, freePorts, Lab } from '../../test/cluster/lab.ts'
import { startEngine } from '../../test/docker/engine.ts'
import { buildLlamaImage, llamaImage, llamaPrefix, smolGguf } from '../../test/interop/serving/programs.ts'
import { median } from '../load/meter.ts'
import { type Goals, type Row, row, alternate } from '../report.ts'
import { startNginx, startOllama } from './peers.ts'

const exec = promisify(execFile)
const params = { endpoint: 'smol' }
const prompt = 'The capital of France is'
const threads = 1
const context = 2048

export const servingGoals: Goals = {
  'gateway added latency': { leastRatio: 0.33 },
  'tokens per second': { leastRatio: 0.9 },
  'cold start to first token': { leastRatio: 0.7 },
}

const description = `llama.cpp serves SmolLM2-135M (Q8_0) in a Docker container (host network), with ${threads} thread and a context of ${context} tokens.
Added latency: the median of GET /health on one TLS connection, minus the same sent directly to the container. Peer: nginx.
Tokens per second: a streamed completion through the gateway. Peer: the same sent directly to the container.
Cold start: a request to an endpoint that is scaled to zero. Peer: a running Ollama that has unloaded the same file.
Ollama has the same threads and context, and starts no container. The file is in the page cache for both.\n`

/** Three agents on one Docker Engine, and the endpoint `smol` on the first of them. */
interface Site {
  readonly lab: Lab
  /** The replica's own URL. Agents on loopback run containers on the host's network. */
  readonly direct: string
  /** The endpoint's URL on the gateway of its own node, and on that of another node. */
  readonly urls: readonly string[]
  readonly key: string
  /** Posts JSON with the API key, and returns the lines of the response. */
  post(url: string, body: object): Promise<AsyncIterable<string>>
}

async function openSite(started: Started, root: string, gguf: string): Promise<Site> {
  const prefix = llamaPrefix()
  if (!prefix) throw new Error('The benchmark needs micromamba to install llama.cpp.')
  const { docker, socket } = started.add(await startEngine({ root: `${root}/engine` }), (it) => it.stop())
  await buildLlamaImage(docker, prefix)
  const lab = started.add(await Lab.start({ docker: { socket }, memory: 4 * 1024 ** 3 }), (it) => it.stop())
  const client = lab.client()
  const env = { SUBMARINE_ADDRESS: lab.agentOf('node-1').url, SUBMARINE_TOKEN: lab.token }
  const { code, stderr } = await runCli(['model', 'register', 'smol', '--from', gguf], { env })
  if (code) throw new Error(stderr)
  const [port] = await freePorts(1)
  const body = {
    model: 'smol',
    environment: { image: llamaImage },
    port,
    constraints: ['node = host-1'],
    // Ollama has no CPU limit, so the replica's limit must not throttle it either.
    resources: { cpu: 2 },
    args: `--threads ${threads} --ctx-size ${context} --parallel 1`.split(' '),
  }
  const endpoint = await client.call('endpoints.put', { params, body })
  await until(lab, ({ state }) => state === 'ready')
  const { token: key } = await client.call('tokens.create', {
    body: { name: 'bench', scopes: ['endpoint:call'] },
  })
  const ca = await (await client.raw('ca.get', {})).text()
  const dispatcher = started.add(new Agent({ connect: { ca } }), (it) => it.destroy())
  return {
    lab,
    key,
    direct: `http://127.0.0.1:${port}`,
    urls: (await client.call('gateway.get', {})).urls.map((url) => url + endpoint.path),
    async post(url, json) {
      const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' }
      const answer = await request(url, { method: 'POST', headers, body: JSON.stringify(json), dispatcher })
      if (answer.statusCode !== 200) throw new Error(`${url}: ${await answer.body.text()}`)
      return createInterface({ input: answer.body })
    },
  }
}

const until = (lab: Lab, condition: (endpoint: Endpoint) => boolean) =>
  eventually(
    String(condition),
    async () => {
      const endpoint = await lab.client().call('endpoints.get', { params })
      if (endpoint.state === 'failed') throw new Error(JSON.stringify(endpoint.reason))
      return condition(endpoint)
    },
    120,
  )

/** Returns the median latency in ms. */
async function latency({ key }: Site, url: string, seconds: number): Promise<number> {
  const options = ['-t1', '-c1', `-d${seconds}s`, '--latency', '-H', `Authorization: Bearer ${key}`]
  const { stdout } = await exec('wrk', [...options, `${url}/health`])
  const [, value, unit = ''] = /50%\s+([\d.]+)(us|ms)/.exec(stdout) ?? []
  if (!Number(value) || stdout.includes('Non-2xx')) throw new Error(stdout)
  return Number(value) / (unit === 'us' ? 1000 : 1)
}

async function tokensPerSecond(site: Site, url: string, max_tokens: number): Promise<number> {
  const began = performance.now()
  const body = { prompt, max_tokens, ignore_eos: true, temperature: 0, stream: true }
  let tokens = 0
  for await (const line of await site.post(`${url}/v1/completions`, body))
    tokens = Number(/"predicted_n":(\d+)/.exec(line)?.[1] ?? tokens)
  return (tokens * 1000) / (performance.now() - began)
}

/** Returns the wall-clock times of the request and of the first token, in ms. */
async function firstToken(site: Site, url: string, body: object): Promise<[number, number]> {
  // The other side's shutdown must not compete for the CPUs.
  await sleep(2000)
  const began = Date.now()
  let first: number | undefined
  for await (const line of await site.post(url, { model: 'smol', prompt, stream: true, ...body }))
    if (/"(text|response)":"[^"]/.test(line)) first ??= Date.now()
  if (first === undefined) throw new Error(`${url} sent no token.`)
  return [began, first]
}

const stages = ['request', 'replica created', 'placed', 'running', 'ready', 'first token']
const isIdle = ({ replicas }: Endpoint) => replicas.every(({ state }) => state === 'stopped')

/** Returns the wall-clock time of each stage. */
async function ourColdStart(site: Site): Promise<number[]> {
  const client = site.lab.client()
  const [began, first] = await firstToken(site, `${site.urls[0]}/v1/completions`, {
    max_tokens: 4,
    temperature: 0,
  })
  const [replica] = (await client.call('endpoints.get', { params })).replicas
  const { items } = await client.call('experiments.events', { params: { experiment: replica?.id ?? '' } })
  const events = ['task.placed', 'task.running', 'task.ready'].map(
    (code) => items.find((one) => one.code === code)?.at,
  )
  await until(site.lab, isIdle)
  return [began, ...[replica?.created_at, ...events].map((at) => Date.parse(at ?? '')), first]
}

async function ollamaColdStart(site: Site, url: string): Promise<number[]> {
  const options = { num_thread: threads, num_ctx: context, num_predict: 4, temperature: 0 }
  const times = await firstToken(site, `${url}/api/generate`, { raw: true, keep_alive: 0, options })
  const loaded = async () => (await (await fetch(`${url}/api/ps`)).text()).includes('smol')
  await eventually('Ollama unloads the model', async () => !(await loaded()))
  return times
}

async function coldStart(site: Site, ollama: string, rounds: number): Promise<Row> {
  await site.lab.client().call('endpoints.edit', { params, body: { min_replicas: 0, idle_seconds: 1 } })
  await until(site.lab, isIdle)
  const [ours = [], theirs = []] = await alternate(rounds, [
    () => ourColdStart(site),
    () => ollamaColdStart(site, ollama),
  ])
  const spans = (all: number[][], from: number, to: number) =>
    all.map((times) => (times.at(to) ?? 0) - (times[from] ?? 0))
  console.log('Our cold start, in medians:')
  for (const [at, stage] of stages.slice(1).entries())
    console.log(`  ${`${stages[at]} → ${stage}`.padEnd(28)}${median(spans(ours, at, at + 1))} ms`)
  return row('cold start to first token', 'ms', spans(ours, 0, -1), spans(theirs, 0, -1), true)
}

/** Compares the gateway with nginx and with direct requests, and a cold start with Ollama's. Needs root on Debian. */
export async function compareServing({ quick }: { quick: boolean }): Promise<Row[]> {
  const [rounds, seconds, tokens] = quick ? [1, 1, 16] : [7, 3, 128]
  console.log(description)
  await exec('bash', [
    path.join(import.meta.dirname, '../../test/setup/debian.sh'),
    'nginx',
    'wrk',
    'openssl',
  ])
  const started = new Started()
  try {
    const root = started.add(await mkdtemp('/tmp/s-'), (it) => rm(it, { recursive: true, force: true }))
    const gguf = await smolGguf()
    const site = await openSite(started, root, gguf)
    const [own = '', other = ''] = site.urls
    const { direct } = site
    const urls = [direct, await startNginx(started, root, direct), own, other]
    const [base = [], ...proxied] = await alternate(
      rounds,
      urls.map((url) => () => latency(site, url, seconds)),
    )
    const [nginx = [], local = [], remote = []] = proxied.map((side) =>
      side.map((ms, at) => ms - (base[at] ?? 0)),
    )
    const speeds = await alternate(
      rounds,
      [own, direct].map((url) => () => tokensPerSecond(site, url, tokens)),
    )
    return [
      row('gateway added latency', 'ms', local, nginx, true),
      row('added latency, replica on another node', 'ms', remote, nginx, true),
      row('tokens per second', '1/s', speeds[0] ?? [], speeds[1] ?? []),
      await coldStart(site, await startOllama(started, root, gguf), rounds),
    ]
  } finally {
    await started.stop()
  }
}
