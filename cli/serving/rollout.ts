import { setTimeout as sleep } from 'node:timers/promises'
import { ProblemError } from '../../contract/api/problem.ts'
import type { Endpoint } from '../../contract/kinds/endpoint.ts'
import type { Connection } from '../connection/open.ts'
import { Exit, exitCode } from '../failure.ts'
import { followBuilds } from '../kernels/follow.ts'
import { ProgressLine } from '../output/progress.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { orInterrupt } from '../commands/experiments/follow.ts'
import { printReplicaLog } from './logs.ts'
import { isActive } from './replicas.ts'

const pollMs = 250
const wakePollMs = 1000
const failureLogLines = 20

/** Whether requests are split between the last revision and the previous one. */
export const isCanary = ({ canary_percent, stable_revision, revision }: Endpoint): boolean =>
  canary_percent < 100 && stable_revision !== null && stable_revision !== revision

const replicasOfTarget = ({ replicas, revision }: Endpoint) =>
  replicas.filter((one) => one.revision === revision)

/** Returns `done` once the last revision serves its share of the requests, and undefined while it is on its way. */
export function rolloutOutcome(endpoint: Endpoint): 'done' | 'failed' | undefined {
  const { state, revision, revisions, stable_revision } = endpoint
  const hasReady = replicasOfTarget(endpoint).some((one) => one.state === 'ready')
  const isSettled = stable_revision === revision || isCanary(endpoint)
  if (state === 'stopped' || (hasReady && isSettled)) return 'done'
  if (revisions.find((one) => one.revision === revision)?.failure) return 'failed'
  return isSettled && state === 'idle' && endpoint.min_replicas === 0 ? 'done' : undefined
}

/** `show` prints each step of a replica's start once, to stderr. */
function replicaProgress(terminal: Terminal, id: string) {
  const progress = new ProgressLine(terminal, id)
  const shown = new Map<string, string>()
  const show = ({ id: replica, state, node, reason }: Endpoint['replicas'][number]) => {
    const why = reason ? `: ${plain(reason.message)}` : ''
    const step = `${state} ${reason?.code}`
    // The message of a step can change often, as it does during an image pull.
    if (shown.get(replica) === step)
      return state === 'starting' && reason && progress.status(plain(reason.message))
    shown.set(replica, step)
    progress.clear()
    terminal.err(
      `${terminal.paint('dim', `${replica}: ${state}${node ? ` on ${plain(node)}` : ''}${why}`)}\n`,
    )
  }
  return { show, shown, progress }
}

/** Returns a request's response. While the gateway holds the request, prints what the replicas wait for. */
export async function awaitWake<T>(
  terminal: Terminal,
  { client }: Pick<Connection, 'client'>,
  { id, replicas }: Endpoint,
  response: Promise<T>,
): Promise<T> {
  const { show, progress } = replicaProgress(terminal, id)
  const answered = new AbortController()
  const { signal } = answered
  const watch = async () => {
    for (let now = replicas; !now.some(({ state }) => state === 'ready');) {
      await sleep(wakePollMs, undefined, { signal })
      const request = { params: { endpoint: id }, query: { consistency: 'local' }, signal } as const
      now = (await client.call('endpoints.get', request)).replicas
      now.filter(isActive).forEach(show)
    }
  }
  // The request does not depend on the API, so it continues if the progress cannot be read.
  await Promise.allSettled([watch(), response.finally(() => answered.abort())])
  progress.clear()
  return response
}

/** Waits for an endpoint's last revision, and prints its progress to stderr. Throws Exit on failure and on Ctrl-C. */
export async function awaitRollout(
  terminal: Terminal,
  connection: Connection,
  first: Endpoint,
): Promise<Endpoint> {
  const { id } = first
  const { show, shown, progress } = replicaProgress(terminal, id)
  const wait = async (signal: AbortSignal) => {
    let now = first
    while (!rolloutOutcome(now)) {
      const active = replicasOfTarget(now).filter(isActive)
      if (active[0] && !shown.size) await followReplicaBuilds(terminal, connection, active[0].id, signal)
      active.forEach(show)
      await sleep(pollMs, undefined, { signal })
      now = await connection.client.call('endpoints.get', { params: { endpoint: id }, signal })
    }
    return now
  }
  const detached = `Stopped waiting. The rollout continues.\nTo check it: submarine endpoint get ${id}`
  const endpoint = await orInterrupt(wait, detached).finally(() => progress.clear())
  if (rolloutOutcome(endpoint) === 'done') return endpoint
  const failed = replicasOfTarget(endpoint).find((one) => one.state === 'failed')
  if (failed) {
    const query = { tail: failureLogLines, follow: false }
    await printReplicaLog({ ...terminal, out: terminal.err }, connection, failed.id, query, `${failed.id} | `)
  }
  throw new Exit(exitCode.failure, failureText(endpoint))
}

async function followReplicaBuilds(
  terminal: Terminal,
  connection: Connection,
  experiment: string,
  signal: AbortSignal,
) {
  try {
    const replica = await connection.client.call('experiments.get', { params: { experiment }, signal })
    await followBuilds(terminal, connection, replica, signal)
  } catch (error) {
    // A user who edits another's endpoint may be unable to read its builds.
    if (!(error instanceof ProblemError)) throw error
  }
}

function failureText({ id, revision, revisions, stable_revision: stable }: Endpoint): string {
  const reason = plain(revisions.find((one) => one.revision === revision)?.failure?.message ?? '')
  const next =
    stable !== null && stable !== revision
      ? `Revision ${stable} keeps serving.`
      : `Fix the cause and run \`submarine serve\` again, or run \`submarine endpoint delete ${id}\`.`
  return `error: Revision ${revision} of endpoint ${id} failed. ${reason}\nhint: ${next}`
}
