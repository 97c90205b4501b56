// The one path that every deletion takes. A plan is not stored: the client sends back its digest, and the agent plans
// again and compares. See docs/design/files.md#deletion-and-quotas.
import type {
  DeletionTarget,
  Dependant,
  PlannedObject,
  Restored,
  RestoreRequest,
  TrashEntry,
} from '../../../contract/data/deletion.ts'
import { type Actor, ProblemError } from '../../../contract/index.ts'
import { listed } from '../../../contract/messages/format.ts'
import type { StoredItem } from '../../state/storage/replicated-content.ts'
import type { TrashRow } from '../../state/state.ts'
import { authorize } from '../access/authorize.ts'

export interface DeletionOptions {
  readonly force?: boolean
  readonly permanent?: boolean
  /** The `resource_version` from an If-Match header. */
  readonly ifVersion?: number | undefined
}

/** The stored data that an object gives up once it has also left the trash. */
export interface ReleasedData {
  readonly items: readonly StoredItem[]
  /** Trees that are replaced by a tree with only the blobs in `keptBlobs`. */
  readonly partial?: readonly { readonly item: StoredItem; readonly keptBlobs: ReadonlySet<string> }[]
  /** Data outside the blob store, such as unsaved files or metrics: its bytes on all disks, and in the owner's quota. */
  readonly unsaved?: readonly { readonly owner: string; readonly bytes: number; readonly quota: number }[]
  /** For each reference to an upload that ends: the upload, and the owner of the object that referred to it. */
  readonly uploads?: readonly { readonly sha256: string; readonly owner: string }[]
}

/** The deletion of one target, authorized and ready to be applied. */
export interface PlannedDeletion {
  /** The target comes first. */
  readonly objects: readonly PlannedObject[]
  readonly dependants: readonly Dependant[]
  /** Changes when the target is replaced or gets other content, but not with repairs or status updates. */
  readonly fingerprint: string
  /** Is called only for a plan that is shown, because it can be slow. */
  released(): ReleasedData | Promise<ReleasedData>
  /** How long the target can be restored, in seconds, if that is not the cluster's setting. */
  readonly restorableFor?: number
  /** Whether the plan can be applied at the same time as others, so that they share entries of the log. */
  readonly isIndependent?: boolean
  /** The IDs of the tasks whose outputs it replaces. A request can replace those of a task only once. */
  readonly tasks?: readonly string[]
  /** Deletes the objects, and returns the IDs of the new trash entries. The rules check the dependants again. */
  apply(): Promise<readonly string[]>
}

/** Resolves and authorizes a target, and changes nothing. Throws ProblemError, such as `not_found` or `forbidden`. */
export type DeletionPlanner = (
  actor: Actor,
  target: DeletionTarget,
  options: DeletionOptions,
) => Promise<PlannedDeletion>

/** Restores and purges the trash entries of one kind. The caller has checked the actor's access. */
export interface TrashHandler<Entry extends TrashEntry = TrashRow> {
  restore(actor: Actor, entry: Entry, request: RestoreRequest): Promise<Restored>
  /** Returns the entries of other kinds that cannot be restored without these. */
  purgedWith?(entries: readonly Entry[]): Promise<readonly TrashEntry[]>
  /** Throws ProblemError `forbidden` if the actor may restore an entry, but not purge it. */
  checkPurge?(actor: Actor, entry: Entry): void
  released(entries: readonly Entry[], actor: Actor): ReleasedData | Promise<ReleasedData>
  /** Skips entries that have left the trash meanwhile. The actor is `system` for entries that have expired. */
  purge(actor: Actor, entries: readonly Entry[]): Promise<void>
}

export const plannedPurge = ({ kind, id, name, detail, owner, bytes }: TrashEntry): PlannedObject => ({
  kind,
  id,
  name: kind === 'outputs' && detail ? `${name}: ${detail}` : name,
  owner,
  count: 1,
  bytes,
  action: 'delete',
})

/** Applies a plan without showing it. Throws ProblemError `conflict` if a dependant blocks it. */
export function applyPlan(plan: PlannedDeletion, options: DeletionOptions = {}): Promise<readonly string[]> {
  checkDependants(plan.dependants, options)
  return plan.apply()
}

/** Throws ProblemError `conflict` if a dependant blocks a deletion. */
export function checkDependants(dependants: readonly Dependant[], { force }: DeletionOptions): void {
  const blocking = dependants.filter(({ blocks, can_force }) => blocks && !(force && can_force))
  const target = blocking[0]?.target
  if (target === undefined) return
  const reasons = blocking.filter((one) => one.target === target).map(reasonOf)
  throw new ProblemError('conflict', `Cannot delete ${target}: ${listed([...new Set(reasons)], 5)}.`, {
    hint: blocking.every(({ can_force }) => can_force)
      ? 'To delete it anyway, use `--force`. Work that needs it then fails.'
      : (blocking[0]?.hint ?? 'Only its owner or an admin can override this.'),
  })
}

/** Like `checkDependants`, for pins only. The rules cannot check those of runs, which are in the run database. */
export function checkPins(dependants: readonly Dependant[], options: DeletionOptions): void {
  checkDependants(
    dependants.filter(({ reason }) => reason === 'pinned'),
    options,
  )
}

function reasonOf({ reason, kind, name, owner }: Dependant): string {
  const what = name === null ? `a private ${kind} of ${owner ?? 'another user'}` : `${kind} ${name}`
  if (reason === 'pinned') return `${what} is pinned`
  return reason === 'active' ? `${what} is still active` : `it is in use by ${what}`
}

/** Throws ProblemError `forbidden` for tasks, and for users who must first change their password. */
export function checkIsUser(actor: Actor): void {
  if (actor.kind !== 'user' || actor.must_change) authorize(actor, 'experiment:delete')
}
