import { mkdir, mkdtemp, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { password } from '../../cluster/lab.ts'
import { Hosts } from '../training/hosts.ts'

export type Site = Awaited<ReturnType<typeof startSite>>

/** Starts a cluster with the members ana and ben. Its hosts reach this machine at `address`. */
export async function startSite(size: number) {
  let address = ''
  const hosts = await Hosts.start(size, {
    share: ['2', '4Gi'],
    agentEnv: (own) => ((address = own), Promise.resolve({})),
  })
  const { host, engine } = hosts.machine('gpu-1')

  async function directoryWith(files: Record<string, string>): Promise<string> {
    const cwd = await mkdtemp(path.join(hosts.directory, 'project-'))
    for (const [file, text] of Object.entries(files)) {
      await mkdir(path.dirname(path.join(cwd, file)), { recursive: true })
      await writeFile(path.join(cwd, file), text)
    }
    return cwd
  }

  /** Returns a function that runs the CLI as a new member, in a new directory with these files. */
  async function member(name: string) {
    const env = { ...hosts.env, SUBMARINE_CONFIG: path.join(hosts.directory, `${name}.json`) }
    const ca = path.join(hosts.directory, 'gpu-1/agent/tls/ca.pem')
    await hosts.cli(['user', 'create', name, '--password-stdin'], password)
    await runCli(['login', `${host.address}:7460`, '--ca', ca, '--user', name, '--password-stdin'], {
      env,
      input: password,
    })
    return async (args: readonly string[], files: Record<string, string> = {}) =>
      runCli(args, { env, cwd: await directoryWith(files) })
  }
  return {
    hosts,
    address,
    directoryWith,
    docker: engine.docker,
    ana: await member('ana'),
    ben: await member('ben'),
  }
}

/** Returns the result of a command, or throws with its output if it has failed. */
export async function succeeded(running: ReturnType<typeof runCli>) {
  const result = await running
  if (result.code !== 0) throw new Error(result.stdout + result.stderr)
  return result
}
