import { randomInt } from 'node:crypto'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { nodeNameOf } from '../../contract/grammar/node-name.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { message } from '../../contract/messages/hosts.ts'
import { factsOf } from '../checks/facts.ts'
import { platformOn } from '../checks/preflight.ts'
import { HostError, messageOf } from '../../client/host-error.ts'
import type { Host } from '../ssh/host.ts'
import { waitForNode, nodeOn, pauseAfter } from './member.ts'
import {
  digestScript,
  finishScript,
  installScript,
  uploadDirectoryScript,
  aliveScript,
  settingsScript,
  startScript,
  stateScript,
} from './on-host.ts'
import { type Installed, type Progress, type InstallMode, type StepId } from './step.ts'
import type { Installation, StepContext } from './installation.ts'

/**
 * Installs the agent and makes the host a node. After a failure or an interruption, calling it again resumes without
 * repeating finished steps. Throws HostError.
 */
export async function install(
  host: Host,
  installation: Installation,
  show: (event: Progress) => void = () => undefined,
): Promise<Installed> {
  const platform = await platformOn(host)
  const bundle = installation.bundles.get(platform)
  if (!bundle) throw new HostError('bundle_unreadable', message('bundle.missing', { platform }))
  const advertise = installation.advertise ?? (await addressOf(host))
  const step = async <T>(id: StepId, job: (work: StepContext) => Promise<T>): Promise<T> => {
    let detail: Message | null = null
    const work: StepContext = {
      ...installation,
      host,
      bundle,
      advertise,
      show,
      setDetail: (text) => (detail = text),
    }
    show({ type: 'step', step: id, state: 'running', detail })
    try {
      const value = await job(work)
      show({ type: 'step', step: id, state: 'done', detail })
      return value
    } catch (error) {
      show({ type: 'step', step: id, state: 'failed', detail: messageOf(error) })
      throw error
    }
  }
  if (await isDone(host, installation.mode)) return step('member', waitForNode)
  const uploadDirectory = await rootless(host, uploadDirectoryScript)
  const file = path.posix.join(uploadDirectory, path.basename(bundle.file))
  const sent = await step('upload', (work) => send(work, file))
  await step('verify', (work) => verify(work, file, sent))
  await step('install', (work) => unpack(work, file, sent))
  const fresh = await step('settings', configure)
  await step('start', (work) => start(work, fresh))
  const installed = await step('member', waitForNode)
  await step('finish', () => asRoot(host, 'finish', finishScript(uploadDirectory)))
  return installed
}

/** Returns whether the host is already a node of the target cluster. Throws if it belongs to another cluster. */
async function isDone(host: Host, mode: InstallMode): Promise<boolean> {
  const there = await nodeOn(host)
  if (there === undefined || (mode.kind === 'create' && there.unfinished)) return false
  if (mode.kind === 'join' && there.cluster.id === mode.cluster) return !there.unfinished
  throw new HostError(
    'other_cluster',
    message('install.otherCluster', { host: host.target, node: there.name, cluster: there.cluster.name }),
  )
}

/** Skips the upload if this bundle or the Debian package is already installed. */
async function send({ host, bundle, show, setDetail: tell }: StepContext, file: string): Promise<boolean> {
  const state = factsOf((await host.run(stateScript)).out)
  if (state('installed') === bundle.sha256 || state('packaged')) {
    tell(message('install.alreadyInstalled'))
    return false
  }
  await host.upload({ from: bundle.file, to: file, bytes: bundle.bytes }, (done) =>
    show({ type: 'bytes', step: 'upload', done, total: bundle.bytes }),
  )
  return true
}

/** A resumed upload is corrupt if the host lost power, or if it began with another build. It is sent again once. */
async function verify(work: StepContext, file: string, sent: boolean): Promise<void> {
  if (!sent || (await isIntact(work, file))) return
  await send(work, file)
  if (!(await isIntact(work, file)))
    throw new HostError('step_failed', message('upload.corrupt'), { hint: message('tryAgain') })
}

