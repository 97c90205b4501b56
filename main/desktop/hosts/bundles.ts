import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import pLimit from 'p-limit'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/hosts.ts'
import {
  type AskCluster,
  type Bundles,
  downloadBundle,
  findBundles,
  type Host,
  HostError,
  messageOf,
  openBundles,
  platformOn,
  type Progress,
} from '../../../onboarding/index.ts'

/** The directory of an installed app's bundles and their `submarine-release.pub`, or the clone that builds them. */
export type OwnAgents = { readonly shipped: string } | { readonly checkout: string }
export type AgentSource = ReturnType<typeof agentSource>

interface Request {
  readonly host: Host
  /** The ID of the cluster whose agent the host needs. Undefined for the app's own agent. */
  readonly cluster: string | undefined
  readonly show: (event: Progress) => void
}
type Architecture = 'x64' | 'arm64'
type Tell = (detail: Message) => void

/** Provides the agent for a host. `version` is the app's. */
export function agentSource(own: OwnAgents, version: string, ask: AskCluster) {
  // Builds share a directory, and only the first of several has work to do.
  const inTurn = pLimit(1)
  const ownAgent = (arch: Architecture, tell: Tell) =>
    inTurn(async () => {
      const file =
        'checkout' in own
          ? await build(own.checkout, arch, tell)
          : (await findBundles([own.shipped])).get(`linux-${arch}`)
      return openBundles(file ? [file] : [], keyBeside)
    })

  async function obtain({ host, cluster }: Request, directory: string, tell: Tell): Promise<Bundles> {
    const platform = await platformOn(host)
    const arch = (['x64', 'arm64'] as const).find((name) => platform === `linux-${name}`)
    if (!arch) return new Map()
    if (!cluster) return ownAgent(arch, tell)
    return ask(cluster, async (client) => {
      const file = path.join(directory, `submarine-agent-${platform}.tar.gz`)
      const progress = (bytes: number) => tell(message('bundle.downloading', { mib: bytes >> 20 }))
      try {
        return new Map([[platform, await downloadBundle(client, `linux-${arch}`, file, progress)]])
      } catch (error) {
        // Without an imported release, a cluster has no agent for another architecture.
        const isMissing = error instanceof ProblemError && error.code === 'not_found'
        if (!isMissing || (await client.call('version.get', {})).version !== version) throw error
        return ownAgent(arch, tell)
      }
    })
  }

  return {
    /** Returns the platforms on which the app can create a cluster, or undefined for all. */
    platforms: async () => ('shipped' in own ? [...(await findBundles([own.shipped])).keys()] : undefined),
    /** Runs `work` with the host's agent. Progress is shown as part of the upload. Throws HostError or ProblemError. */
    async use<T>(request: Request, work: (bundles: Bundles) => Promise<T>): Promise<T> {
      const show = (state: 'running' | 'failed', detail: Message) =>
        request.show({ type: 'step', step: 'upload', state, detail })
      const directory = await mkdtemp(path.join(tmpdir(), 'submarine-agent-'))
      show('running', message('bundle.preparing'))
      return obtain(request, directory, (detail) => show('running', detail))
        .then(work, (error: unknown) => {
          show('failed', messageOf(error))
          throw error
        })
        .finally(() => rm(directory, { recursive: true, force: true }))
    },
  }
}

/** Returns the clone's signed archive, which is built if it is older than the sources. */
async function build(cwd: string, arch: Architecture, tell: Tell): Promise<string> {
  const args = ['cli/pinned-node.js', 'resources/agent-package/main.ts', '--update', `--arch=${arch}`]
  const running = promisify(execFile)('node', args, { cwd, windowsHide: true })
  createInterface(running.child.stderr!).on('line', (output) => tell(message('bundle.building', { output })))
  const { stdout } = await running.catch((error: Error & { stderr?: string }) => {
    const output = error.stderr?.trim().slice(-500) || error.message
    throw new HostError('step_failed', message('bundle.buildFailed', { output }))
  })
  return path.resolve(cwd, stdout.trim())
}

const keyBeside = (file: string): Promise<string> =>
  readFile(path.join(path.dirname(file), 'submarine-release.pub'), 'utf8').catch((cause: unknown) => {
    throw new HostError('bundle_not_signed', message('bundle.noKey', { file }), { cause })
  })
