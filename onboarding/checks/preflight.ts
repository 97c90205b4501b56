import { setTimeout as delay } from 'node:timers/promises'
import { message, verbatim } from '../../contract/messages/hosts.ts'
import type { Host } from '../ssh/host.ts'
import { HostError } from '../host-error.ts'
import {
  type Check,
  type CheckId,
  checkTitles,
  type Finding,
  type Probe,
  type CheckOptions,
} from './check.ts'
import { docker, gpu, toolkit } from './containers.ts'
import { architecture, clock, cpu, disk, memory, platformOf, storage, system } from './machine.ts'
import { firewall, port } from './network.ts'
import { agent, service } from './presence.ts'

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
  gpu,
  toolkit,
  agent,
}
const probed = (Object.keys(checkTitles) as CheckId[]).filter((id) => id !== 'sudo')
/** A repair may install a package from a slow mirror. */
const repairTimeoutMs = 10 * 60_000

/**
 * Runs all checks, and passes each result to `show` as soon as it is known, in the order of `checkTitles`. All checks share
 * one SSH command, because every command costs a sudo authentication. Throws only if the connection is lost.
 */
export async function preflight(
  host: Host,
  wanted: CheckOptions = {},
  show: (check: Check) => void = () => undefined,
): Promise<Check[]> {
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
    add(id, probes[id].evaluate(output, wanted, { asked, answered: Date.now() }))
    output = ''
    asked = Date.now()
  }
  const script = probed.map((id) => `(${probes[id].script}\n) 2>&1\necho "${endOf(id)}"`)
  await host.run(script.join('\n'), { onLine, timeoutMs: 120_000 }).catch((error: unknown) => {
    if (!(error instanceof HostError) || error.code !== 'not_answering') throw error
    for (const id of probed.slice(checks.length - 1))
      add(id, { state: 'unknown', what: message('check.timeout') })
  })
  return checks
}

const endOf = (id: CheckId) => `--- end of ${id} ---`

/** Runs a single check. */
export async function check(host: Host, id: CheckId, wanted: CheckOptions = {}): Promise<Check> {
  const finding = id === 'sudo' ? rights(host) : await runProbe(host, probes[id], wanted)
  return asCheck(id, finding)
}

const asCheck = (
  id: CheckId,
  { state, what, why = null, command = null, fixable = false }: Finding,
): Check => ({
  id,
  title: checkTitles[id],
  state,
  what,
  why,
  command,
  fixable,
})

async function runProbe(host: Host, { script, evaluate }: Probe, wanted: CheckOptions): Promise<Finding> {
  const asked = Date.now()
  try {
    const { out, err } = await host.run(script)
    return out || !err
      ? evaluate(out, wanted, { asked, answered: Date.now() })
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

/**
 * Runs the check's command if the check is `fixable`, then repeats the check. Throws HostError `step_failed` if the command
 * fails.
 */
export async function repair(
  host: Host,
  id: CheckId,
  wanted: CheckOptions = {},
  onLine: (line: string) => void = () => undefined,
): Promise<Check> {
  const before = await check(host, id, wanted)
  if (!before.fixable || before.command === null || before.state === 'ok') return before
  const env = 'DEBIAN_FRONTEND=noninteractive; export DEBIAN_FRONTEND\n'
  const done = await host.run(env + before.command, { onLine, timeoutMs: repairTimeoutMs })
  let after = await check(host, id, wanted)
  // A service that was started takes a moment to answer.
  for (let tries = 0; done.code === 0 && after.state === 'failed' && tries < 20; tries++) {
    await delay(1_000)
    after = await check(host, id, wanted)
  }
  if (done.code === 0 || after.state === 'ok') return after
  const output = done.err.trim().split('\n').at(-1) || message('exitCode', { code: done.code })
  throw new HostError('step_failed', message('fix.failed', { command: before.command, output }), {
    hint: message('fix.failedHint'),
    command: before.command,
  })
}

/** Returns the host's platform as bundles name it, such as `linux-x64`. An unsupported one is `linux-` plus its `uname -m`. */
export async function platformOn(host: Host): Promise<string> {
  const { out } = await host.run('uname -m', { asUser: true })
  return platformOf(out) ?? `linux-${out.trim()}`
}
