import { hash } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import {
  type DeletionKind,
  type DeletionPlan,
  type DeletionRequest,
  maxListed,
  type PlannedObject,
} from '../../../contract/data/deletion.ts'
import { type Actor, invalidField, limits, permits, ProblemError } from '../../../contract/index.ts'
import { trashSeconds } from '../../state/deletion/trash.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { AuditService } from '../cluster/audit.ts'
import { UserSlots } from '../access/user-slots.ts'
import type { ServiceDeps } from '../context.ts'
import { freedSpace, updateUsage } from './freed-space.ts'
import {
  checkDependants,
  checkIsUser,
  type DeletionPlanner,
  type PlannedDeletion,
  type ReleasedData,
} from './plan.ts'
import { lineageDependants } from './lineage.ts'

export type DeletionPlanners = Readonly<Record<DeletionKind, DeletionPlanner>>

/** Plans the deletion of objects of any kind, and applies exactly that plan. */
export class DeletionService {
  readonly #deps: ServiceDeps
  readonly #planners: DeletionPlanners
  readonly #audit: AuditService
  /** Measuring the freed space visits all stored items, and a dry run can be repeated at no cost. */
  readonly #dryRuns = new UserSlots(1, 'deletion plans in progress on one agent', limits.requestsPerUser)

  constructor(deps: ServiceDeps, planners: DeletionPlanners, audit: AuditService) {
    this.#audit = audit
    this.#deps = deps
    this.#planners = planners
  }

