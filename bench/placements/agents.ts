// A process with one agent or several: all of each but its engine is real.
import { readFileSync } from 'node:fs'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { createLog } from '../../agent/http/log.ts'
import { RecentLog } from '../../agent/http/recent-log.ts'
import { foundCluster } from '../../agent/cluster/join/create-cluster.ts'
import { joinCluster } from '../../agent/cluster/join/join-cluster.ts'
import { openFolder } from '../../agent/store/data-directory/data-folder.ts'
import { compose, type RunningAgent } from '../../agent/compose/agent.ts'
import { shrinkBufferPools } from '../../cli/low-memory.ts'
import { raiseCpuPriority } from '../../cli/priority.ts'
import { answer, config } from '../child.ts'
import { pretendingEngine } from './engine.ts'

export interface AgentPlace {
  readonly name: string
  readonly data: string
  /** HOST:PORT. */
  readonly address: string
  readonly http: number
  /** A token to join with; absent: it founds the cluster. */
  readonly join?: string
}

export interface AgentsConfig {
  readonly password: string
  readonly cpu: number
  readonly taskMs: number
}

/** All that is resident, or that without pages of files, which the kernel takes back as it likes (proc_pid_status(5)). */
export type MemoryKind = 'VmRSS' | 'RssAnon'

// As agents that are started by themselves.
shrinkBufferPools()
raiseCpuPriority()
const { password, cpu, taskMs } = config<AgentsConfig>()
const log = createLog('warn')
const running: RunningAgent[] = []
const delay = monitorEventLoopDelay({ resolution: 50 })
delay.enable()

async function start({ name, data, address, http, join }: AgentPlace): Promise<string> {
  if (join === undefined) await foundCluster({ data, name, address, clusterName: 'bench', password })
  else await joinCluster({ data, token: join, name, address })
  const directory = await openFolder(data)
  const options = {
    data,
    name,
    bind: address,
    advertise: address,
    gatewayPort: 0,
    httpLoopback: http,
    docker: false,
    processRuntime: true,
    logLevel: 'warn',
    share: { cpu, memory: 1024 ** 3 },
    diskFloor: 1,
  }
  const fail = (error: Error) => {
    console.error(error)
    process.exit(1)
  }
  const agent = await compose(directory, options, { log, recent: new RecentLog() }, fail, {
    runtimes: [pretendingEngine(taskMs)],
  })
  running.push(agent)
  await agent.founded
  return directory.identity.node
}

answer({
  start,
  memory: (kind: MemoryKind) =>
    Number(new RegExp(`^${kind}:\\s+(\\d+)`, 'm').exec(readFileSync('/proc/self/status', 'utf8'))?.[1]) /
    1024,
  stall: () => {
    const longest = delay.max / 1e6
    delay.reset()
    return longest
  },
  stop: () => Promise.all(running.splice(0).map((agent) => agent.stop())),
})
