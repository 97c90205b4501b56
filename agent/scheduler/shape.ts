import {
  type Affinity,
  type Architecture,
  type Constraint,
  type GpuNeed,
  normalImage,
  type Resources,
} from '../../contract/index.ts'
import type { TaskRow } from '../state/state.ts'
import type { Workload } from '../state/workloads/queries.ts'
import { addsToBacklog } from '../state/tasks/saving.ts'

/** The requirements of one task. Tasks of the same shape fit the same nodes, so results are cached per shape. */
export interface Shape {
  readonly id: number
  /** Thousandths of a core. */
  readonly cpu: number
  readonly memory: number
  readonly disk: number
  readonly gpu: number
  readonly resources: Resources
  readonly need: GpuNeed | undefined
  readonly image: string | undefined
  /** The image's digest if it is pinned, or else its normalized name as nodes report it. */
  readonly imageName: string | undefined
  /** The CPU architectures that the image supports, if known. */
  readonly image_arch: readonly Architecture[] | undefined
  /** Interactive tasks run only in containers. */
  readonly interactive?: boolean | undefined
  readonly constraints: readonly Constraint[]
  readonly affinities: readonly Affinity[]
  /** The IDs of the nodes on which its owner has too many attempts that are saving. */
  readonly backlogged?: readonly string[] | undefined
}

/** Interns shapes, so that equal requirements have the same object. */
export class Shapes {
  readonly #byKey = new Map<string, Shape>()
  /** Caches the last result, because the tasks of one role are looked up consecutively. */
  #last: { readonly workload: Workload; readonly role: string; readonly shape: Shape } | undefined
  #backlog: ReadonlyMap<string, readonly string[]> = new Map()

  get size(): number {
    return this.#byKey.size
  }

  /** Takes the result of `backloggedNodes`. Returns the users whose tasks have other shapes from now on. */
  setBacklog(backlog: ReadonlyMap<string, readonly string[]>): string[] {
    const before = this.#backlog
    this.#backlog = backlog
    this.#last = undefined
    return [...before.keys(), ...backlog.keys()].filter(
      (user) => before.get(user)?.join() !== backlog.get(user)?.join(),
    )
  }

  of(workload: Workload, task: Pick<TaskRow, 'role' | 'resources' | 'gpu' | 'suspension'>): Shape {
    if (task.suspension) {
      const own: Constraint = { attribute: 'gpu.uuid', operator: '=', values: [task.suspension.gpu] }
      return this.#intern({ ...workload, constraints: [...workload.constraints, own] }, task)
    }
    if (this.#last?.workload !== workload || this.#last.role !== task.role)
      this.#last = { workload, role: task.role, shape: this.#intern(workload, task) }
    return this.#last.shape
  }

  #intern(
    workload: Workload,
    { role, resources, gpu: need }: Pick<TaskRow, 'role' | 'resources' | 'gpu'>,
  ): Shape {
    const { constraints, affinities, interactive } = workload
    const { image, image_digest, image_arch } = workload.roles[role] ?? {}
    const imageName = image_digest ?? (image && normalImage(image))
    const { cpu, memory, disk, gpu } = resources
    const backlogged = addsToBacklog(workload.kind) ? this.#backlog.get(workload.owner) : undefined
    const asks = [need, interactive, image_arch, constraints, affinities, backlogged]
    const rare = asks.some((one) => one && (!Array.isArray(one) || one.length)) ? JSON.stringify(asks) : ''
    const key = `${cpu} ${memory} ${disk} ${gpu} ${imageName ?? ''} ${rare}`
    const known = this.#byKey.get(key)
    if (known) return known
    const shape: Shape = {
      id: this.#byKey.size,
      cpu: Math.round(cpu * 1000),
      memory,
      disk,
      gpu,
      resources,
      need,
      image,
      imageName,
      image_arch,
      interactive,
      constraints,
      affinities,
      backlogged,
    }
    this.#byKey.set(key, shape)
    return shape
  }
}
