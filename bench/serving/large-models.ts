import { stat, utimes } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../test/cluster/lab.ts'
import { writeShape } from '../../test/interop/large-models/shapes.ts'
import { exec, ServingCluster } from '../../test/interop/serving/cluster.ts'
import { buildLlamaImage, llamaImage, llamaPrefix } from '../../test/interop/serving/programs.ts'
import { type Goals, type Row, row } from '../report.ts'

const node = 'gpu-1'
const wakeRow = 'wake after an agent restart'
const firstStartRow = 'first start from a host path'
const serverArgs = ['--threads', '2', '--ctx-size', '4096', '--no-warmup']
const serveOptions = ['--image', llamaImage, '--cpu', '2', '--', ...serverArgs]
const completion = { prompt: 'Hi', max_tokens: 1, temperature: 0 }

export const largeModelGoals: Goals = { [wakeRow]: { leastRatio: 0.8 }, [firstStartRow]: { leastRatio: 0.8 } }

const description = (
  bytes: number,
) => `llama.cpp serves ${(bytes / 1e9).toFixed(1)} GB of random weights on one host, with ${serverArgs.join(' ')}.
Each time ends with an answer of one token. The model is evicted from the page cache before each start, on both sides.
Wake: from a request to an idle endpoint with the uploaded file, after its agent was killed and has restarted.
First start: from the command "submarine serve --host-path", for a file that is not registered yet.
Peer of both: from "docker run" with the same file, engine, image and llama.cpp settings, on the host's network.\n`

interface Site {
  readonly cluster: ServingCluster
  /** The script of the packaged `submarine` command. */
  readonly entry: string
  readonly file: string
}

const submarine = ({ cluster, entry }: Site, ...args: string[]) =>
  exec(process.execPath, [entry, ...args], { env: { ...process.env, ...cluster.hosts.env } })

async function docker({ cluster }: Site, ...args: string[]): Promise<string> {
  const host = `unix://${cluster.hosts.machine(node).engine.socket}`
  return (await exec('docker', ['--host', host, ...args])).stdout.trim()
}

const replicaContainer = (site: Site) =>
  docker(site, 'ps', '--all', '--quiet', '--filter', `ancestor=${llamaImage}`)

/** Waits for the last server's end, evicts both copies of the model from the page cache, and returns the wall-clock ms. */
async function beginCold(site: Site): Promise<number> {
  await eventually('the last server is gone', async () => !(await replicaContainer(site)))
  const stored = path.join(site.cluster.hosts.directory, node, 'agent/trees')
  const evict = ['dd', 'of={}', 'oflag=nocache', 'conv=notrunc,fdatasync', 'count=0']
  await exec('find', [site.file, stored, '-name', '*.gguf', '-exec', ...evict, ';'])
  await sleep(1000)
  return Date.now()
}

async function checkAnswer(response: Pick<Response, 'ok' | 'text'>): Promise<void> {
  const text = await response.text()
  if (!response.ok || !text.includes('"choices"')) throw new Error(`The completion failed: ${text}`)
}

/** Calls an endpoint, prints the timeline of its replica, and returns the seconds since `began`. */
async function firstAnswer({ cluster }: Site, name: string, began: number): Promise<number> {
  await checkAnswer(
    await cluster.request(node, `/endpoints/admin/${name}/v1/completions`, { json: completion }),
  )
  const seconds = (Date.now() - began) / 1000
  const { id = '', created_at, ready_at } = (await cluster.endpoint(name)).replicas[0] ?? {}
  const { started_at } = await cluster.hosts.json<{ started_at: string }>('experiment', 'get', id)
  const since = (at?: string | null) => (Date.parse(at ?? '') - began) / 1000
  console.log(
    `${name}: replica ${since(created_at)} s, container ${since(started_at)} s, ready ${since(ready_at)} s, answer ${seconds} s`,
  )
  return seconds
}