/** Deletes the file if its checksum is wrong. */
async function isIntact({ host, bundle }: StepContext, file: string): Promise<boolean> {
  const { out } = await host.run(digestScript(file), { asUser: true })
  if (out.trim() === bundle.sha256) return true
  await host.run(`rm -f '${file}'`, { asUser: true })
  return false
}

async function unpack({ host, bundle, show }: StepContext, file: string, sent: boolean): Promise<void> {
  if (!sent) return
  const onLine = (text: string) => show({ type: 'line', step: 'install', text })
  await asRoot(host, 'install', installScript(file, bundle.sha256), onLine)
}

/** Writes the settings, and returns whether the agent must be started with them. An existing node is not changed. */
async function configure({
  host,
  mode,
  name,
  advertise,
  options = '',
  tieBreaker,
  storeDir,
  setDetail: tell,
}: StepContext): Promise<boolean> {
  const state = factsOf((await host.run(stateScript)).out)
  if (await hasBegun(host, state('started') !== '')) {
    tell(message('install.alreadyNode'))
    return false
  }
  const usual = nodeNameOf(state('hostname'))
  const chosen = name ?? (mode.kind === 'join' ? await mode.freeName(usual, advertise) : usual)
  if (!name && chosen !== usual) tell(message('install.renamed', { name: chosen, usual }))
  const own = [`--advertise ${advertise}`, name || chosen !== usual ? `--name ${chosen}` : '', options]
  const how =
    mode.kind === 'create'
      ? `--create --cluster-name ${mode.clusterName}`
      : `--join ${await mode.token()}${tieBreaker ? ' --tie-breaker' : ''}`
  const firstStart = storeDir ? `${how} --store-dir ${storeDir}` : how
  const password = mode.kind === 'create' ? { password: state('password') || newPassword() } : {}
  const script = settingsScript({ firstStart, options: own.filter(Boolean).join(' '), ...password })
  await asRoot(host, 'settings', script)
  return true
}

/** An agent from an earlier run may be about to create or join its cluster, and must not be interrupted. */
async function hasBegun(host: Host, started: boolean): Promise<boolean> {
  const deadline = Date.now() + 15_000
  for (;;) {
    const asked = Date.now()
    if (await nodeOn(host)) return true
    const alive = started && factsOf((await host.run(aliveScript)).out)('alive')
    if (!alive || Date.now() > deadline) return false
    await delay(pauseAfter(Date.now() - asked))
  }
}

async function start({ host }: StepContext, fresh: boolean): Promise<void> {
  const alive = factsOf((await host.run(aliveScript)).out)('alive')
  if (fresh || !alive) await asRoot(host, 'start', startScript)
}

/** Uses only letters and digits that cannot be confused. About 118 bits. */
const newPassword = (): string =>
  Array.from({ length: 24 }, () => 'abcdefghjkmnpqrstuvwxyz23456789'[randomInt(31)]).join('')

async function addressOf(host: Host): Promise<string> {
  let address = host.address
  if (!host.isLocal && /^(127\.|::1$|::ffff:127\.)/.test(address))
    address = (await host.run('hostname -I', { asUser: true })).out.trim().split(' ')[0] || address
  return address.includes(':') ? `[${address}]:7460` : `${address}:7460`
}

async function rootless(host: Host, script: string): Promise<string> {
  const { out, err } = await host.run(script, { asUser: true })
  if (out.trim()) return out.trim()
  throw new HostError(
    'step_failed',
    message('upload.cannotWrite', { path: '/var/tmp', output: err.trim() }),
    {
      command: 'ls -ld /var/tmp /var/tmp/submarine-*; df -h /var/tmp',
    },
  )
}

async function asRoot(
  host: Host,
  step: StepId,
  script: string,
  onLine?: (line: string) => void,
): Promise<void> {
  const { code, out, err } = await host.run(script, { timeoutMs: 300_000, ...(onLine ? { onLine } : {}) })
  if (code === 0) return
  const output = (err.trim() || out.trim()).split('\n').slice(-3).join('; ')
  if (/no space left/i.test(output))
    throw new HostError('disk_full', message('install.diskFull', { host: host.target, output }), {
      command: 'df -h',
    })
  throw new HostError(
    'step_failed',
    message('install.failed', { step, output: output || message('exitCode', { code }) }),
  )
}
