import { loadavg } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import type { Client } from '../../contract/index.ts'
import { longestWait, maxWaitMs } from '../../test/cluster/waits.ts'
import { keepLoad } from '../load/busy.ts'
import { median } from '../load/meter.ts'
import { MAX_LOG_ENTRIES, slope } from '../soak.ts'
import { withCluster } from './cluster.ts'

export interface ClusterSoakOptions {
  readonly agents: number
  readonly minutes: number
  /** Tasks submitted each second. */
  readonly rate: number
  /** So many before that, three times as fast: until what an agent keeps of the past is full, its memory grows. */
  readonly fill: number
  /** The load average that the machine is kept at meanwhile, at least. */
  readonly load: number
}

/** MiB an hour that one agent may grow by once what it keeps of the past is full; less is the heap's breathing. */
const mostGrowth = 10

const mean = (all: readonly number[]) => all.reduce((sum, one) => sum + one, 0) / all.length

export interface Sample {
  readonly hour: number
  /** MiB of an agent, the mean of all. */
  readonly each: number
  /** In the log, of which all are in memory. */
  readonly entries: number
}

/** Whole agents, and a steady stream of tasks, for a long time: memory, the log's length, waits, and alarms although nobody went away. */
export async function soakCluster(options: ClusterSoakOptions): Promise<boolean> {
  const { agents, minutes, rate, fill } = options
  return withCluster(
    // Each in a process of its own, as they run: what is collected of several at once comes late.
    { agents, learnersTogether: 1, taskMs: 1000 },
    async ({ client, memory, repeated, stalls, logEntries }) => {
      const tasks = submitter(client)
      await tasks.submit(3 * rate, () => tasks.submitted >= fill)
      using _busy = keepLoad(options.load)
      await stalls()
      const since = Date.now()
      const samples: (Sample & { own: number; load: number })[] = []
      const repeatedBefore = repeated()
      let waitedMs = 0
      for (let minute = 1; minute <= minutes; minute++) {
        const list = () => client.call('experiments.list', { query: { page_size: 1 } })
        const work = () => tasks.submit(rate, () => Date.now() >= since + minute * 60_000)
        waitedMs = Math.max(waitedMs, await longestWait([list], work))
        const each = mean(await memory())
        const own = mean(await memory('RssAnon'))
        const entries = await logEntries()
        const load = loadavg()[0] ?? 0
        // The stalls explain a long wait or a false alarm.
        const [first = 0, ...others] = await stalls()
        samples.push({ hour: minute / 60, each, own, entries, load })
        console.log(
          `minute ${minute}: ${tasks.submitted} submitted, ${repeated()} repeated, ${each.toFixed(1)} MiB an agent (${own.toFixed(1)} without files), ${entries} entries of log, load ${load.toFixed(1)}, longest stall ${first.toFixed(0)} ms of the first leader, ${Math.max(...others).toFixed(0)} of others`,
        )
      }
      const growth = growthOf(samples)
      // Pages of files that the kernel takes back meanwhile would hide a leak.
      const ownGrowth = growthOf(samples.map((sample) => ({ ...sample, each: sample.own })))
      const usualLoad = median(samples.map(({ load }) => load))
      const longest = Math.max(...samples.map(({ entries }) => entries))
      const failed = repeated() - repeatedBefore
      const found = await alarmsSince(client, since)
      console.log(
        `memory grows by ${growth.toFixed(1)} MiB an hour and agent (${ownGrowth.toFixed(1)} without files); the log had ${longest} entries at most; ${failed} requests failed, the longest list took ${waitedMs.toFixed(0)} ms; ${found.length} false alarms at load ${usualLoad.toFixed(1)}${found.map((text) => `\n  ${text}`).join('')}`,
      )
      const isBounded = Math.max(growth, ownGrowth) <= mostGrowth && longest <= MAX_LOG_ENTRIES
      return isBounded && failed === 0 && waitedMs <= maxWaitMs && found.length === 0
    },
  )
}

/**
 * MiB an hour, after the first quarter. An agent's memory grows with the log until a snapshot cuts it, so each sample is
 * compared with those at which the log was as long again: the mean of their slopes, since a median would miss growth that
 * begins late. Where it never was, the last third of all samples is looked at.
 */
export function growthOf(samples: readonly Sample[]): number {
  const settled = samples.slice(Math.floor(samples.length / 4))
  const step = median(settled.slice(1).map(({ entries }, at) => entries - (settled[at]?.entries ?? 0)))
  const slopes = settled.flatMap((early, at) =>
    settled
      .slice(at + 2)
      .filter((late) => Math.abs(late.entries - early.entries) <= step / 2)
      .map((late) => (late.each - early.each) / (late.hour - early.hour)),
  )
  if (slopes.length) return mean(slopes)
  return slope(samples.slice(Math.floor((samples.length * 2) / 3)).map(({ hour, each }) => [hour, each]))
}

function submitter(client: Client) {
  let submitted = 0
  return {
    get submitted() {
      return submitted
    },
    async submit(perSecond: number, isOver: () => boolean): Promise<void> {
      const since = Date.now()
      const first = submitted
      for (; !isOver(); submitted++) {
        // As in a lab, much of it has the name of something before: accounts are kept by name.
        const body = { name: `steady-${submitted % 100}`, command: 'true', resources: 'cpu=0.05, memory=4Mi' }
        await client.call('experiments.create', { body, headers: { 'idempotency-key': `${submitted}` } })
        await pause(Math.max(0, since + ((submitted - first) * 1000) / perSecond - Date.now()))
      }
    },
  }
}

async function alarmsSince(client: Client, since: number): Promise<string[]> {
  const found: string[] = []
  let cursor: string | undefined
  do {
    const page = await client.call('events.list', {
      query: { page_size: 1000, ...(cursor ? { page_token: cursor } : {}) },
    })
    for (const { at, code, message } of page.items)
      if (code === 'node.unreachable' && Date.parse(at) >= since) found.push(`${at} ${message}`)
    cursor = page.next_page_token ?? undefined
  } while (cursor)
  return found
}
