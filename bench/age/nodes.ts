// Measures what an admin waits for. Samples are in ms, unless a function says otherwise.
import assert from 'node:assert/strict'
import { watch } from 'node:fs'
import { readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { type Agent, password } from '../../test/cluster/lab.ts'
import { agentIn, run } from './cluster.ts'
import { oldestName, range, runIdOf, stepsPerRun } from './jobs.ts'
import { logPoints, storedPoints } from './points.ts'
import { procTotal, type Site, timed, until } from './site.ts'

const copySeconds = 900
/** How often the leader looks for data to repair. */
const repairEveryMs = 4000

function answers({ lab }: Site, agent: Agent, seconds?: number): Promise<void> {
  const client = lab.client(agent)
  const check = async () => {
    await client.call('experiments.get', { params: { experiment: oldestName } })
    const { metrics } = await client.call('runs.get', { params: { run: runIdOf(0) } })
    return metrics['loss']?.count === stepsPerRun
  }
  return until(`${agent.name} answers about experiments and runs`, check, seconds)
}

export async function agentStart(site: Site): Promise<number[]> {
  const samples: number[] = []
  for (const _ of range(3)) {
    await site.spare.kill('SIGTERM')
    site.spare.spawn()
    samples.push(await timed(() => answers(site, site.spare)))
  }
  return samples
}

/** Returns the mean resident memory in MiB, once the chores that begin in an agent's first minute have calmed down. */
export async function idleMemory({ lab: { agents } }: Site): Promise<number[]> {
  const ticks = () => procTotal(agents, 'stat', /\) (?:\S+ ){11}(\d+) (\d+)/)
  await delay(65_000)
  let percent = Infinity
  for (let round = 0; round < 18 && percent > 10; round++) {
    const before = await ticks()
    await delay(5000)
    percent = ((await ticks()) - before) / 5 / agents.length
  }
  console.error(`  an idle agent uses ${percent.toFixed(1)} % of a core`)
  return [(await procTotal(agents, 'status', /VmRSS:\s+(\d+)/)) / 1024 / agents.length]
}

/**
 * Measures from the notice that a node will be powered off until another node receives a file. A failure starts the same
 * repair, but only after a fixed minute, which would hide the difference.
 */
export async function repairBegins({ lab, admin, spare }: Site): Promise<number[]> {
  const params = { node: spare.node }
  const directories: string[] = []
  for (const { data } of lab.agents.filter((agent) => agent !== spare)) {
    const shards = (await readdir(join(data, 'blobs'))).filter((name) => name.length === 2)
    directories.push(join(data, 'streams'), ...shards.map((name) => join(data, 'blobs', name)))
  }
  let arrived = 0
  const watchers = directories.map((one) =>
    watch(one, (event) => event === 'rename' && (arrived = performance.now())),
  )
  const samples: number[] = []
  try {
    for (const round of range(5)) {
      await until('the last repair has ended', () => performance.now() - arrived > repairEveryMs)
      // The samples are spread evenly over the leader's period.
      await delay(repairEveryMs - ((performance.now() + (round * repairEveryMs) / 5) % repairEveryMs))
      const began = performance.now()
      await admin.call('nodes.drain', { params, body: { power_off: true } })
      await until('a replica arrives', () => arrived > began)
      samples.push(performance.now() - began)
      await admin.call('nodes.uncordon', { params })
    }
  } finally {
    for (const watcher of watchers) watcher.close()
    await admin.call('nodes.uncordon', { params })
  }
  return samples
}

async function withNewAgent({ lab, cli }: Site, work: (agent: Agent) => Promise<void>): Promise<number[]> {
  const agent = agentIn(lab.folder, 'host-4', cli)
  await lab.newPorts([agent])
  try {
    return [await timed(() => work(agent))]
  } finally {
    await agent.kill()
    await rm(agent.data, { recursive: true, force: true })
  }
}

/** Ends when the new node has the runs itself. */
export async function joinNode(site: Site): Promise<number[]> {
  const newest = await logPoints(site, 4000)
  const { token } = await site.admin.call('joinTokens.create', {})
  return withNewAgent(site, async (agent) => {
    agent.spawn(['--join', token])
    await until('the new node has the runs', () => storedPoints(agent, newest) === 4000, copySeconds)
    await answers(site, agent)
  })
}

async function withBackupFile({ lab, cli, follower }: Site, verb: string, ...args: string[]): Promise<void> {
  const passphrase = join(lab.folder, 'passphrase')
  await writeFile(passphrase, password, { mode: 0o600 })
  const env = { ...process.env, SUBMARINE_ADDRESS: follower.url, SUBMARINE_TOKEN: lab.token }
  const line = [cli, 'cluster', verb, join(lab.folder, 'backup'), '--passphrase-file', passphrase, ...args]
  await run(process.execPath, line, { env, timeout: copySeconds * 1000 })
}

/** Backs up the state and the runs, without the stored files. */
export const backup = async (site: Site): Promise<number[]> => [
  await timed(() => withBackupFile(site, 'backup')),
]

/** Destroys the cluster, and restores its backup. Ends when the new node answers. */
export async function restore(site: Site): Promise<number[]> {
  assert.ok((await readdir(site.lab.folder)).includes('backup'), 'The row "restore" needs the row "backup".')
  for (const agent of site.lab.agents) {
    await agent.kill()
    await rm(join(agent.data, 'tracking'), { recursive: true })
  }
  return withNewAgent(site, async (agent) => {
    const { data, name, tls } = agent
    await withBackupFile(site, 'restore', '--data', data, '--name', name, '--advertise', `127.0.0.1:${tls}`)
    agent.spawn()
    await answers(site, agent, copySeconds)
  })
}
