import { once } from 'node:events'
import { mkdir } from 'node:fs/promises'
import { type AddressInfo, connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { Lab } from '../../cluster/lab.ts'
import { startLan } from '../../docker/lan.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { TestRealm } from '../../setup/realm.ts'
import { startHadoop } from './hadoop.ts'

export const needsYarn = allOf(needs.namespaces, commands('java', 'mvn', 'curl'))
export type Site = Awaited<ReturnType<typeof startSite>>

/** Starts an agent, and Hadoop on another host. `stops` receives the functions that stop them, in order. */
export async function startSite(stops: (() => unknown)[], { kerberos = false } = {}) {
  const own = <T extends { stop(): unknown }>(server: T) => {
    stops.unshift(() => server.stop())
    return server
  }
  const { bridge, hosts } = own(await startLan(1))
  const address = `${bridge.prefix}.1`
  const realm = kerberos ? own(await TestRealm.start(address)) : undefined
  const hadoop = own(await startHadoop(hosts[0]!, realm))
  const lab = own(await Lab.start({ agents: 1 }))
  const agent = lab.agents[0]!
  // The agent listens only on loopback.
  const relay = createServer((socket) => pipeline(socket, connect(agent.tls, '127.0.0.1'), socket, () => {}))
  await once(relay.listen(0, address), 'listening')
  stops.unshift(() => relay.close())
  const agentUrl = `https://${address}:${(relay.address() as AddressInfo).port}`

  const project = `${lab.folder}/project`
  await mkdir(project)
  const env = { HOME: lab.folder, SUBMARINE_ADDRESS: agent.url, SUBMARINE_TOKEN: lab.token }
  /** Returns the CLI's output. Throws it if the command fails. */
  const cli = async (...args: string[]) => {
    const { code, stdout, stderr } = await runCli(args, { env, cwd: project })
    if (code !== 0) throw new Error(`Exit code ${code}:\n${stdout}${stderr}`)
    return stdout + stderr
  }
  const register = (name: string, ...options: string[]) =>
    cli(
      'cluster',
      'compute',
      'add',
      name,
      '--yarn',
      hadoop.url,
      '--webhdfs',
      hadoop.webhdfs,
      ...(options.includes('--agent-url') ? [] : ['--agent-url', agentUrl]),
      ...options,
    )
  const run = (cluster: string, name: string, script: string, ...options: string[]) =>
    cli(
      'run',
      '--cluster',
      cluster,
      '--name',
      name,
      '--cpu',
      '1',
      '--memory',
      '128Mi',
      ...options,
      '--',
      'sh',
      '-c',
      script,
    )
  return { hadoop, realm, lab, project, cli, register, run }
}
