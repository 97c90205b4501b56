import { hash } from 'node:crypto'
import { type Actor, failedWith, ProblemError } from '../../../contract/index.ts'
import { toolsPath } from '../../../contract/kernels/kernel.ts'
import { presets } from '../../../contract/kernels/presets.ts'
import type { Session } from '../../../contract/notebooks/session.ts'
import { TensorBoardInput } from '../../../contract/tracking/tensorboard.ts'
import { userOf } from '../../api/access/actors.ts'
import { environmentSettingsOf } from '../../state/images/kernels.ts'
import { type State, theCluster, type WorkloadRow } from '../../state/state.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import { defaultQueue, queueOf } from '../../state/workloads/queries.ts'
import { authorize, findExperiment } from '../../api/access/authorize.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { newId } from '../../api/workloads/submit.ts'
import { sessionView } from './sessions.ts'
import { idleTimeout, serverSpec } from './session-spec.ts'
import { type SessionRow, sessionsOf } from './state.ts'

const mostPerUser = 3

/** Starts TensorBoard as a private session. The session routes open it, and the experiment routes stop it. */
export class TensorBoardService {
  readonly #deps: ServiceDeps
  readonly #starts = new UserSlots(1, 'TensorBoards being started on one agent', 100)

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  /**
   * Returns the actor's session for these experiments, and starts it if there is none. At the limit, it replaces their
   * oldest one. Throws ProblemError `not_found`, or what a submission throws.
   */
  async create(actor: Actor, input: TensorBoardInput): Promise<Session> {
    authorize(actor, 'experiment:create')
    const { cluster } = this.#deps
    return this.#starts.run(actor, async () => {
      const row = await this.#ensure(actor, input)
      const others = this.#activeOf(row.owner).filter(({ id }) => id !== row.id)
      for (const { id } of others.slice(0, 1 - mostPerUser))
        await cluster.propose({ type: 'workload.stop', id }, actor)
      return sessionView(cluster.state(), row)
    })
  }

  /** Serves `tensorboard: enabled`. It never replaces a session, which its owner may be looking at. */
  async startWith({ id, owner, spec }: WorkloadRow): Promise<void> {
    const state = this.#deps.cluster.state()
    const actor = userActorOf(state, owner) ?? { kind: 'anonymous' }
    authorize(actor, 'experiment:create')
    const queue = queueOf(state, defaultQueue).open ? undefined : spec.queue
    await this.#starts.run(actor, async () => {
      if (this.#activeOf(owner).length >= mostPerUser)
        throw new ProblemError(
          'limit_exceeded',
          `You already have ${mostPerUser} TensorBoards. To replace the oldest, run \`submarine experiment tensorboard ${id}\`.`,
        )
      await this.#ensure(actor, TensorBoardInput.parse({ experiments: [id], queue }))
    })
  }

  #activeOf(owner: string): SessionRow[] {
    const all = sessionsOf(this.#deps.cluster.state(), 'active')
    return all.filter((row) => row.owner === owner && row.session.tensorboard && !row.stop_requested)
  }

  async #ensure(actor: Actor, input: TensorBoardInput): Promise<SessionRow> {
    const { cluster, now = Date.now } = this.#deps
    await cluster.barrier()
    const ids = new Set<string>()
    for (const ref of input.experiments)
      ids.add(
        (await findExperiment(cluster, actor, 'artifact:read', ref, 'strong').catch(withSharingHint)).row.id,
      )
    const tensorboard = [...ids].sort()
    const name = `tensorboard-${hash('sha256', tensorboard.join()).slice(0, 8)}`
    const named = { id: newId(now(), 'ses'), owner: userOf(actor), shared: false }
    const existing = this.#activeOf(named.owner).find((row) => row.name === name)
    if (existing) return existing
    const spec = await serverSpec(
      this.#deps,
      actor,
      { ...named, role: 'tensorboard' },
      {
        name,
        ...softwareOf(cluster.state(), named.owner),
        command: [
          'python3',
          '-Es',
          `${toolsPath}/submarine_tensorboard.py`,
          '{host}',
          '{port}',
          String(idleTimeout(cluster.state(), input.idle_seconds)),
        ],
        resources: { cpu: 0.5, memory: '1Gi', ...input.resources },
        cluster: 'local',
        queue: input.queue,
      },
    )
    await cluster.propose({ type: 'session.create', ...named, spec, tensorboard }, actor)
    return cluster.state().workloads.get(named.id) as SessionRow
  }
}

function withSharingHint(error: unknown): never {
  if (!failedWith(error, 'not_found')) throw error
  throw new ProblemError('not_found', error.message, {
    hint: 'TensorBoard reads the outputs of experiments, which a shared project does not include. If the experiment still exists, ask its owner to share it.',
  })
}

/** Never uses an experiment's image, whose author could then read the other experiments. */
function softwareOf(state: State, owner: string) {
  const environment = environmentSettingsOf(state).tensorboard
  if (environment) return { environment }
  const { kernel, 'docker-image': image } = presets.tensorboard
  const hasDefault =
    state.users.get(owner)?.default_environment ??
    state.cluster.get(theCluster)?.default_environment ??
    state.nodes.some(({ inventory }) => !!inventory?.default_image)
  return hasDefault ? { kernel } : { kernel, environment: { image } }
}
