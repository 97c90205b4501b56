import { message, verbatim } from '../../contract/messages/hosts.ts'
import type { Host } from '../ssh/host.ts'
import { HostError } from '../../client/host-error.ts'
import {
  type Check,
  type CheckId,
  checkTitles,
  type Finding,
  type Probe,
  type CheckOptions,
} from './check.ts'
import { gpu, toolkit } from './containers.ts'
import { docker } from './docker.ts'
import { firewall } from './firewall.ts'
import { architecture, clock, cpu, disk, memory, platformOf, system } from './machine.ts'
import { port } from './network.ts'
import { agent, service } from './presence.ts'
import { storage } from './storage.ts'
import { images, restore, updates } from './upkeep.ts'
import { quoted } from '../install/on-host.ts'

const probes: Readonly<Record<Exclude<CheckId, 'sudo'>, Probe>> = {
  system,
  architecture,
  cpu,
  memory,
  disk,
  storage,
  clock,
  port,
  firewall,
  service,
  docker,
  restore,
  images,
  gpu,
  toolkit,
  updates,
  agent,
}
const all = (Object.keys(checkTitles) as CheckId[]).filter((id) => id !== 'sudo')
const forTasks: readonly CheckId[] = [
  'cpu',
  'storage',
  'docker',
  'restore',
  'images',
  'gpu',
  'toolkit',
  'updates',
]

/**
 * Runs all checks, and passes each result to `show` as soon as it is known, in the order of `checkTitles`. All checks share
 * one SSH command, because every command costs a sudo authentication. Throws only if the connection is lost.
 */
export async function preflight(
  host: Host,
  wanted: CheckOptions = {},
  show: (check: Check) => void = () => undefined,
): Promise<Check[]> {
  const probed = all.filter((id) => !wanted.tieBreaker || !forTasks.includes(id))
  const checks: Check[] = []
  const add = (id: CheckId, finding: Finding) => {
    const found = asCheck(id, finding)
    checks.push(found)
    show(found)
  }
  add('sudo', rights(host))
  let output = ''
  let asked = Date.now()
  const onLine = (line: string) => {
    const id = probed.find((one) => line === endOf(one))
    if (id === undefined) return void (output += `${line}\n`)
    add(
      id,
      probes[id].evaluate(output, { ...wanted, address: host.address }, { asked, answered: Date.now() }),
    )
    output = ''
    asked = Date.now()
  }
  const script = probed.map((id) => `(${probes[id].script}\n) 2>&1\necho "${endOf(id)}"`)
  await host
    .run(variablesOf(wanted) + script.join('\n'), { onLine, timeoutMs: 120_000 })
    .catch((error: unknown) => {
      if (!(error instanceof HostError) || error.code !== 'not_answering') throw error
      for (const id of probed.slice(checks.length - 1))
        add(id, { state: 'unknown', what: message('check.timeout') })
    })
  return checks
}

const variablesOf = ({ storeDir = '' }: CheckOptions) => `store_dir=${quoted(storeDir)}\n`
const endOf = (id: CheckId) => `--- end of ${id} ---`

/** Runs a single check. */
export async function check(host: Host, id: CheckId, wanted: CheckOptions = {}): Promise<Check> {
  return asCheck(id, await findingOf(host, id, wanted))
}

export const findingOf = async (host: Host, id: CheckId, wanted: CheckOptions): Promise<Finding> =>
  id === 'sudo' ? rights(host) : runProbe(host, probes[id], wanted)

export const asCheck = (
  id: CheckId,
  { state, what, why = null, command = null, fixable = false, storeDir }: Finding,
): Check => ({
  id,
  title: checkTitles[id],
  state,
  what,
  why,
  command,
  fixable,
  ...(storeDir && { storeDir }),
})

async function runProbe(host: Host, { script, evaluate }: Probe, wanted: CheckOptions): Promise<Finding> {
  const asked = Date.now()
  try {
    const { out, err } = await host.run(variablesOf(wanted) + script)
    return out || !err
      ? evaluate(out, { ...wanted, address: host.address }, { asked, answered: Date.now() })
      : { state: 'unknown', what: verbatim(err.trim()) }
  } catch (error) {
    if (error instanceof HostError && error.code === 'not_answering')
      return { state: 'unknown', what: error.texts.message }
    throw error
  }
}

const rights = ({ rights, user }: Host): Finding => ({
  state: 'ok',
  what:
    rights === 'root'
      ? message('sudo.root')
      : message(rights === 'sudo' ? 'sudo.allowed' : 'sudo.withPassword', { user }),
})

/** Returns the host's platform as bundles name it, such as `linux-x64`. An unsupported one is `linux-` plus its `uname -m`. */
export async function platformOn(host: Host): Promise<string> {
  const { out } = await host.run('uname -m', { asUser: true })
  return platformOf(out) ?? `linux-${out.trim()}`
}
