import { type Actor, holdsResources, parseSpec } from '../../../../contract/index.ts'
import { endpointKind } from '../../../../contract/kinds/endpoint.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { resourceView } from '../../../api/resources.ts'
import { admin, World } from '../../../api/testing/world.ts'
import { finish } from '../../../scheduler/cluster-index.ts'
import { calm, type Surroundings } from '../../../scheduler/surroundings.ts'
import { plan } from '../../../scheduler/plan.ts'
import { findYield } from '../../../scheduler/yielding.ts'
import type { Command } from '../../../state/commands.ts'
import { endpointOf, type EndpointRow, routingOf } from '../../../state/resources/endpoints.ts'
import type { TaskRow } from '../../../state/state.ts'
import { tableOf } from '../../index.ts'
import { EndpointService } from '../service.ts'
import { endpointController } from '../controller.ts'
import { LoadTable } from '../load-table.ts'
import { findFallbacks } from '../../../scheduler/fallbacks.ts'

const system: Actor = { kind: 'system' }

/**
 * The real rules, controller, planner and load table on a simulated clock. Simulated nodes start a task in one second
 * and make its server ready in another. A command that contains `broken` exits instead.
 */
export class Simulation {
  /** The requests in flight, by endpoint name. */
  readonly requests = new Map<string, number>()
  /** The context length that new replicas report, in tokens. */
  reportedContext: number | undefined
  /** While this is set, no server becomes ready. */
  isLoading = false
  prefetched: NonNullable<Surroundings['prefetched']> = () => []
  readonly world: World
  readonly service: EndpointService
  #loads!: LoadTable
  /** When each endpoint is reconciled next. As in the runner, that happens only if something asks for it. */
  readonly #due = new Map<string, number>()

  private constructor(world: World) {
    this.world = world
    this.service = new EndpointService(world.deps())
    world.log.clock = () => world.now
    this.changeLeader()
    world.cluster.onApplied((applied) => {
      for (const id of endpointController(this.#loads, this.service.follow).affected(applied, this.state))
        this.#due.set(id, 0)
    })
  }

  /** Each node has one GPU. */
  static async create(nodes = 1): Promise<Simulation> {
    const world = await World.create(nodes)
    for (let at = 1; at <= nodes; at++) world.report(`node-${at}`, { gpuIds: [`GPU-${at}`] })
    world.now += 3600_000
    return new Simulation(world)
  }

  get state() {
    return this.world.log.state
  }

  changeLeader(): void {
    this.#loads = new LoadTable(this.world.cluster, () => this.world.now)
    const controller = endpointController(this.#loads, this.service.follow)
    controller.subscribe?.((id) => this.#due.set(id, 0))
    for (const id of controller.all(this.state)) this.#due.set(id, 0)
  }

  serve(name: string, fields: object = {}, actor = admin) {
    const input = endpointKind.input.parse({ command: 'serve', environment: { image: 'v1' }, ...fields })
    return this.service.put(actor, name, input)
  }

  train(id: string, fields: object = {}): void {
    const parsed = parseSpec({ name: id, command: 'train', resources: 'gpu=1', ...fields })
    if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
    this.propose({ type: 'workload.create', kind: 'experiment', id, spec: parsed.spec, owner: 'admin' })
  }

  propose = (command: Command, actor = system) => void this.world.log.propose(command, actor)
  row = (name: string) => endpointOf(this.state, `admin/${name}`) as EndpointRow
  view = (name: string) => resourceView<'endpoint'>(tableOf('endpoint'), admin, this.state, this.row(name))
  stateOf = (workload: string) => this.state.workloads.get(workload)?.state
  /** The revisions of the replicas that get requests. */
  serving = (name: string) =>
    routingOf(this.state, this.row(name)).flatMap(({ backends }) => backends.map(({ revision }) => revision))

  /** Ends the running task of a workload. */
  exit(workload: string, state: 'Succeeded' | 'Failed' | 'Stopped' = 'Succeeded'): void {
    const task = this.state.tasks.find((one) => one.workload === workload) as TaskRow
    const reason = { code: 'exit', text: message('exit.code', { code: 1 }) }
    this.#report(task, { state, ...(state === 'Succeeded' ? {} : { reason }) })
  }

  /** Simulates some seconds, and calls `each` after every one. */
  run(seconds: number, each = () => {}): void {
    for (let second = 0; second < seconds; second++) {
      const now = (this.world.now += 1000)
      const loads = this.#loads
      for (const [name, average] of this.requests)
        loads.add('node-1', [{ endpoint: `admin/${name}`, average, hasArrivals: average > 0 }])
      for (const task of this.state.tasks.values()) if (holdsResources(task.state)) this.#advance(task)
      this.#reconcile(now)
      for (const command of plan(this.state, calm(now)).commands) this.propose(command)
      const command = finish(
        findYield(this.state, { ...calm(now), prefetched: this.prefetched }, (id, count) =>
          loads.of(id).neededAt(count),
        ),
      )
      if (command) this.propose(command)
      for (const fallback of finish(findFallbacks(this.state, calm(now)))) this.propose(fallback)
      each()
    }
  }

  /** Returns the seconds until a condition holds. */
  until(condition: () => boolean, each?: () => void): number {
    for (let seconds = 0; seconds < 5000; seconds++) {
      if (condition()) return seconds
      this.run(1, each)
    }
    throw new Error(`Never true: ${condition.toString()}`)
  }

  #reconcile(now: number): void {
    let rounds = 0
    for (const [id, at] of this.#due) {
      if (at > now) continue
      this.#due.delete(id)
      const { commands = [], runAt } = endpointController(this.#loads, this.service.follow).reconcile(
        this.state,
        id,
        now,
      )
      if (++rounds > 200) throw new Error(`The controller loops: ${JSON.stringify(commands)}`)
      if (runAt !== undefined) this.#due.set(id, runAt)
      for (const command of commands) this.propose(command)
    }
  }

  #advance(task: TaskRow): void {
    const { id, spec, stop_requested, replica } = this.state.workloads.get(task.workload) ?? {}
    if (!id) return
    if (stop_requested || (task.evict && !task.evict.suspend)) return this.exit(id, 'Stopped')
    const named = { task: task.id, attempt: task.attempt, memory: 2 ** 30 }
    if (task.suspension?.phase === 'suspending') return this.propose({ type: 'task.suspended', ...named })
    if (task.suspension?.phase === 'resuming') return this.propose({ type: 'task.restored', ...named })
    const started_at = new Date(this.world.now).toISOString()
    if (task.state === 'Starting') return this.#report(task, { state: 'Running', started_at })
    if (!replica || task.server || this.isLoading) return
    if (JSON.stringify(spec).includes('broken')) return this.exit(id, 'Failed')
    const ready = {
      type: 'task.server',
      task: task.id,
      attempt: task.attempt,
      port: 80,
      ready: true,
      ...(this.reportedContext && { context: this.reportedContext }),
    } as const
    this.propose(ready, { kind: 'node', node: task.node ?? '' })
  }

  #report(
    { id, attempt, node }: TaskRow,
    fields: Pick<Extract<Command, { type: 'task.report' }>, 'state' | 'reason' | 'started_at'>,
  ) {
    this.propose({ type: 'task.report', task: id, attempt, node: node ?? '', ...fields })
  }
}