async function wake(site: Site): Promise<number> {
  const { hosts } = site.cluster
  await eventually('the endpoint is idle', async () => !(await replicaContainer(site)))
  await hosts.killAgent(node)
  hosts.restartAgent(node)
  await eventually('the node is ready', async () =>
    /"liveness": ?"ready"/.test((await site.cluster.attempt(['node', 'list', '-o', 'json'])).stdout),
  )
  return firstAnswer(site, 'stored', await beginCold(site))
}

async function firstStart(site: Site, name: string): Promise<number> {
  // No result of an earlier round applies to a file with another time.
  await utimes(site.file, new Date(), new Date())
  const began = await beginCold(site)
  await submarine(site, 'serve', '--host-path', site.file, '--name', name, ...serveOptions)
  const seconds = await firstAnswer(site, name, began)
  await site.cluster.cli('endpoint', 'stop', name)
  return seconds
}

async function plainDocker(site: Site, variables: readonly string[]): Promise<number> {
  const url = `http://${site.cluster.hosts.machine(node).host.address}:8080`
  const options = ['--detach', '--network=host', `--volume=${site.file}:/model.gguf:ro`]
  const env = variables.map((variable) => `--env=${variable}`)
  const args = ['--model', '/model.gguf', '--host', '0.0.0.0', '--port', '8080', ...serverArgs]
  const began = await beginCold(site)
  const container = await docker(site, 'run', ...options, ...env, llamaImage, ...args)
  const isHealthy = () =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false,
    )
  await eventually('llama-server is ready', isHealthy, 600)
  const ready = (Date.now() - began) / 1000
  await checkAnswer(
    await fetch(`${url}/v1/completions`, { method: 'POST', body: JSON.stringify(completion) }),
  )
  const seconds = (Date.now() - began) / 1000
  console.log(`docker: ready ${ready} s, answer ${seconds} s`)
  await docker(site, 'rm', '--force', container)
  return seconds
}

/** Creates the endpoint `stored`, lets it become idle, and returns the variables that its llama.cpp had. */
async function deployStored(site: Site): Promise<string[]> {
  await submarine(site, 'serve', site.file, '--name', 'stored', ...serveOptions)
  const env = await docker(site, 'inspect', '--format={{json .Config.Env}}', await replicaContainer(site))
  await site.cluster.cli('endpoint', 'scale', 'stored', '--min-replicas', '0', '--idle-timeout', '1s')
  return (JSON.parse(env) as string[]).filter((variable) => variable.startsWith('LLAMA_'))
}

/** Compares the starts of a large model with llama-server in plain Docker. Needs root on Debian, and 15 GB of disk. */
export async function compareLargeModels({
  quick,
  rounds,
}: {
  quick: boolean
  rounds: number
}): Promise<Row[]> {
  const prefix = llamaPrefix()
  if (!prefix) throw new Error('The benchmark needs micromamba to install llama.cpp.')
  const packager = path.join(import.meta.dirname, '../../test/setup/packaged-agent.ts')
  const entry = path.resolve((await exec(process.execPath, [packager])).stdout.trim())
  const cluster = await ServingCluster.start({ entry, share: ['2', '14Gi'] }, [], 1)
  try {
    const site = { cluster, entry, file: path.join(cluster.shared, 'model.gguf') }
    await Promise.all([
      writeShape(quick ? 'gemma-270m' : 'llama-8b', site.file, { random: true }),
      buildLlamaImage(cluster.hosts.machine(node).engine.docker, prefix),
    ])
    console.log(description((await stat(site.file)).size))
    const variables = await deployStored(site)
    const times: Record<'wake' | 'peer' | 'first', number[]> = { wake: [], peer: [], first: [] }
    for (let round = 1; round <= (quick ? 1 : rounds); round++) {
      times.peer.push(await plainDocker(site, variables))
      times.wake.push(await wake(site))
      times.first.push(await firstStart(site, `host-${round}`))
    }
    return [
      row(wakeRow, 's', times.wake, times.peer, true),
      row(firstStartRow, 's', times.first, times.peer, true),
    ]
  } finally {
    await cluster.stop()
  }
}