  /**
   * Every target is checked before the first is deleted. Throws ProblemError `precondition_failed` if the plan differs
   * from `digest`, and `conflict` if a dependant blocks it. A dry run lists the dependants instead.
   */
  async create(actor: Actor, request: DeletionRequest): Promise<DeletionPlan> {
    const plans = await this.#plan(actor, request)
    const digest = digestOf(plans)
    if (request.digest !== undefined && request.digest !== digest)
      throw new ProblemError(
        'precondition_failed',
        'Nothing was deleted, because the plan has changed since it was shown.',
        {
          hint: 'Try again to see the new plan.',
        },
      )
    const dependants = plans.flatMap((plan) => plan.dependants)
    if (!request.dry_run) {
      checkDependants(dependants, request)
      await this.#auditOverrides(actor, request, plans)
    }
    const released: ReleasedData[] = []
    for (const plan of plans) released.push(await plan.released())
    const measure = () => this.#freed(actor, released)
    return {
      digest,
      objects: shortened(plans.flatMap((plan) => plan.objects)),
      dependants: dependants.toSorted((a, b) => Number(b.blocks) - Number(a.blocks)).slice(0, maxListed),
      freed: await (request.dry_run ? this.#dryRuns.run(actor, measure) : measure()),
      restorable_until: this.#restorableUntil(plans),
      trash: request.dry_run ? [] : await applyAll(plans).finally(() => updateUsage(this.#deps, released)),
    }
  }

  async #plan(actor: Actor, { targets, force, permanent }: DeletionRequest): Promise<PlannedDeletion[]> {
    checkIsUser(actor)
    await this.#deps.cluster.barrier()
    const plans = new Map<string, PlannedDeletion>()
    const tasks = new Set<string>()
    for (const [at, target] of targets.entries()) {
      // Ignoring these would delete the whole object instead of some of its files.
      if (target.kind !== 'outputs' && (target.paths ?? target.task ?? target.keep_best) !== undefined)
        throw invalidField(`/targets/${at}/kind`, 'expected outputs, because paths, task or keep_best is set')
      const own = await this.#planners[target.kind](actor, target, { force, permanent })
      const plan = {
        ...own,
        dependants: [...own.dependants, ...(await lineageDependants(this.#deps, actor, own.objects))],
      }
      // A name and an ID can mean the same object.
      const digest = digestOf([plan])
      if (!plans.has(digest) && plan.tasks?.some((task) => tasks.has(task)))
        throw invalidField(
          `/targets/${at}`,
          'an earlier target has outputs of the same task; list all paths in one target',
        )
      for (const task of plan.tasks ?? []) tasks.add(task)
      plans.set(digest, plan)
      await setImmediate()
    }
    return [...plans.values()]
  }

  /** The records of the single deletions have the same request ID. */
  async #auditOverrides(actor: Actor, request: DeletionRequest, plans: readonly PlannedDeletion[]) {
    const options = (['force', 'permanent'] as const).filter((option) => request[option])
    const [first] = plans.flatMap(({ objects }) => objects.slice(0, 1))
    if (!first || !options.length) return
    const { kind, id } = first
    const name = (first.name ?? kind).slice(0, 200)
    const text = message('audit.deletion_override', { name, more: plans.length - 1, options })
    await this.#audit.note(actor, { action: 'deletion.override', object: { kind, id }, text })
  }

  async #freed(actor: Actor, released: readonly ReleasedData[]): Promise<DeletionPlan['freed']> {
    const { quota, disk, isExact } = await freedSpace(this.#deps, released, permits(actor, 'cluster:admin'))
    return {
      quota: [...quota].filter(([, bytes]) => bytes > 0).map(([user, bytes]) => ({ user, bytes })),
      // Disk space would tell a member whether another user has the same files.
      disk: permits(actor, 'cluster:admin') ? disk : null,
      ...(!isExact && { estimated: true }),
    }
  }

  #restorableUntil(plans: readonly PlannedDeletion[]): string | null {
    const { cluster, now = Date.now } = this.#deps
    const seconds = plans
      .filter(({ objects }) => objects.some(({ action }) => action === 'trash'))
      .map(({ restorableFor }) => restorableFor ?? trashSeconds(cluster.state()))
    return seconds.length ? new Date(now() + Math.min(...seconds) * 1000).toISOString() : null
  }
}

/** Sizes are left out, because active work changes them all the time. */
function digestOf(plans: readonly PlannedDeletion[]): string {
  const parts = plans.map(({ fingerprint, objects, dependants }) => [
    fingerprint,
    objects.map((object) => JSON.stringify({ ...object, bytes: 0 })).sort(),
    dependants.map((dependant) => JSON.stringify(dependant)).sort(),
  ])
  return hash('sha256', JSON.stringify(parts))
}

function shortened(objects: readonly PlannedObject[]): PlannedObject[] {
  const groups = new Map<string, PlannedObject>()
  for (const object of objects.slice(maxListed)) {
    const key = [object.kind, object.owner, object.action].join()
    const { count = 0, bytes = 0 } = groups.get(key) ?? {}
    groups.set(key, {
      ...object,
      id: null,
      name: null,
      count: count + object.count,
      bytes: bytes + object.bytes,
    })
  }
  return [...objects.slice(0, maxListed), ...groups.values()]
}

async function applyAll(plans: readonly PlannedDeletion[]): Promise<string[]> {
  const entries: string[] = []
  const size = plans.every(({ isIndependent }) => isIndependent) ? 50 : 1
  for (let at = 0; at < plans.length; at += size) {
    const results = await Promise.allSettled(plans.slice(at, at + size).map(async (plan) => plan.apply()))
    const applied = results.filter((result) => result.status === 'fulfilled')
    entries.push(...applied.flatMap(({ value }) => value))
    if (applied.length === results.length) continue
    const error = results.find((result) => result.status === 'rejected')?.reason as Error
    const done = at + applied.length
    if (!done || !(error instanceof ProblemError)) throw error
    throw new ProblemError(
      'conflict',
      `Only ${size === 1 ? 'the first ' : ''}${done} of ${plans.length} targets were deleted. ${error.message}`,
      {
        hint: 'Try again with the rest. `submarine trash list` shows what can be restored.',
      },
    )
  }
  return entries
}
