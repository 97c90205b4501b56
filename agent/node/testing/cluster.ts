import { Map as Rows } from 'immutable'
import { isFinal, isLegal, ProblemError } from '../../../contract/index.ts'
import type { Cluster, ClusterStatus } from '../../cluster-interface/cluster.ts'
import type { Applied, Command, ResultOf, TaskReport } from '../../state/commands.ts'
import type { WorkloadRow, State, TaskRow } from '../../state/state.ts'
import { emptyState } from '../../state/core/transaction.ts'
import { workloadRow, taskRow } from './rows.ts'

type Listener = (applied: Applied) => void

/** A fake cluster that applies task reports like the state machine. Tests can remove its leader. */
export class DoubleCluster implements Pick<
  Cluster,
  'self' | 'state' | 'propose' | 'barrier' | 'onApplied' | 'onStatus'
> {
  readonly self = { node: 'node-1', member: 1 }
  leader = true
  /** The number of further proposals that are applied but fail with `outcome_unknown`. */
  forget = 0
  /** Every report that changed something. */
  readonly applied: TaskReport[] = []
  readonly proposed: Command[] = []
  #state: State
  readonly #listeners = new Set<Listener>()
  readonly #statusListeners = new Set<(status: ClusterStatus) => void>()
  #waiting: { test: (state: State) => boolean; resolve: () => void }[] = []

  constructor(workload: WorkloadRow = workloadRow(), task: TaskRow = taskRow()) {
    this.#state = {
      ...emptyState,
      workloads: Rows([[workload.id, workload]]),
      tasks: Rows([[task.id, task]]),
    }
  }

  state(): State {
    return this.#state
  }

  task(id = 'exp-1-worker-0'): TaskRow | undefined {
    return this.#state.tasks.get(id)
  }

  /** Changes the state and notifies the listeners, as an applied entry would. */
  change(to: { task?: TaskRow; workload?: WorkloadRow; deletedTask?: string; state?: Partial<State> }): void {
    let { tasks, workloads } = this.#state
    const changed = new Map<'tasks' | 'workloads', Set<string>>()
    if (to.task) tasks = tasks.set(to.task.id, to.task)
    if (to.deletedTask) tasks = tasks.delete(to.deletedTask)
    if (to.workload) workloads = workloads.set(to.workload.id, to.workload)
    const task = to.task?.id ?? to.deletedTask
    if (task) changed.set('tasks', new Set([task]))
    if (to.workload) changed.set('workloads', new Set([to.workload.id]))
    this.#state = { ...this.#state, tasks, workloads, ...to.state }
    for (const listener of this.#listeners) listener({ index: 1, changed, events: [] })
    const met = this.#waiting.filter((w) => w.test(this.#state))
    const unmet = this.#waiting.filter((w) => !w.test(this.#state))
    this.#waiting = unmet
    for (const { resolve } of met) resolve()
  }

  /** Resolves when the state passes the test. */
  async until(test: (state: State) => boolean): Promise<void> {
    if (test(this.#state)) return
    await new Promise<void>((resolve) => this.#waiting.push({ test, resolve }))
  }

  untilTask(test: (task: TaskRow) => boolean, id = 'exp-1-worker-0'): Promise<void> {
    return this.until(({ tasks }) => {
      const task = tasks.get(id)
      return task !== undefined && test(task)
    })
  }

  setLeader(hasLeader: boolean): void {
    this.leader = hasLeader
    for (const listener of this.#statusListeners) listener(this.status())
  }

  status(): ClusterStatus {
    return {
      leader: this.leader ? 'node-1' : null,
      isLeader: this.leader,
      term: 1,
      commit: 1,
      applied: 1,
      voters: [1],
      learners: [],
      leaving: [],
    }
  }

  async propose<C extends Command>(command: C): Promise<ResultOf<C>> {
    if (!this.leader) throw new ProblemError('no_leader')
    this.proposed.push(command)
    let answer: unknown = null
    if (command.type === 'task.report') this.#report(command)
    else if (command.type === 'task.reports') answer = command.reports.map((report) => this.#refusal(report))
    else if (command.type === 'task.server') this.#serverReport(command)
    else if (command.type === 'node.report')
      this.change({ state: { nodes: this.#state.nodes.set(command.node, nodeRow(command)) } })
    if (this.forget > 0) {
      this.forget--
      throw new ProblemError('outcome_unknown')
    }
    return answer as ResultOf<C>
  }

  #serverReport({ task: id, port, ready }: Extract<Command, { type: 'task.server' }>): void {
    const task = this.task(id)
    if (task) this.change({ task: { ...task, server: { port, ready, since: '2026-01-01T00:00:00Z' } } })
  }

  #refusal(report: TaskReport): string | null {
    try {
      this.#report(report)
      return null
    } catch (error) {
      if (error instanceof ProblemError) return error.code
      throw error
    }
  }

  #report(report: TaskReport): void {
    const task = this.#state.tasks.get(report.task)
    if (!task) throw new ProblemError('not_found')
    if (task.attempt !== report.attempt || task.node !== report.node) throw new ProblemError('stale_attempt')
    if (isFinal(task.state)) return
    if (report.early) return void this.applied.push(report)
    const { type: _type, task: _task, attempt: _attempt, node: _node, unsaved: _unsaved, ...fields } = report
    const state = report.state === task.state || isLegal(task.state, report.state) ? report.state : task.state
    this.applied.push(report)
    this.change({ task: { ...task, ...fields, reason: report.reason ?? null, state, saving: null } })
  }

  async barrier(): Promise<void> {
    if (!this.leader) throw new ProblemError('no_leader')
  }

  onApplied(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  onStatus(listener: (status: ClusterStatus) => void): () => void {
    this.#statusListeners.add(listener)
    return () => this.#statusListeners.delete(listener)
  }
}

function nodeRow(report: Extract<Command, { type: 'node.report' }>) {
  const { address, inventory, allocatable, gpus, boot_id = null } = report
  return {
    resource_version: 1,
    id: report.node,
    name: report.node,
    member: 1,
    joined_at: '2026-01-01T00:00:00Z',
    address,
    inventory,
    allocatable,
    gpus,
    boot_id,
  }
}
