import { type Command, Option } from 'commander'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import path from 'node:path'
import type { AgentOptions, PeerAddress } from '../../agent-module.ts'
import { isHostPort } from '../../../client/address.ts'
import { UsageError } from '../../failure.ts'
import type { Tool } from '../../tool.ts'
import { bytesOption, durationOption, hostPortOption, integerOption } from '../options.ts'
import { cpuOption, nameOption } from '../schema-options.ts'
import { moveStoreVerb } from './move-store.ts'

export interface StartOptions extends Omit<AgentOptions, 'create' | 'processRuntime'> {
  create?: boolean
  clusterName?: string
  shareCpu?: number
  shareMemory?: number
  visibleGpus?: string
  shareGpu?: string[]
  processRuntime?: boolean
  replaceVoterAfter?: number
}

export function agentVerbs(program: Command, tool: Tool): void {
  const agent = program.command('agent').description('Run and configure the agent on this host')
  startOptions(agent.command('start'))
    .description('Start the agent\n\nThe first start with a new data directory requires --create or --join.')
    .option('--create', 'Create a cluster with this host as its first node')
    .option('--join <token>', 'Join a cluster with a join token from `submarine cluster token`')
    .option(
      '--tie-breaker',
      'Join as a node that only votes: it needs no Docker, runs no tasks and stores no files',
    )
    .action((options: StartOptions) => start(tool, options))
  moveStoreVerb(agent, tool)
  agent
    .command('set-peer')
    .argument('<peers...>', 'New addresses as NODE=HOST:PORT, such as node-2=10.0.0.7:7460')
    .description(
      "Update the addresses of other nodes in an agent's data directory\n\nNODE is a node name or ID. While the agent is running, only IDs are accepted.",
    )
    .requiredOption('--data <dir>', 'Data directory of the agent')
    .action(async (peers: string[], options: { data: string }) => {
      const entries = peers.map(readPeer)
      const data = path.resolve(tool.terminal.cwd, options.data)
      if (!existsSync(data)) throw new UsageError(`Data directory ${data} not found.`)
      const { setPeers } = await tool.loadAgent()
      await setPeers(data, entries)
      tool.terminal.err(`Updated the addresses of ${entries.map((e) => e.node).join(', ')}.\n`)
    })
}

function startOptions(command: Command): Command {
  return command
    .requiredOption('--data <dir>', 'Data directory, which must persist across restarts')
    .option(
      '--store-dir <dir>',
      'Directory of a new node for stored files, working directories, volumes and caches (default: the data directory)',
    )
    .option('--cluster-name <name>', 'Name of the new cluster (default: submarine)', nameOption)
    .option('--name <name>', 'Node name (default: the hostname)', nameOption)
    .option(
      '--advertise <host:port>',
      "Address that other nodes use to reach this one (default: the --bind address, or this host's first IPv4 address)",
      hostPortOption,
    )
    .option(
      '--bind <host:port>',
      'Address to listen on (default: 0.0.0.0 with the --advertise port, or 7460)',
      hostPortOption,
    )
    .option(
      '--gateway-port <port>',
      'Port for requests to endpoints, or 0 for any free port (default: the --bind port plus 1)',
      integerOption(0, 65_535),
    )
    .option(
      '--share-cpu <cpus>',
      'Limit the CPUs that the cluster may use on this host, such as 16',
      cpuOption,
    )
    .option(
      '--share-memory <size>',
      'Limit the memory that the cluster may use on this host, such as 64Gi',
      bytesOption,
    )
    .option('--visible-gpus <uuids>', 'Limit the cluster to these GPUs (comma-separated UUIDs)')
    .option(
      '--share-gpu <gpus>',
      'Let several tasks share these GPUs by requested memory, without isolation (comma-separated UUIDs or indexes, or "all")',
      gpusOption,
    )
    .option(
      '--foreign-gpu-memory <size>',
      'Treat a GPU as busy when an external process uses at least this much of its memory (default: 300Mi)',
      bytesOption,
    )
    .option('--submitter-dir <dir>', 'Load submitter plug-ins from this directory')
    .option('--trust-compute-credentials', 'Let a kubeconfig run programs and read files on this host')
    .option('--default-image <image>', 'Image for tasks that do not specify one')
    .option('--docker-socket <path>', 'Path of the Docker Engine socket (default: /var/run/docker.sock)')
    .option('--no-docker', 'Do not use Docker')
    .option('--process-runtime', 'Also allow tasks to run as plain processes, without isolation')
    .option(
      '--http-loopback <port>',
      'Also serve plain HTTP on this port of 127.0.0.1, and endpoints on the next port',
      integerOption(0, 65_535),
    )
    .option(
      '--replace-voter-after <duration>',
      'Replace a voter with a healthy non-voting node after it has been unreachable for this long (default: 10m)',
      durationOption,
    )
    .addOption(
      new Option('--log-level <level>', 'Log level')
        .choices(['trace', 'debug', 'info', 'warn', 'error', 'silent'])
        .default('info'),
    )
}

