import { placement, submission } from '../../cluster/testing/replica.ts'
import type { Command, TaskReport } from '../../state/commands.ts'
import { admin, GiB, type World } from './world.ts'

const host = { cpu_percent: 1, memory_used: 1, memory_total: 2, disk_free: 1, disk_total: 2, load1: 0 }
const reading = { utilization_percent: 0, memory_used: 0, temperature_c: 40, power_w: 60 }

/** Runs jobs on chosen GPUs of a world, at the time `world.now`. Every node gets 8 GPUs, of which the last is shared. */
export class GpuLab {
  readonly #world: World

  constructor(world: World) {
    this.#world = world
    world.log.clock = () => world.now
    for (const node of world.log.state.nodes.keys()) {
      const card = { vendor: 'nvidia', model: 'NVIDIA A100', memory: 80 * GiB } as const
      const gpus = Array.from({ length: 8 }, (_, index) => ({
        ...card,
        uuid: `${node}/${index}`,
        index,
        shared: index === 7,
      }))
      world.report(node, {
        gpus,
        gpuIds: gpus.map(({ uuid }) => uuid),
        allocatable: { cpu: 64 },
      })
      // The scheduler does not use a GPU without a reading.
      const at = new Date(world.now).toISOString()
      const usage = { at, ...host, disk_low: false, gpus: gpus.map(({ uuid }) => ({ uuid, ...reading })) }
      world.log.liveness.set(node, { liveness: 'ready', silent_ms: 0, usage })
    }
  }

  do(command: Command): void {
    this.#world.log.propose(command, admin)
  }

  /** Starts the next attempt of a job, and submits the job if it is new. `share` is a part of one GPU. */
  start(
    id: string,
    node: string,
    gpus: number[],
    { share, ...spec }: Parameters<typeof submission>[1] & { share?: number } = {},
  ): void {
    const { log, now } = this.#world
    const command = submission(id, { gpu: gpus.length, ...spec })
    if (share) Object.assign(command.spec.roles.worker!, { gpu: { share: share * 80 * GiB } })
    if (!log.state.workloads.has(id)) this.do(command)
    this.do(placement(log.state, id, [[`${id}-worker-0`, node, gpus.map((index) => `${node}/${index}`)]]))
    this.#report(id, { state: 'Running', started_at: new Date(now).toISOString() })
  }

  end(id: string, more: Partial<TaskReport> = {}): void {
    this.#report(id, { finished_at: new Date(this.#world.now).toISOString(), ...more })
  }

  /** Reserves nodes for a period, which is given in hours from now. */
  reserve(name: string, nodes: string[], from: number, to: number): void {
    const at = (hours: number) => new Date(this.#world.now + hours * 3600_000).toISOString()
    const period = { starts_at: at(from), ends_at: at(to), over_running: true }
    this.do({
      type: 'reservation.create',
      id: name,
      name,
      nodes,
      holders: ['user:admin'],
      gpus: null,
      ...period,
    })
  }

  #report(id: string, more: Partial<TaskReport>): void {
    const { id: task, attempt, node } = this.#world.log.state.tasks.get(`${id}-worker-0`)!
    this.do({ type: 'task.report', task, attempt, node: node!, state: 'Succeeded', ...more })
  }
}
