import { isFinal } from '../../contract/index.ts'
import type { TaskRow } from '../state/state.ts'
import { gangsOf, type Workload } from '../state/workloads/queries.ts'
import type { Shape, Shapes } from './shape.ts'

/** Tasks that start together or not at all, in rank order. */
export interface Gang {
  readonly workload: Workload
  readonly tasks: readonly TaskRow[]
  /** The tasks grouped by shape, the most demanding first. Each part is in rank order. */
  readonly parts: readonly Part[]
  /** Equal for gangs that fit the same places. */
  readonly family: string
  /** Whole GPUs, or shares of them, of all tasks. */
  readonly gpus: number
  /** The end of the retry delay in ms, or 0 if there is none. */
  readonly notBefore: number
}

export interface Part {
  readonly shape: Shape
  readonly tasks: readonly TaskRow[]
}

const waiting = ({ state }: TaskRow) => state === 'Accepted' || state === 'Queued'

/** Whether a gang is a suspended task that waits for its own GPU. */
export const resumes = ({ tasks }: Gang): boolean => !!tasks[0]?.suspension

/** Returns the gangs of a workload whose unfinished tasks are all pending. Suspended tasks of an array come first. */
export function waitingGangs(workload: Workload, tasks: readonly TaskRow[], shapes: Shapes): Gang[] {
  const gangs: Gang[] = []
  for (const all of gangsOf(workload, tasks)) {
    const open = all.filter((task) => !isFinal(task.state))
    if (open.length && open.every(waiting)) gangs.push(gangOf(workload, open, shapes))
  }
  return gangs.some(resumes) ? gangs.sort((a, b) => Number(resumes(b)) - Number(resumes(a))) : gangs
}

export function gangOf(workload: Workload, tasks: readonly TaskRow[], shapes: Shapes): Gang {
  const byShape = new Map<Shape, TaskRow[]>()
  for (const task of tasks) {
    const shape = shapes.of(workload, task)
    const same = byShape.get(shape)
    if (same) same.push(task)
    else byShape.set(shape, [task])
  }
  const parts = [...byShape].map(([shape, of]) => ({ shape, tasks: of }))
  if (parts.length > 1) parts.sort((a, b) => demand(b.shape, a.shape))
  const counts = parts.map(({ shape, tasks: of }) => `${shape.id}x${of.length}`).join('+')
  const gpus = parts.reduce((sum, { shape, tasks: of }) => sum + of.length * gpusOf(shape), 0)
  const family = `${counts}${workload.placement === 'spread' ? ' spread' : ''}${workload.even ? ' even' : ''}${needsOneNode({ workload, tasks }) ? ' together' : ''}`
  const notBefore = Math.max(...tasks.map((task) => (task.not_before ? Date.parse(task.not_before) : 0)))
  return { workload, tasks, parts, family, gpus, notBefore }
}

export const gpusOf = (shape: Shape): number => shape.gpu || (shape.need?.share ? 1 : 0)

export const hasGpus = ({ roles }: Workload): boolean =>
  Object.values(roles).some(({ resources, gpu }) => resources.gpu > 0 || gpu?.share)

/** Returns whether several tasks must run on one node, because they share a volume. */
export const needsOneNode = ({ workload, tasks }: Pick<Gang, 'workload' | 'tasks'>): boolean =>
  workload.volumes !== undefined && tasks.length > 1

/** Returns whether a gang fits as soon as the total capacity suffices: its tasks are equal and can go anywhere. */
export const liesAnywhere = (gang: Gang): boolean =>
  gang.parts.length === 1 && !gang.workload.even && !needsOneNode(gang)

/** Returns the fewest GPUs that a node needs for any task of the gang. */
export const leastGpus = ({ parts }: Gang): number =>
  Math.min(...parts.map(({ shape }) => (shape.need?.share ? 0 : shape.gpu)))

const demand = (a: Shape, b: Shape) =>
  gpusOf(a) - gpusOf(b) || a.memory - b.memory || a.cpu - b.cpu || b.id - a.id

/** Returns the latest end, in ms, of a workload that starts at `now`. It is Infinity without a time limit. */
export function endOf({ limit_seconds, drain_seconds, grace_seconds }: Workload, now: number): number {
  return limit_seconds === null ? Infinity : now + (limit_seconds + drain_seconds + grace_seconds) * 1000
}