/** Runs the agent until SIGTERM or SIGINT. A second signal exits without a clean shutdown. */
async function start(tool: Tool, options: StartOptions): Promise<void> {
  const agentOptions = readStartOptions(options, tool.terminal.cwd)
  const stopSignal = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')])
  const { startAgent } = await tool.loadAgent()
  const agent = await startAgent(agentOptions)
  await stopSignal
  const leave = (signal: NodeJS.Signals) => process.exit(signal === 'SIGINT' ? 130 : 143)
  process.once('SIGTERM', leave).once('SIGINT', leave)
  try {
    await agent.stop()
  } finally {
    process.off('SIGTERM', leave).off('SIGINT', leave)
  }
}

export function readStartOptions(options: StartOptions, cwd: string): AgentOptions {
  if (options.create && options.join) throw new UsageError('--create and --join cannot be used together.')
  if (options.create && options.tieBreaker)
    throw new UsageError('A tie-breaker cannot create a cluster. Use --join.')
  if (options.clusterName && !options.create) throw new UsageError('--cluster-name requires --create.')
  if (options.dockerSocket && !options.docker)
    throw new UsageError('--docker-socket and --no-docker cannot be used together.')
  const { clusterName, shareCpu, shareMemory, visibleGpus, shareGpu, replaceVoterAfter, ...rest } = options
  return {
    ...rest,
    data: path.resolve(cwd, options.data),
    ...(options.storeDir && { storeDir: path.resolve(cwd, options.storeDir) }),
    create: options.create ? { clusterName: clusterName ?? 'submarine' } : undefined,
    share: shareOf(shareCpu, shareMemory, visibleGpus),
    sharedGpus: shareGpu,
    processRuntime: options.processRuntime ?? false,
    replaceVoterAfterMs: replaceVoterAfter && replaceVoterAfter * 1000,
  }
}

function shareOf(cpu?: number, memory?: number, visibleGpus?: string): AgentOptions['share'] {
  const gpus = visibleGpus?.split(',').map((uuid) => uuid.trim())
  const bad = gpus?.find((uuid) => !/^[A-Za-z0-9-]{1,100}$/.test(uuid))
  if (bad !== undefined)
    throw new UsageError(
      `Invalid GPU UUID ${JSON.stringify(bad)} in --visible-gpus.`,
      'List the UUIDs with `nvidia-smi -L`.',
    )
  if (cpu === undefined && memory === undefined && gpus === undefined) return undefined
  return { ...(cpu && { cpu }), ...(memory && { memory }), ...(gpus && { gpus }) }
}

/** Parses a repeatable, comma-separated list of GPUs. */
function gpusOption(value: string, before: string[] = []): string[] {
  const gpus = value.split(',').map((gpu) => gpu.trim())
  const bad = gpus.find((gpu) => !/^(all|\d{1,3}|(GPU|MIG)-[A-Za-z0-9-/:.]{1,100})$/.test(gpu))
  if (bad !== undefined)
    throw new UsageError(
      `Invalid GPU ${JSON.stringify(bad)} in --share-gpu.`,
      'Use a UUID or an index from `nvidia-smi -L`, or `all`.',
    )
  return [...before, ...gpus]
}

function readPeer(text: string): PeerAddress {
  const at = text.indexOf('=')
  const node = text.slice(0, Math.max(at, 0))
  const address = text.slice(at + 1)
  if (node && isHostPort(address)) return { node, address }
  throw new UsageError(
    `Invalid peer ${JSON.stringify(text)}.`,
    'Use NODE=HOST:PORT, such as node-2=10.0.0.7:7460.',
  )
}
