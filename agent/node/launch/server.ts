import { randomInt } from 'node:crypto'
import { message } from '../../../contract/messages/cluster.ts'
import { gpuFraction, hasUnifiedMemory, unifiedFraction } from '../../../contract/serving/memory.ts'
import { isFree } from '../host/sockets.ts'
import { type Launch, StartFailure } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'

const vllmDefaultFraction = '0.92'

export const portTaken = (port: number) =>
  new StartFailure('port_taken', message('server.port_taken', { port }))

/** Gives the launch of a server its port, address and GPU fraction. Throws StartFailure if its fixed port is taken. */
export async function withServer(launch: Launch, attempt: Attempt, context: RunnerContext): Promise<Launch> {
  if (!attempt.server) return launch
  const isOwn = (await context.runtime.hasOwnNetwork?.(launch.asks)) ?? false
  // After a restart of the agent, the port may be in use by this very attempt.
  const port = attempt.record.port ?? attempt.server.port ?? (await choosePort(context))
  if (attempt.record.port === undefined) {
    if (!isOwn && !(await isFree(port))) throw portTaken(port)
    await attempt.save({ port })
  }
  // On the host's network, any other address would let the LAN bypass the gateway.
  const host = isOwn ? '0.0.0.0' : '127.0.0.1'
  const fractions = () => fractionsOf(attempt, context)
  const fill = (text: string) =>
    text
      .replaceAll('{host}', host)
      .replaceAll('{port}', String(port))
      .replaceAll('{gpu_fraction}', () => fractions().share)
      .replaceAll('{vllm_fraction}', () => fractions().vllm)
  const env = Object.entries(launch.env).map(([name, value]) => [name, fill(value)] as const)
  return {
    ...launch,
    serverPort: port,
    command: launch.command.map(fill),
    entrypoint: launch.entrypoint?.map(fill),
    env: { ...Object.fromEntries(env), PORT: String(port) },
  }
}

/** The GPUs of a cluster can differ in size and kind, so only the placement decides the fractions. */
function fractionsOf({ task }: Attempt, { cluster, node }: RunnerContext) {
  const inventory = cluster.state().nodes.get(node)?.inventory
  const gpus = inventory?.gpus.filter(({ uuid }) => task.gpus.includes(uuid)) ?? []
  const share = gpuFraction(task.gpu?.share, Math.max(0, ...gpus.map(({ memory }) => memory ?? 0)))
  const unified = gpus.some(hasUnifiedMemory) && unifiedFraction(task.resources.memory, inventory?.memory)
  return { share, vllm: unified || vllmDefaultFraction }
}

/** Stays below Linux's ephemeral ports, one of which an outgoing connection could take while the model loads. */
async function choosePort({ records }: RunnerContext): Promise<number> {
  const chosen = new Set((await records.all()).map(({ port }) => port))
  for (;;) {
    const port = randomInt(20_000, 30_000)
    if (!chosen.has(port) && (await isFree(port))) return port
  }
}
