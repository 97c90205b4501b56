import { setTimeout as delay } from 'node:timers/promises'
import { type Client, type Experiment, ProblemError } from '../../contract/index.ts'
import type { Rng } from '../../raft/testing/rng.ts'
import { type KeyValueInput, type KeyValueOutput, keyValueModel } from '../history/key-value.ts'
import { type HistoryRecorder, recordHistory, type UnderWay } from '../history/record.ts'
import type { Fleet } from './fleet.ts'
import { endOf, type Tally } from './outcome.ts'

/**
 * Uses the descriptions of stopped experiments as registers. Clients do strong reads, writes, and compare-and-set
 * writes against the last version that they saw.
 */
export class Registers {
  readonly history: HistoryRecorder<KeyValueInput, KeyValueOutput> = recordHistory()
  readonly #initial: ReadonlyMap<string, Experiment>
  /** The number of acknowledged edits and of edits with an unknown outcome, per register. */
  readonly edits = new Map<string, { acknowledged: number; unknown: number }>()
  readonly #tally: Tally
  #written = 0

  private constructor(initial: readonly Experiment[], tally: Tally) {
    this.#initial = new Map(initial.map((experiment) => [experiment.id, experiment]))
    for (const { id } of initial) this.edits.set(id, { acknowledged: 0, unknown: 0 })
    this.#tally = tally
  }

  static async make(fleet: Fleet, count: number, tally: Tally): Promise<Registers> {
    const client = fleet.client(await fleet.leader())
    const created: Experiment[] = []
    // A register must never run. Otherwise it has a log, and re-replicating that log changes its version.
    const nodes = (await client.call('nodes.list', {})).items.map(({ id }) => ({ node: id }))
    for (const params of nodes) await client.call('nodes.cordon', { params, body: {} })
    for (let at = 0; at < count; at++) {
      const body = { name: `register-${at}`, command: 'true', resources: 'cpu=0.1, memory=16Mi' }
      const { id } = await client.call('experiments.create', { body })
      await client.call('experiments.stop', { params: { experiment: id } })
      created.push(await client.call('experiments.get', { params: { experiment: id } }))
    }
    for (const params of nodes) await client.call('nodes.uncordon', { params })
    return new Registers(created, tally)
  }

  get keys(): string[] {
    return [...this.#initial.keys()]
  }

  model(): ReturnType<typeof keyValueModel> {
    return keyValueModel((key) => {
      const experiment = this.#initial.get(key)
      return { value: experiment?.description ?? '', version: experiment?.resource_version ?? 0, exact: true }
    })
  }

  /** Runs one client until the signal aborts. The client pauses between operations and sometimes switches agents. */
  async run(fleet: Fleet, name: string, rng: Rng, signal: AbortSignal): Promise<void> {
    const seen = new Map<string, number>()
    let agent = rng.pick(fleet.agents)
    // Some clients time out before the agents do, and others wait for the result.
    const timeoutMs = rng.pick([1000, 3000, 6000, 12_000])
    while (!signal.aborted) {
      const key = rng.pick(this.keys)
      const version = seen.get(key)
      const kind = rng.pick(['get', 'get', 'put', 'cas'] as const)
      const client = fleet.client(agent, timeoutMs)
      const responded =
        kind === 'get' || (kind === 'cas' && version === undefined)
          ? await this.read(client, name, key, seen)
          : await this.#write(client, name, key, seen, kind === 'cas' ? version : undefined)
      if (!responded || rng.chance(0.05)) agent = rng.pick(fleet.agents)
      await delay(30 + rng.int(90), undefined, { signal }).catch(() => undefined)
    }
  }

  /** False when the agent did not answer. */
  async read(client: Client, name: string, key: string, seen = new Map<string, number>()): Promise<boolean> {
    const operation = this.history.call(name, { kind: 'get', key })
    try {
      const params = { experiment: key }
      const { description, resource_version } = await client.call('experiments.get', { params })
      operation.answered({ value: description, version: resource_version })
      seen.set(key, resource_version)
      this.#tally.count('read', 'ok')
      return true
    } catch (error) {
      operation.refused()
      this.#tally.count('read', 'failed', error)
      return false
    }
  }

  async #write(
    client: Client,
    name: string,
    key: string,
    seen: Map<string, number>,
    expectedVersion: number | undefined,
  ): Promise<boolean> {
    const value = `${name}.${++this.#written}`
    const input: KeyValueInput =
      expectedVersion === undefined
        ? { kind: 'put', key, value }
        : { kind: 'cas', key, version: expectedVersion, value }
    const operation = this.history.call(name, input)
    const kind = expectedVersion === undefined ? 'write' : 'write over a version'
    try {
      const edited = await client.call('experiments.edit', {
        params: { experiment: key },
        body: { description: value },
        ...(expectedVersion === undefined ? {} : { headers: { 'if-match': `"${expectedVersion}"` } }),
      })
      this.#count(key, 'acknowledged')
      this.#tally.count(kind, 'ok')
      seen.set(key, edited.resource_version)
      // Others may have written between the change and the answer, which then shows their version.
      const own = edited.description === value ? { version: edited.resource_version } : {}
      operation.answered({ done: true, ...own })
      return true
    } catch (error) {
      return this.#failed(operation, key, seen, kind, error)
    }
  }

  #failed(
    operation: UnderWay<KeyValueOutput>,
    key: string,
    seen: Map<string, number>,
    kind: string,
    error: unknown,
  ): boolean {
    if (error instanceof ProblemError && error.code === 'precondition_failed') {
      operation.answered({ done: false })
      this.#tally.count(kind, 'ok')
      seen.delete(key)
      return true
    }
    const end = endOf(error)
    this.#tally.count(kind, end, error)
    if (end === 'unknown') this.#count(key, 'unknown')
    if (end === 'unknown') operation.unknown()
    else operation.refused()
    return false
  }

  #count(key: string, end: 'acknowledged' | 'unknown'): void {
    const counts = this.edits.get(key)
    if (counts) counts[end]++
  }
}
