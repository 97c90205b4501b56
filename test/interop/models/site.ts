// A new cluster of one node with Docker and internet access. It has no environment and no default image.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { Agent, fetch, FormData } from 'undici'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { loadDebianImage } from '../../setup/debian-image.ts'
import { startProxy } from '../serving/cluster.ts'
import { Hosts } from '../training/hosts.ts'

export type Site = Awaited<ReturnType<typeof startSite>>

/** Starts the site. Disposing of `cleanup` stops it, also after a failed start. */
export async function startSite(cleanup: AsyncDisposableStack) {
  let proxy = ''
  const agentEnv = async (address: string) => {
    proxy = cleanup.adopt(await startProxy(address), (it) => it.stop()).url
    return { https_proxy: proxy }
  }
  const started = await Hosts.start(1, { agentEnv, share: ['2', '16Gi'], withoutDefaultImage: true })
  const hosts = cleanup.adopt(started, (it) => it.stop())
  const { engine, host } = hosts.machine('gpu-1')
  // It stands in for the official image, which the node would pull.
  await loadDebianImage(engine.docker, 'python:3.12')
  await hosts.cli(['environment', 'settings', '--proxy', proxy])
  const ca = await readFile(path.join(hosts.directory, 'gpu-1/agent/tls/ca.pem'))
  const dispatcher = cleanup.adopt(new Agent({ connect: { ca } }), (it) => it.destroy())
  const authorization = `Bearer ${(await hosts.cli(['endpoint', 'api-key', 'create', 'test'])).trim()}`
  const gateway = `https://${host.address}:7461`

  /** Runs a CLI command that may fail. */
  const attempt = (...args: string[]) => runCli(args, { env: hosts.env, cwd: hosts.directory })
  return {
    hosts,
    gateway,
    dispatcher,
    authorization,
    attempt,
    /** Runs `submarine serve`, and returns what it prints to stderr. Throws if it fails. */
    async serve(...args: string[]): Promise<string> {
      const { code, stderr } = await attempt('serve', ...args)
      if (code) throw new Error(stderr)
      return stderr
    },
    /** Runs `submarine run` in a directory, and returns the job's output. Throws if it fails. */
    async run(cwd: string, ...args: string[]): Promise<string> {
      const { code, stdout, stderr } = await runCli(['run', ...args], { env: hosts.env, cwd })
      if (code) throw new Error(stdout + stderr)
      return stdout
    },
    /** Posts JSON or a form to the gateway. */
    async post(route: string, value: object): Promise<{ status: number; body: unknown }> {
      const isForm = value instanceof FormData
      const headers = { authorization, ...(!isForm && { 'content-type': 'application/json' }) }
      const body = isForm ? value : JSON.stringify(value)
      const reply = await fetch(gateway + route, { method: 'POST', headers, body, dispatcher })
      return { status: reply.status, body: await reply.json() }
    },
  }
}
