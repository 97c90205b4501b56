import https from 'node:https'
import { setTimeout as delay } from 'node:timers/promises'
import { factsOf } from '../checks/facts.ts'
import { identityScript } from '../checks/presence.ts'
import { HostError } from '../host-error.ts'
import type { Host } from '../ssh/host.ts'
import type { Work } from './installation.ts'
import { authorityScript, lifeScript, logCommand, logScript, stateScript } from './on-host.ts'
import type { Installed } from './step.ts'

/** A slow disk, a long queue of image layers: an agent that lives is given time. */
const patienceMs = 300_000

/** The node that this host is, as its own agent says. */
export interface NodeOnHost {
  readonly cluster: { readonly id: string; readonly name: string }
  readonly node: string
  readonly name: string
  /** Its installation was cut off: `install` ends it. */
  readonly unfinished: boolean
}

/** Undefined: it is in no cluster. */
export async function nodeOn(host: Host): Promise<NodeOnHost | undefined> {
  const fact = factsOf((await host.run(identityScript)).out)
  if (!fact('cluster')) return undefined
  const cluster = { id: fact('cluster'), name: fact('cluster_name') }
  return { cluster, node: fact('node'), name: fact('name'), unfinished: fact('unfinished') !== '' }
}

/** After so long somebody wants to know what it waits for. */
const quietMs = 10_000

/** Waits until the cluster has the node, and lets somebody sign in to a new one. */
export async function memberOf(work: Work): Promise<Installed> {
  const { host, role, advertise } = work
  const deadline = Date.now() + patienceMs
  const { cluster, node, name } = await until(work, deadline, 'the agent is in no cluster yet', () =>
    nodeOn(host),
  )
  if (role.kind === 'create') {
    const ca = (await host.run(authorityScript)).out
    const origin = `https://${advertise}`
    await until(work, deadline, `the agent runs, but ${origin} does not answer from here yet`, () =>
      answers(origin, ca),
    )
    const password = factsOf((await host.run(stateScript)).out)('password')
    await role.signIn({ cluster, origin, ca, user: 'admin', password })
  } else
    await until(
      work,
      deadline,
      'the cluster does not hear the node yet',
      async () => (await role.ready(name)) || undefined,
    )
  return { node, name, cluster, address: advertise }
}

/** Asks until there is an answer; ends early when nothing keeps the agent running any more. */
async function until<T>(
  { host, show }: Work,
  deadline: number,
  missing: string,
  ask: () => Promise<T | undefined>,
): Promise<T> {
  const began = Date.now()
  let told: string | null = null
  const tell = (detail: string | null) => {
    if (detail !== told) show({ type: 'step', step: 'member', state: 'running', detail })
    told = detail
  }
  for (;;) {
    const asked = Date.now()
    const answer = await ask()
    if (answer !== undefined) {
      tell(null)
      return answer
    }
    const alive = factsOf((await host.run(lifeScript)).out)('alive')
    if (!alive) throw await ended(host, 'the agent ended')
    if (Date.now() > deadline) throw await ended(host, missing)
    if (asked - began > quietMs) tell(missing)
    await delay(pauseAfter(Date.now() - asked))
  }
}

/** Each question costs the host a sign-in to sudo. One that is slow to answer needs its time for the agent. */
export const pauseAfter = (tookMs: number): number => Math.min(Math.max(250, 2 * tookMs), 5_000)

/** With what the agent itself said was wrong. */
async function ended(host: Host, message: string): Promise<HostError> {
  const { out } = await host.run(logScript)
  const said = out
    .split('\n')
    .filter((line) => /^(error|hint|FATAL)|"level":[56]0/.test(line))
    .slice(-2)
  return new HostError('step_failed', [message, ...said].join(': '), { command: logCommand })
}

/** Whether an agent answers there whom the cluster's authority vouches for. */
const answers = (origin: string, ca: string): Promise<true | undefined> =>
  new Promise((resolve) => {
    const signal = AbortSignal.timeout(15_000)
    https
      .get(`${origin}/api/v2/version`, { ca, signal, agent: false }, (response) => {
        response.resume()
        resolve(response.statusCode === 200 || undefined)
      })
      .on('error', () => resolve(undefined))
  })
