// Turns the placement of a distributed experiment into the launch of one of its tasks.
import { createHmac } from 'node:crypto'
import { chmod, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { taskName } from '../../../contract/index.ts'
import { toolsPath } from '../../../contract/kernels/kernel.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { isDistributed } from '../../../contract/workload/distributed.ts'
import type { Member } from '../../distributed/framework.ts'
import { frameworks } from '../../distributed/frameworks.ts'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import type { TaskRow } from '../../state/state.ts'
import { isFree } from '../host/sockets.ts'
import { type Launch, StartFailure } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { addressesOfNodes, type GangAddresses } from './gang-addresses.ts'
import { infinibandDevices } from '../host/rdma.ts'

const inContainer = { tools: toolsPath, hostfile: '/run/submarine/hostfile', node: '/run/submarine/node' }

/**
 * Tells a task of a distributed experiment about its peers. Other launches are returned unchanged. Throws StartFailure;
 * the code `rank_port_taken` makes the cluster place the gang again. `remote` has the addresses of remote tasks, by ID.
 */
export async function withGang(
  launch: Launch,
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
  remote?: ReadonlyMap<string, string>,
): Promise<Launch> {
  const { task, workload } = attempt
  const { rank, port, runtime } = task
  if (!isDistributed(workload.spec.type) || rank === undefined || port === undefined) return launch
  const framework = frameworks[workload.spec.type]
  const tasks = await placedTasks(attempt, context, !!framework.needsKey, signal)
  const { ips, device } =
    remote && tasks.length > 1 ? { ips: remote, device: undefined } : await addressesOf(tasks, context)
  const [first, ...others] = tasks.map((one) => memberOf(one, ips))
  const self = [first, ...others][rank]
  if (!first || !self) throw new Error(`rank ${rank} not found in ${workload.id}`)
  if (!remote && !(await context.runtime.hasOwnNetwork?.(launch.asks)) && !(await isFree(port, '0.0.0.0')))
    throw new StartFailure('rank_port_taken', message('gang.port_taken', { port }))
  const onHost = {
    tools: shippedFiles.tools.distributed,
    hostfile: path.join(launch.ownFolder, 'hostfile'),
    node: process.execPath,
  }
  const seen = runtime === 'docker' || remote ? inContainer : onHost
  // A plain process has the host's name, and its peers' names do not resolve.
  const named = (member: Member) =>
    member === self && seen === onHost ? { ...self, name: 'localhost' } : member
  const members = [named(first), ...others.map(named)] as const
  const {
    env,
    command = launch.command,
    processes = 1,
    hostfile,
    notes = [],
  } = framework.setUp({
    members,
    self,
    rank,
    command: launch.command,
    tools: seen.tools,
    hostfilePath: seen.hostfile,
  })
  // The remote shell runs on the agent's Node.js.
  const needsNode = workload.spec.type === 'mpi'
  const files = [
    ...(hostfile === undefined ? [] : ['hostfile' as const]),
    ...(needsNode ? ['node' as const] : []),
  ]
  if (hostfile !== undefined)
    await writeFile(onHost.hostfile, hostfile).then(() => chmod(onHost.hostfile, 0o644))
  const devices = others.length ? await infinibandDevices(context.cluster.state(), workload.owner) : []
  return {
    ...launch,
    command,
    env: {
      ...interfaceVariables(device),
      ...env,
      ...launch.env,
      SUBMARINE_RANK: String(rank),
      ...(framework.needsKey && { SUBMARINE_GANG_KEY: keyOf(tasks) }),
      ...(needsNode && { SUBMARINE_NODE: seen.node }),
    },
    processes,
    peers: { hostname: self.name, hosts: members.flatMap(hostEntries) },
    asks: { ...launch.asks, devices: [...new Set([...(launch.asks.devices ?? []), ...devices])] },
    binds: [
      ...(launch.binds ?? []),
      ...files.map((name) => ({ source: onHost[name], target: seen[name], readOnly: true })),
    ],
    onNotes: async (more) => launch.onNotes?.([...notes, ...more]),
  }
}

/** PyTorch looks up the names of its peers by IPv4-mapped addresses, and would wait for a DNS server that is down. */
const hostEntries = ({ name, address }: Member): string[] => [
  `${name}:${address}`,
  ...(address.includes(':') ? [] : [`${name}-ipv6:::ffff:${address}`]),
]

/** Returns the gang in rank order. If a peer has lost its place, this waits until the cluster stops the attempt. */
async function placedTasks(
  { workload }: Attempt,
  { cluster }: RunnerContext,
  needsKey: boolean,
  signal: AbortSignal,
): Promise<TaskRow[]> {
  for (; ; await delay(100, undefined, { signal })) {
    const rows = workload.tasks.flatMap((id) => cluster.state().tasks.get(id) ?? [])
    const tasks = rows.filter(({ node }) => node !== null).toSorted((a, b) => (a.rank ?? 0) - (b.rank ?? 0))
    if (tasks.length === workload.tasks.length && (!needsKey || tasks[0]?.token_sha256)) return tasks
  }
}

/** The digest of rank 0's token is random, new for each attempt, known to every agent and never shown by the API. */
const keyOf = ([first]: readonly TaskRow[]) =>
  createHmac('sha256', first?.token_sha256 ?? '')
    .update('gang key')
    .digest('hex')

/** A single task has a network of its own, in which only the loopback address is known in advance. */
async function addressesOf(
  tasks: readonly TaskRow[],
  { cluster, node }: RunnerContext,
): Promise<GangAddresses> {
  if (tasks.length === 1) return { ips: new Map(), device: 'lo' }
  const ids = new Set(tasks.map((task) => task.node ?? ''))
  return addressesOfNodes(
    [...ids].flatMap((id) => cluster.state().nodes.get(id) ?? []),
    node,
  )
}

const memberOf = (task: TaskRow, ips: GangAddresses['ips']): Member => ({
  name: taskName(task),
  role: task.role,
  index: task.index,
  address: ips.get(task.id) ?? ips.get(task.node ?? '') ?? '127.0.0.1',
  port: task.port ?? 0,
  cpu: task.resources.cpu,
  memory: task.resources.memory,
  gpus: task.resources.gpu,
})

/** Without these, the libraries may choose a Docker bridge. For NCCL, "=" means an exact name instead of a prefix. */
const interfaceVariables = (device: string | undefined): Record<string, string> =>
  device ? { NCCL_SOCKET_IFNAME: `=${device}`, GLOO_SOCKET_IFNAME: device, TP_SOCKET_IFNAME: device } : {}
