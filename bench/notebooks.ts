import { mkdtemp, rm } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type Docker from 'dockerode'
import { Started } from '../agent/compose/context.ts'
import { runCli } from '../cli/testing/run-cli.ts'
import { type Client, type ExperimentInput, isFinal } from '../contract/index.ts'
import { kernelPath } from '../contract/kernels/kernel.ts'
import { freePorts, Lab } from '../test/cluster/lab.ts'
import { startEngine } from '../test/docker/engine.ts'
import { presetPack } from '../test/interop/environments/packs.ts'
import { buildPythonImage, pythonImage as image } from '../test/interop/serving/programs.ts'
import { alternate, type Goals, type Row, row } from './report.ts'

export const notebookGoals: Goals = {
  'session ready': { leastRatio: 0.7 },
  'start with cached packages': { leastRatio: 0.5 },
}

const constraints = ['node = host-1']
const prefix = kernelPath('jupyterlab')

/** Returns the milliseconds from `began` until a condition holds. */
async function until(began: number, holds: () => Promise<boolean>): Promise<number> {
  while (!(await holds())) {
    if (performance.now() - began > 300_000) throw new Error(`Timed out: ${String(holds)}`)
    await sleep(25)
  }
  return performance.now() - began
}

const stateOf = async (client: Client, experiment: string) =>
  (await client.call('experiments.get', { params: { experiment } })).state

async function session(client: Client, whileReady = async () => {}): Promise<number> {
  const began = performance.now()
  const { id } = await client.call('sessions.create', { body: { environment: { image }, constraints } })
  const ms = await until(
    began,
    async () => (await client.call('sessions.get', { params: { session: id } })).state === 'ready',
  )
  await whileReady()
  await client.call('experiments.stop', { params: { experiment: id } })
  await until(began, async () => isFinal(await stateOf(client, id)))
  return ms
}

/** Starts the same files in the same image, with the same limits and network. */
async function bareLab(docker: Docker, source: string): Promise<number> {
  const [port] = await freePorts(1)
  const began = performance.now()
  const container = await docker.createContainer({
    Image: image,
    Cmd: [`${prefix}/bin/jupyter-lab`, '--no-browser', '--allow-root', '--ip=127.0.0.1', `--port=${port}`],
    HostConfig: {
      Binds: [`${source}:${prefix}:ro`],
      NetworkMode: 'host',
      NanoCpus: 1e9,
      Memory: 2 * 1024 ** 3,
    },
  })
  await container.start()
  const ms = await until(began, () =>
    fetch(`http://127.0.0.1:${port}/api`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  await container.remove({ force: true })
  return ms
}

/** Returns the milliseconds from the submission until the command runs, by the time that it prints. */
async function start(client: Client, environment: ExperimentInput['environment']): Promise<number> {
  const began = Date.now()
  const { id } = await client.call('experiments.create', {
    body: { name: 'start', command: ['date', '+%s%3N'], environment, constraints },
  })
  await until(performance.now(), async () => isFinal(await stateOf(client, id)))
  for await (const { data } of client.events('experiments.logs', { params: { experiment: id } }))
    if (/^\d+$/.test(data.text)) return Number(data.text) - began
  throw new Error(`${id} printed no time.`)
}

/** Compares a session with a bare container, and a start with a kernel with one without. Needs root on Debian. */
export async function compareNotebooks({ quick }: { quick: boolean }): Promise<Row[]> {
  const started = new Started()
  try {
    const root = started.add(await mkdtemp('/tmp/n-'), (it) => rm(it, { recursive: true, force: true }))
    const { docker, socket } = started.add(await startEngine({ root }), (it) => it.stop())
    await buildPythonImage(docker, '/usr/bin')
    const lab = started.add(await Lab.start({ docker: { socket }, memory: 4 * 1024 ** 3 }), (it) => it.stop())
    const env = { SUBMARINE_ADDRESS: lab.agentOf('node-1').url, SUBMARINE_TOKEN: lab.token }
    const { code, stderr } = await runCli(['environment', 'import', await presetPack('jupyterlab')], { env })
    if (code) throw new Error(stderr)
    const client = lab.client()
    await client.call('environmentSettings.set', { body: { jupyterlab: 'admin/jupyterlab' } })
    let source = ''
    await session(client, async () => {
      const mounts = (await docker.listContainers()).flatMap(({ Mounts }) => Mounts)
      source = mounts.find(({ Destination }) => Destination === prefix)?.Source ?? ''
    })
    const [ours = [], bare = [], cached = [], plain = []] = await alternate(quick ? 1 : 7, [
      () => session(client),
      () => bareLab(docker, source),
      () => start(client, 'jupyterlab'),
      () => start(client, { image }),
    ])
    return [
      row('session ready', 'ms', ours, bare, true),
      row('start with cached packages', 'ms', cached, plain, true),
    ]
  } finally {
    await started.stop()
  }
}
