import { existsSync } from 'node:fs'
import path from 'node:path'
import { ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { AgentOptions } from '../daemon/options.ts'
import { shippedFiles } from '../daemon/shipped-files.ts'
import { computeOf, type ComputeRow, jobOwner } from '../state/scheduling/computes.ts'
import { kerberosOf } from '../state/users/kerberos.ts'
import { resourceContext } from '../state/nodes/sealed.ts'
import { type Method, submitterLimits, SubmitterProcess } from './child-process.ts'
import { agentFiles, helperOf } from './helper.ts'
import type { Connection, Finding, Submitter } from '../../contract/submitter.ts'

type Spec = ComputeRow['spec']
type Credentials = Connection['credentials']
type Open = (sealed: string, context: string, token?: string) => Promise<string>

interface SubmittersDeps extends Pick<AgentOptions, 'submitterDir' | 'trustComputeCredentials'> {
  readonly cluster: Pick<Cluster, 'state'>
  readonly open: Open
  readonly limits?: Partial<typeof submitterLimits>
}

/** A learner needs an admin's `token`, unless it supervises a task on that compute cluster. */
export const credentialsOf = async (row: ComputeRow, open: Open, token?: string): Promise<Credentials> =>
  row.sealed ? (JSON.parse(await open(row.sealed, resourceContext(row), token)) as Credentials) : {}

/** A submitter that keeps failing is started at most once in this time. */
const restartMs = 2000

/** Runs one process per compute cluster. A call starts it, and replaces it if it has ended or is out of date. */
export class Submitters {
  readonly #deps: SubmittersDeps
  readonly #current = new Map<string, { key: string; at: number; child: Promise<SubmitterProcess> }>()
  #children: SubmitterProcess[] = []
  #isClosed = false

  constructor(deps: SubmittersDeps) {
    this.#deps = deps
  }

  of(name: string): Submitter {
    const call = async <Result>(method: Method, argument?: unknown) =>
      (await this.#processOf(name)).call<Result>(method, argument)
    return {
      check: () => call('check'),
      submit: (job) => call('submit', job),
      observe: () => call('observe'),
      logs: (replica) => call('logs', replica),
      usage: (replica) => call('usage', replica),
      stop: (job) => call('stop', job),
    }
  }

  /** Throws ProblemError `invalid_request` if the submitter is missing or refuses the settings or credentials. */
  async validate(spec: Spec, credentials: Credentials): Promise<void> {
    const child = await this.#start(spec, credentials).catch((error: Error) => {
      throw new ProblemError('invalid_request', error.message, {
        hint: 'Correct the settings or credentials.',
      })
    })
    child.kill()
  }

  /** Uses a separate process, so that a check cannot disturb running jobs. */
  async check(spec: Spec, credentials: Credentials, onStep: (step: string) => void): Promise<Finding[]> {
    const child = await this.#start(spec, credentials)
    return child.call<Finding[]>('check', null, onStep).finally(() => child.kill())
  }

  /** Deletes the chosen jobs. The compute cluster need not be registered any more. */
  async sweep(
    spec: Spec,
    credentials: Credentials,
    choose: (jobs: { name: string }[]) => Promise<string[]>,
  ): Promise<void> {
    const child = await this.#start(spec, credentials)
    try {
      const jobs = await choose(await child.call<{ name: string }[]>('observe', null))
      await Promise.allSettled(jobs.map((job) => child.call('stop', job)))
    } finally {
      child.kill()
    }
  }

  close(): void {
    this.#isClosed = true
    for (const child of this.#children) child.kill()
  }

  async #processOf(name: string): Promise<SubmitterProcess> {
    const before = this.#current.get(name)
    const old = await before?.child.catch(() => undefined)
    if (this.#current.get(name) !== before) return this.#processOf(name)
    const state = this.#deps.cluster.state()
    const row = computeOf(state, name)
    const key = JSON.stringify(
      row ? [row.created_at, row.version, kerberosOf(state), agentFiles(state, row.spec)] : null,
    )
    if (before?.key === key && ((old && !old.ended) || performance.now() - before.at < restartMs))
      return before.child
    old?.kill()
    if (!row) throw Object.assign(new Error(`Compute cluster ${name} not found.`), { permanent: true })
    const child = credentialsOf(row, this.#deps.open).then((credentials) =>
      this.#start(row.spec, credentials),
    )
    const entry = { key, at: 0, child: child.finally(() => void (entry.at = performance.now())) }
    this.#current.set(name, entry)
    return entry.child
  }

  async #start(spec: Spec, credentials: Credentials): Promise<SubmitterProcess> {
    const { cluster, limits, trustComputeCredentials = false } = this.#deps
    const connection: Connection = {
      owner: jobOwner(cluster.state()),
      settings: spec.settings,
      credentials,
      trustsCredentials: trustComputeCredentials,
      kerberos: kerberosOf(cluster.state()),
      helper: await helperOf(cluster.state(), spec),
    }
    if (this.#isClosed) throw new Error('The agent is stopping.')
    const child = new SubmitterProcess(spec.submitter, this.#entryOf(spec), { ...submitterLimits, ...limits })
    this.#children = [...this.#children.filter(({ ended }) => !ended), child]
    await child.call('open', connection).catch((error: unknown) => {
      child.kill()
      throw error
    })
    return child
  }

  #entryOf({ submitter }: Spec): string {
    const entry = [shippedFiles.submitters, this.#deps.submitterDir]
      .flatMap((root) =>
        root ? ['index.js', 'index.ts'].map((file) => path.resolve(root, submitter, file)) : [],
      )
      .find((file) => existsSync(file))
    if (entry) return entry
    throw new Error(
      `Submitter ${submitter} not found. Use k8s or yarn, or install the plug-in in the --submitter-dir of every agent.`,
    )
  }
}
