import { message, render, verbatim } from '../../contract/messages/hosts.ts'
import type { Client } from '../../contract/api/client.ts'
import {
  type Bundle,
  type Host,
  HostError,
  install,
  type Installed,
  platformOn,
  type Progress,
  type InstallMode,
  stepTitles,
} from '../../onboarding/index.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { ifMissing } from '../failure.ts'

export interface InstallOptions {
  readonly bundles: ReadonlyMap<string, Bundle>
  readonly mode: InstallMode
  readonly name?: string
}

/** Installs the agent on a host and prints each step. Throws HostError. */
export async function installAgent(
  terminal: Terminal,
  host: Host,
  { bundles, mode, name }: InstallOptions,
): Promise<Installed> {
  const platform = await platformOn(host)
  const bundle = bundles.get(platform)
  if (!bundle)
    throw new HostError('bundle_unreadable', message('bundle.missing', { platform }), {
      hint: verbatim(`Specify one with --bundle submarine-agent-VERSION-${platform}.tar.gz.`),
    })
  return install(
    host,
    { bundle, mode, ...(name === undefined ? {} : { name }) },
    progressLines(terminal, host.target),
  )
}

/** Prints a line for each finished or slow step and, on a terminal, the upload progress. */
function progressLines(terminal: Terminal, target: string): (event: Progress) => void {
  const begun = new Map<string, number>()
  let percent = -1
  return (event) => {
    const head = `  ${plain(target)}  ${stepTitles[event.step]}`
    if (event.type === 'bytes') {
      const now = Math.floor((event.done / event.total) * 100)
      if (!terminal.interactive || now === percent) return
      percent = now
      terminal.err(`\r${head} ${now} %`)
    } else if (event.type === 'step' && event.state === 'running') {
      if (!begun.has(event.step)) begun.set(event.step, Date.now())
      if (event.detail !== null) terminal.err(`${head}: ${render(event.detail)}\n`)
    } else if (event.type === 'step' && event.state === 'done') {
      const seconds = ((Date.now() - (begun.get(event.step) ?? 0)) / 1000).toFixed(1)
      terminal.err(
        `${percent >= 0 ? '\r' : ''}${head}: ${event.detail ? render(event.detail) : `${seconds} s`}\n`,
      )
      percent = -1
    }
  }
}

/** Returns the install mode that joins a host to the cluster that `client` is logged in to. */
export async function joinMode(client: Client): Promise<InstallMode> {
  const { id } = await client.call('cluster.get', { query: {} })
  return {
    kind: 'join',
    cluster: id,
    token: async () => (await client.call('joinTokens.create', {})).token,
    ready: async (node) => {
      const found = await client.call('nodes.get', { params: { node } }).catch(ifMissing)
      return found?.liveness === 'ready'
    },
  }
}
