import { randomUUID } from 'node:crypto'
import { isFinal } from '../../contract/index.ts'
import type { ExperimentSummary } from '../../contract/index.ts'
import { type Agent, eventually, Lab } from '../cluster/lab.ts'

/** The outcome for a gang whose leader was killed `delay` ms after the submission. */
export interface GangOutcome {
  readonly delay: number
  /** Every count of placed tasks that was observed on any agent, in ascending order. */
  readonly placed: readonly number[]
  /** The time from the kill until the whole gang was placed, in ms. */
  readonly resumed: number
  /** The nodes that were wrongly marked unreachable. */
  readonly blamed: readonly string[]
}

const SIZE = 16

/**
 * Kills the leader at `points` moments spread over the first `within` ms after a gang's submission. The cluster
 * recovers fully between kills.
 */
export async function killDuringGangs(
  points: number,
  within: number,
  log: (line: string) => void,
): Promise<GangOutcome[]> {
  // The whole gang fits on two of the three hosts.
  const lab = await Lab.start({ agents: 3, cpu: 4 })
  try {
    const outcomes: GangOutcome[] = []
    for (let at = 0; at < points; at++) {
      const outcome = await killOnce(lab, (at * within) / points)
      outcomes.push(outcome)
      log(describeGang(outcome))
    }
    return outcomes
  } finally {
    await lab.stop()
  }
}

/** Returns a description of each violation. */
export const wrongGangs = (outcomes: readonly GangOutcome[], timeoutMs = 5000): string[] =>
  outcomes.flatMap((outcome) => {
    const partly = outcome.placed.some((count) => count !== 0 && count !== SIZE)
    const description = describeGang(outcome)
    return [
      ...(partly ? [`placed in part: ${description}`] : []),
      ...(outcome.resumed > timeoutMs ? [`placed only later than ${timeoutMs} ms: ${description}`] : []),
      ...(outcome.blamed.length > 0 ? [`called unreachable for nothing: ${description}`] : []),
    ]
  })

const describeGang = ({ delay, placed, resumed, blamed }: GangOutcome): string =>
  `leader killed ${delay.toFixed(1)} ms after the submit: placed ${placed.join(', ')} of ${SIZE}; ` +
  `all of it ${resumed.toFixed(0)} ms after the kill${blamed.length > 0 ? `; blamed ${blamed.join(', ')}` : ''}`

async function killOnce(lab: Lab, delay: number): Promise<GangOutcome> {
  const leader = await lab.leader()
  const others = lab.agents.filter((agent) => agent !== leader)
  const earlierEvents = new Set((await unreachable(lab)).map(({ id }) => id))
  const seen = new Set<number>()
  const name = `gang-${randomUUID().slice(0, 8)}`
  const submitted = submit(lab, name)
  await new Promise((resolve) => setTimeout(resolve, delay))
  const from = performance.now()
  const killed = leader.kill()
  await eventually('all of the gang is placed', async () => {
    for (const other of others) for (const count of await placedAt(lab, other, name)) seen.add(count)
    return seen.has(SIZE)
  })
  const resumed = performance.now() - from
  await killed
  const id = await submitted
  await leader.start()
  await lab.client().call('experiments.stop', { params: { experiment: id } })
  await lab.until(id, ({ state }) => isFinal(state))
  await lab.ready()
  const placed = [...seen].toSorted((a, b) => a - b)
  const newEvents = (await unreachable(lab)).filter(({ id }) => !earlierEvents.has(id))
  const blamed = [...new Set(newEvents.map(({ subject }) => subject.id))].filter(
    (node) => node !== leader.node,
  )
  return { delay, placed, resumed, blamed }
}

/** Retries with one idempotency key, so that a submission that the dead leader accepted is not duplicated. */
async function submit(lab: Lab, name: string): Promise<string> {
  const headers = { 'idempotency-key': name }
  for (;;) {
    try {
      const roles = { worker: { replicas: SIZE } }
      const body = { name, command: 'sleep 600', roles, resources: 'cpu=0.25, memory=16Mi', grace: 1 }
      return (await lab.submit(body, headers)).id
    } catch (error) {
      // Retry a request that was in flight when the leader died. Any other error fails the test.
      if (!(error instanceof TypeError) && (error as { code?: string }).code !== 'timeout') throw error
    }
  }
}

/** Returns the count of placed tasks in this agent's local state, or an empty list if it has no such gang yet. */
async function placedAt(lab: Lab, agent: Agent, name: string): Promise<number[]> {
  const query = { consistency: 'local', name } as const
  const { items } = await lab.client(agent).call('experiments.list', { query })
  const placed = ({ Accepted: _, Queued: __, ...others }: ExperimentSummary['task_counts']) =>
    Object.values(others)
  return items.map(({ task_counts }) => placed(task_counts).reduce((sum, count) => sum + count, 0))
}

/** Returns the recent `node.unreachable` events. */
async function unreachable(lab: Lab) {
  const { items } = await lab.client().call('events.list', { query: { page_size: 200 } })
  return items.filter(({ code }) => code === 'node.unreachable')
}
