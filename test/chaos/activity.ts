import { setTimeout as delay } from 'node:timers/promises'
import type { Client } from '../../contract/index.ts'
import type { Rng } from '../../raft/testing/rng.ts'
import type { ChaosAgent } from './agent.ts'
import type { Fleet } from './fleet.ts'
import { endOf, type Tally } from './outcome.ts'

/** Uses one feature while faults are injected, and remembers what the cluster acknowledged. */
export interface Activity {
  /** The kinds of request that must each succeed at least once. */
  readonly kinds: readonly string[]
  round(number: number, user: User): Promise<void>
  /** Returns or throws what the healed cluster has lost, or has not finished yet. */
  check(): Promise<string[]>
}

export type Request<T> = (client: Client, agent: ChaosAgent) => Promise<T>

/** Sends each request to a random agent, and counts its outcome. */
export function userOf(fleet: Fleet, tally: Tally, rng: Rng, signal: AbortSignal) {
  const pause = (ms: number) => delay(ms, undefined, { signal })
  /** Repeats a request until it is acknowledged or no longer possible. Throws when the signal aborts. */
  function send<T>(kind: string, request: Request<T>): Promise<T>
  function send<T>(
    kind: string,
    request: Request<T>,
    isPossible: () => Promise<boolean>,
  ): Promise<T | undefined>
  async function send<T>(kind: string, request: Request<T>, isPossible = async () => true) {
    do {
      await pause(200 + rng.int(400))
      const agent = rng.pick(fleet.agents)
      try {
        const answer = await request(fleet.client(agent), agent)
        tally.count(kind, 'ok')
        return answer
      } catch (error) {
        tally.count(kind, endOf(error), error)
      }
    } while (await isPossible())
    return undefined
  }
  return { send, pause, signal }
}
export type User = ReturnType<typeof userOf>

export async function runRounds(activity: Activity, user: User): Promise<void> {
  try {
    for (let number = 1; ; number++) await activity.round(number, user)
  } catch (error) {
    if (!user.signal.aborted) throw error
  }
}

/** Returns the violations that remain after the cluster has had time to finish its work. */
export async function violationsOf(activity: Activity, seconds: number): Promise<string[]> {
  const deadline = performance.now() + seconds * 1000
  for (;;) {
    const wrong = await activity.check().catch((error: unknown) => [`${activity.kinds[0]}: ${String(error)}`])
    if (!wrong.length || performance.now() > deadline) return wrong
    await delay(2000)
  }
}

export const neverSucceeded = (activities: readonly Activity[], tally: Tally): string[] =>
  activities.flatMap(({ kinds }) => kinds).filter((kind) => !tally.kinds.get(kind)?.ok)
