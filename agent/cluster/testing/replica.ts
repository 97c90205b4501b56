// A state that applies commands directly, for tests of the rules.
import type {
  Actor,
  ExperimentSpec,
  Gpu,
  Inventory,
  ProblemError,
  Resources,
} from '../../../contract/index.ts'
import { stateLevel } from '../../daemon/version.ts'
import { apply } from '../../state/apply.ts'
import type { Command, TaskReport } from '../../state/commands.ts'
import type { State } from '../../state/state.ts'
import { emptyState } from '../../state/core/transaction.ts'

export const GiB = 1024 ** 3
export const hour = 3600_000
export const day = 24 * hour
const admin: Actor = { kind: 'user', name: 'admin', role: 'admin' }

export class Replica {
  state: State = emptyState
  index = 0
  /** The proposer's clock, ms. */
  now = Date.parse('2026-03-10T00:00:00Z')
  readonly events: string[] = []

  get at(): string {
    return new Date(this.now).toISOString()
  }

  do(command: Command, actor: Actor = admin): unknown {
    const entry = { v: 1 as const, at: this.at, actor, command }
    const { state, events, outcome } = apply(this.state, ++this.index, entry)
    this.state = state
    this.events.push(...events.map(({ code }) => code))
    if ('problem' in outcome) throw outcome.problem
    return outcome.value
  }

  /** Returns the error code and message of a rejected command, or an empty string. */
  refusal(command: Command): string {
    try {
      this.do(command)
    } catch (error) {
      const { code, message, errors = [] } = error as ProblemError
      return [code, message, ...errors.map((each) => `${each.pointer} ${each.message}`)].join(': ')
    }
    return ''
  }

  submit(
    id: string,
    more: Partial<ExperimentSpec> & { owner?: string; gpu?: number; cpu?: number; replicas?: number } = {},
  ): void {
    this.do(submission(id, more))
  }

  place(id: string, on: readonly (readonly [task: string, node: string, gpus?: readonly string[]])[]): void {
    this.do(placement(this.state, id, on))
  }

  report(task: string, state: TaskReport['state'], more: Partial<TaskReport> = {}): void {
    const row = this.state.tasks.get(task)
    const node = row?.node ?? ''
    this.do({ type: 'task.report', task, attempt: row?.attempt ?? 0, node, state, ...more })
  }

  /** Places a workload and starts it now. */
  run(id: string, node: string, gpus: readonly string[] = []): void {
    this.place(id, [[`${id}-worker-0`, node, gpus]])
    this.report(`${id}-worker-0`, 'Running', { started_at: this.at })
  }

  /** Ends a workload after `after` ms. */
  end(id: string, after: number, state: TaskReport['state'] = 'Succeeded'): void {
    this.now += after
    this.report(`${id}-worker-0`, state, { finished_at: this.at, exit_code: state === 'Succeeded' ? 0 : 1 })
  }
}

/** Creates nodes with the given numbers of GPUs. Those of node-1 are named GPU-1-0, GPU-1-1, and so on. */
export function cluster(
  gpus: readonly number[],
  of: Partial<Resources> & { model?: string; shared?: boolean; state_level?: number } = {},
): Replica {
  const replica = new Replica()
  replica.do({
    type: 'cluster.create',
    id: 'c1',
    name: 'lab',
    ca: 'pem',
    sealed_ca_key: 'sealed',
    admin: { name: 'admin', password_hash: 'hash' },
    node: { name: 'host-1', address: 'h1:7460' },
  })
  gpus.forEach((count, at) => {
    const n = at + 1
    if (n > 1) {
      replica.do({ type: 'joinToken.create', sha256: `t${n}`, expires_at: '2027-01-01T00:00:00.000Z' })
      replica.do({ type: 'node.join', token_sha256: `t${n}`, name: `host-${n}`, address: `h${n}:7460` })
    }
    const { model = 'A100', shared = false, state_level = stateLevel, ...resources } = of
    const devices = Array.from({ length: count }, (_, index): Gpu => ({
      uuid: `GPU-${n}-${index}`,
      index,
      vendor: 'nvidia',
      model,
      memory: 40 * GiB,
      ...(shared && { shared }),
    }))
    replica.do({
      type: 'node.report',
      node: `node-${n}`,
      address: `h${n}:7460`,
      gpus: devices.map(({ uuid }) => uuid),
      inventory: {
        runtimes: ['docker'],
        default_image: 'base',
        gpus: devices,
        state_level,
      } as unknown as Inventory,
      allocatable: { cpu: 64, memory: 256 * GiB, disk: 100 * GiB, ...resources, gpu: count },
    })
  })
  return replica
}

export function submission(
  id: string,
  {
    owner = 'ana',
    gpu = 0,
    cpu = 1,
    memory = GiB,
    disk = 0,
    replicas = 1,
    ...spec
  }: Partial<ExperimentSpec> & Partial<Resources> & { owner?: string; replicas?: number } = {},
): Extract<Command, { type: 'workload.create' }> {
  const role = { replicas, resources: { cpu, memory, gpu, disk }, command: ['true'], env: {} }
  return {
    type: 'workload.create',
    kind: 'experiment',
    id,
    owner,
    spec: { name: id, type: 'script', tags: [], roles: { worker: role }, ...spec },
  }
}

export function placement(
  { tasks }: Pick<State, 'tasks'>,
  id: string,
  on: readonly (readonly [task: string, node: string, gpus?: readonly string[]])[],
): Command {
  const placements = on.map(([task, node, gpus = []]) => ({
    task,
    node,
    gpus,
    runtime: 'docker' as const,
    attempt: (tasks.get(task)?.attempt ?? 0) + 1,
  }))
  return { type: 'workload.place', id, placements }
}
