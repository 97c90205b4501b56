import { setTimeout as delay } from 'node:timers/promises'
import type { Host } from '../ssh/host.ts'
import { HostError } from '../host-error.ts'
import { type Check, type CheckId, checkTitles, type Finding, type Probe, type Wanted } from './check.ts'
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
const repairPatienceMs = 10 * 60_000

/**
 * Looks at everything; `show` is given each check as soon as it is known, in the order of `checkTitles`. One command does it
 * all: each further one would cost a sign-in by sudo. Throws only when the host is lost.
 */
export async function preflight(
  host: Host,
  wanted: Wanted = {},
  show: (check: Check) => void = () => undefined,
): Promise<Check[]> {
  const checks: Check[] = []
  const add = (id: CheckId, finding: Finding) => {
    const found = asCheck(id, finding)
    checks.push(found)
    show(found)
  }
  add('sudo', rights(host))
  let said = ''
  let asked = Date.now()
  const onLine = (line: string) => {
    const id = probed.find((one) => line === endOf(one))
    if (id === undefined) return void (said += `${line}\n`)
    add(id, probes[id].judge(said, wanted, { asked, answered: Date.now() }))
    said = ''
    asked = Date.now()
  }
  const script = probed.map((id) => `(${probes[id].script}\n) 2>&1\necho "${endOf(id)}"`)
  await host.run(script.join('\n'), { onLine, patienceMs: 120_000 }).catch((error: unknown) => {
    if (!(error instanceof HostError) || error.code !== 'not_answering') throw error
    for (const id of probed.slice(checks.length - 1))
      add(id, { state: 'unknown', what: 'the host did not answer in time' })
  })
  return checks
}

const endOf = (id: CheckId) => `--- end of ${id} ---`

/** One check, looked at anew. */
export async function check(host: Host, id: CheckId, wanted: Wanted = {}): Promise<Check> {
  const finding = id === 'sudo' ? rights(host) : await look(host, probes[id], wanted)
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

async function look(host: Host, { script, judge }: Probe, wanted: Wanted): Promise<Finding> {
  const asked = Date.now()
  try {
    const { out, err } = await host.run(script)
    return out || !err
      ? judge(out, wanted, { asked, answered: Date.now() })
      : { state: 'unknown', what: err.trim() }
  } catch (error) {
    if (error instanceof HostError && error.code === 'not_answering')
      return { state: 'unknown', what: error.message }
    throw error
  }
}

const rights = ({ rights, user }: Host): Finding =>
  (
    ({
      root: { state: 'ok', what: 'signed in as root' },
      sudo: { state: 'ok', what: `${user} may use sudo` },
      'sudo password': { state: 'ok', what: `${user} may use sudo with a password` },
    }) as const
  )[rights]

/**
 * Runs the check's own command, if that is `fixable` now, and looks again. Throws HostError `step_failed`, with what the
 * command said, when it failed.
 */
export async function repair(
  host: Host,
  id: CheckId,
  wanted: Wanted = {},
  onLine: (line: string) => void = () => undefined,
): Promise<Check> {
  const before = await check(host, id, wanted)
  if (!before.fixable || before.command === null || before.state === 'ok') return before
  const env = 'DEBIAN_FRONTEND=noninteractive; export DEBIAN_FRONTEND\n'
  const done = await host.run(env + before.command, { onLine, patienceMs: repairPatienceMs })
  let after = await check(host, id, wanted)
  // A service that was started takes a moment to answer.
  for (let tries = 0; done.code === 0 && after.state === 'failed' && tries < 20; tries++) {
    await delay(1_000)
    after = await check(host, id, wanted)
  }
  if (done.code === 0 || after.state === 'ok') return after
  const said = done.err.trim().split('\n').at(-1) || `it ended with ${done.code}`
  throw new HostError('step_failed', `${before.command}: ${said}`, {
    hint: 'Run the command on the host yourself, and see what it says.',
    command: before.command,
  })
}

/** The kind of machine, as bundles are named for it: `linux-x64`; `linux-…` with what it says of itself where there is none. */
export async function platformOn(host: Host): Promise<string> {
  const { out } = await host.run('uname -m', { plain: true })
  return platformOf(out) ?? `linux-${out.trim()}`
}
