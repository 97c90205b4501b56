import type { HandoverObject, HandoverRequest } from '../../../contract/data/handover.ts'
import { isFinal, ProblemError } from '../../../contract/index.ts'
import { resourceName } from '../../../contract/kinds/define.ts'
import { defaultProject } from '../../../contract/kinds/project-jobs.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message, reasonView } from '../../../contract/messages/cluster.ts'
import { listed } from '../../../contract/messages/format.ts'
import { mayKnowResource } from '../../api/access/authorize.ts'
import { subjectOfName } from '../../api/access/image-prefixes.ts'
import { readsOwnRuns } from '../tracking/caller.ts'
import { endpointsServing } from '../../state/resources/endpoints.ts'
import { blobsOf } from '../../state/images/queries.ts'
import { type ModelRow, treesOfModel } from '../../state/resources/models.ts'
import { audienceOf, isNamedBy } from '../../state/resources/ownership.ts'
import { projectByNumber, type ProjectRow, titleOf } from '../../state/tracking/projects.ts'
import {
  refsOfSpec,
  resourceKey,
  resourceOf,
  resourceRefs,
  workloadRefs,
} from '../../state/core/references.ts'
import { contentOfResource, uploadsAmong } from '../../state/storage/resource-content.ts'
import { usersOfUploads } from '../../state/deletion/upload-release.ts'
import type { Archived, Ownership, ResourceRow, State, TrashRow, WorkloadRow } from '../../state/state.ts'
import { payersOf, storedBytesOf } from '../../state/storage/storage-totals.ts'
import { Transaction } from '../../state/core/transaction.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import type { RunGroup } from '../../tracking/sqlite/handover.ts'
import type { Move, ResourceMove } from './commands.ts'
import { formerTeam, moveResource, withNewOwner } from './rules.ts'
import { pinnedEndpoints } from './rules/endpoints.ts'
import { kindHandovers } from './rules/kinds.ts'
import { trashedOutputsOf, trashedVersionsOf } from './rules/trash.ts'
import { isMovable } from './rules/workloads.ts'
import { receiverOf, type Scope } from './scope.ts'
import type { ProjectJobs } from './project-jobs.ts'

type Described = Pick<HandoverObject, 'kind' | 'name' | 'bytes'> & { count?: number; team?: string | null }

const ownershipOf = ({ owner, spec }: WorkloadRow): Ownership => ({ owner, team: spec.team ?? null })
const uploadsOf = ({ spec, flow }: WorkloadRow): string[] =>
  [spec.code?.upload, spec.notebook_content, ...(flow?.uploads ?? [])].filter((one) => one !== undefined)

/** Collects the moves of a handover, and the list of objects that the admin sees. It changes nothing. */
export class Handover {
  readonly objects = new Map<string, HandoverObject>()
  readonly resources: ResourceMove[] = []
  readonly workloads: { move: Move; record: Archived }[] = []
  readonly images: Move[] = []
  readonly runs: (RunGroup & { to: string })[] = []
  /** The IDs of the trash entries that move. */
  readonly trash = new Set<string>()
  /** The bytes that enter the receiving team. */
  teamBytes = 0
  readonly #state: State
  readonly #request: HandoverRequest
  readonly #includes: Scope
  readonly #receiverOf: (object: Ownership) => Ownership
  readonly #uploads = new Map<string, Move>()
  readonly #remainingCode: [sha256: string, owner: string][] = []

  constructor(state: State, request: HandoverRequest, scope: Scope) {
    this.#state = state
    this.#request = request
    this.#includes = scope
    this.#receiverOf = receiverOf(state, request)
  }

  /** Throws ProblemError `already_exists` for names that a receiver uses, or `limit_exceeded`. */
  addResources(actor: string, runs: readonly RunGroup[]): void {
    const state = this.#state
    const tx = new Transaction(state, 0, '', actor)
    const clashes: string[] = []
    // Whether an endpoint can move depends on where its models are by then.
    const rows = tx
      .rows('resources')
      .sort((a, b) => Number(a.kind === 'endpoint') - Number(b.kind === 'endpoint'))
    const moved: [ResourceRow, ResourceMove][] = []
    for (const row of rows.filter((one) => this.#includes(one, resourceKey(one)))) {
      const basic = this.#moveOf(resourceKey(row), row)
      if (!basic) continue
      const move = { ...basic, is_in_use: false, is_name_taken: isNameTaken(tx.state, row, basic.owner) }
      const reason = kindHandovers[row.kind].whyStays?.(row, move, tx.state, state)
      const isClash = move.is_name_taken && move.owner !== row.owner && !isDefaultProject(row)
      if (reason ? reason.key === 'handover.same_name' : isClash) clashes.push(`${row.kind} ${row.id}`)
      if (reason) this.#list(described(state, row), undefined, [reason])
      else {
        moveResource(tx, move, state)
        moved.push([row, move])
      }
    }
    if (clashes.length && !this.#request.force) throw namesTaken(clashes)
    for (const [row, move] of moved)
      this.#addResource(
        row,
        { ...move, is_in_use: move.owner !== row.owner && isInUse(tx.state, row, runs) },
        tx.state,
      )
  }

  #addResource(row: ResourceRow, move: ResourceMove, after: State): void {
    const pinned = pinnedEndpoints(after, move).map(({ id }) => id)
    const team = formerTeam(this.#state, row, move)
    const next = withNewOwner(this.#state, row, move)
    const names = audienceOf(row).filter((one) => one !== `team:${row.team}` && one !== `user:${move.owner}`)
    this.resources.push(move)
    this.#list(described(this.#state, row), move, [
      ...(kindHandovers[row.kind].notes?.(row, move, this.#state) ?? []),
      ...(team ? [message('handover.team_share', { team })] : []),
      ...(move.is_in_use ? [message('handover.in_use')] : []),
      ...(pinned.length ? [message('handover.pinned', { names: pinned })] : []),
      ...(move.is_name_taken ? [message('handover.same_name')] : []),
      ...(names.length ? [message('handover.shared', { names })] : []),
      ...(row.kind === 'project' && !isNamedBy(next, move.owner) ? [message('handover.full_id')] : []),
    ])
    this.#addUploads(uploadsAmong(contentOfResource(this.#state, row).refs), move)
    if (row.kind !== 'model') return
    const trashed = trashedVersionsOf(this.#state, row)
    const trees = [...treesOfModel(row as ModelRow), ...trashed.flatMap((entry) => entry.trees)]
    this.#addTrash(trashed, move)
    this.#addUploads(
      trees.map(({ sha256 }) => sha256),
      move,
    )
  }

  #addTrash(entries: readonly TrashRow[], move: Move): void {
    for (const { id, bytes, team } of entries) {
      this.trash.add(id)
      this.#list({ kind: 'trash', name: null, bytes, team }, move)
    }
  }

  /** Steps and trials follow their top-level experiment. They move before it, so that a repetition finds the rest. */
  async addWorkloads(all: () => AsyncIterable<Archived>, ofProject?: ProjectJobs): Promise<void> {
    const parents = new Map<string, string>()
    const roots = new Map<string, WorkloadRow>()
    const concerned: string[] = []
    for await (const { workload: row } of all()) {
      const isIncluded = ofProject ? row.owner === ofProject.owner : this.#includes(ownershipOf(row), row.id)
      if (row.parent) parents.set(row.id, row.parent)
      else if (row.kind === 'experiment' && !row.trashed && isIncluded) roots.set(row.id, row)
      if (isIncluded && ofProject?.concerns(row)) concerned.push(row.id)
    }
    const rootOf = (id = ''): WorkloadRow | undefined =>
      parents.has(id) ? rootOf(parents.get(id)) : roots.get(id)
    const wanted = new Set(concerned.map(rootOf))
    for (const [id, row] of roots) if (ofProject && !wanted.has(row)) roots.delete(id)
    for await (const record of all()) {
      const { workload: row, tasks } = record
      const root = rootOf(row.id)
      const move = root && this.#moveOf(row.id, ownershipOf(row))
      const bytes = tasks.reduce((sum, task) => sum + storedBytesOf(task), 0)
      const object = { kind: 'experiment', bytes, team: row.spec.team ?? null, count: Number(!row.parent) }
      const stays = root && (ofProject ? ofProject.whyStays(root) : !isMovable(this.#state, root) && 'active')
      if (move && !stays) {
        this.workloads.push({ move, record })
        this.#list({ ...object, name: roots.size > 20 ? null : `${root.name} (${root.id})` }, move)
        this.#addUploads(uploadsOf(row), move)
        this.#addTrash(trashedOutputsOf(this.#state, row.id), move)
        continue
      }
      if (move && stays) {
        const name = ofProject?.isOffer ? null : `${root.name} (${root.id})`
        this.#list({ ...object, name }, undefined, [message(`handover.${stays}`)])
      }
      for (const sha256 of uploadsOf(row)) this.#remainingCode.push([sha256, row.owner])
    }
    this.workloads.sort((a, b) => Number(roots.has(a.move.id)) - Number(roots.has(b.move.id)))
  }

  /** Lists the inputs that a receiver needs to run the jobs again, but cannot read. */
  addUnreadableInputs(): void {
    for (const [user, some] of Map.groupBy(this.workloads, ({ move }) => move.owner)) {
      const receiver = userActorOf(this.#state, user)
      const refs = new Set(
        some.flatMap(({ record: { workload } }) => refsOfSpec(workload.spec, workload.owner)),
      )
      for (const row of [...refs].flatMap((ref) => this.#state.resources.get(ref) ?? []))
        if (
          ['dataset', 'model', 'environment'].includes(row.kind) &&
          receiver &&
          !mayKnowResource(receiver, row)
        )
          this.#list({ kind: row.kind, name: row.id, bytes: 0 }, undefined, [
            message('handover.unreadable', { user }),
          ])
    }
  }

  /** A project or single experiment takes its owner's runs along. A user also hands over their runs in the projects of others. */
  addRuns(groups: readonly RunGroup[]): void {
    const experiment = this.#request.kind === 'experiment' ? this.workloads[0]?.move : undefined
    for (const group of groups) {
      const project = projectByNumber(this.#state, group.project)
      if (!project) continue
      const { owner, count, bytes, stays } = group
      const moved = this.resources.find(({ id }) => id === resourceKey(project))
      const { team } = moved ?? project
      if (team && team !== project.team) this.teamBytes += bytes
      if ((experiment ?? moved)?.from !== owner && !this.#includes({ owner, team: null })) continue
      const to = this.#receiverOf({ owner, team }).owner
      if (to === owner) continue
      const object = { kind: 'run', name: project.id, count, bytes, team }
      if (stays) this.#list(object, undefined, [message(`handover.${stays}`)])
      else if (experiment && !couldReadOwnRuns(this.#state, to, project))
        this.#list(object, undefined, [
          message('handover.needs', { user: to, name: `project ${project.id}` }),
        ])
      else {
        this.runs.push({ ...group, to })
        this.#list(object, { owner: to, team })
      }
    }
  }

  /** A team's images are those with a name under its prefix. */
  addImages(): void {
    for (const row of this.#state.images.values())
      for (const name of row.names.length ? row.names : [row.digest]) {
        const namer = row.named_by?.[name] ?? row.imported_by
        const prefix = subjectOfName(this.#state, name)
        const team = /^team:(.*)/.exec(prefix)?.[1] ?? null
        const current = row.handed_over?.[namer] ?? { owner: namer.replace(/^user:/, ''), team }
        const move = this.#includes(current) && this.#moveOf(row.digest, current)
        if (!move) continue
        for (const from of team ? [namer, prefix] : [namer]) this.images.push({ ...move, from })
        const bytes = blobsOf(row).reduce((sum, blob) => sum + blob.bytes, 0)
        this.#list({ kind: 'image', name, bytes, team: move.team }, move)
      }
  }

  addTrashAndMirror(): void {
    for (const { bytes, ...row } of this.#state.trash.values())
      if (this.#includes(row) && !this.trash.has(row.id))
        this.#list({ kind: 'trash', name: null, bytes }, undefined, [message('handover.trash')])
    for (const { id, owner, bytes } of this.#state.mirrorImports.values())
      if (this.#includes({ owner, team: null }))
        this.#list({ kind: 'mirror', name: id, bytes }, undefined, [message('handover.mirror')])
  }

  /** Returns the uploads whose charge moves. `after` is the state in which all else has moved. */
  uploads(after: State): (Move & { is_in_use: boolean })[] {
    const users = usersOfUploads(after, this.#remainingCode)
    // The mirror trusts the pack of an environment if its owner is among the uploaders.
    const wouldBeTrusted = ({ id, owner }: Move) =>
      resourceRefs
        .find(this.#state.resources, `blob:${id}`)
        .some((row) => row.kind === 'environment' && row.owner === owner)
    return [...this.#uploads.values()]
      .filter((move) => !wouldBeTrusted(move))
      .map((move) => ({ ...move, is_in_use: !!users.get(move.id)?.has(move.from) }))
  }

  #addUploads(digests: readonly string[], { from, owner }: Move): void {
    const { blobs } = this.#state
    for (const id of digests.flatMap((one) => [one, ...(blobs.get(one)?.tree?.blobs ?? [])])) {
      const row = blobs.get(id)
      if (row && from !== owner && payersOf(row).includes(from))
        this.#uploads.set(`${id} ${from}`, { id, from, owner, team: null })
    }
  }

  #moveOf(id: string, current: Ownership): Move | undefined {
    const to = this.#receiverOf(current)
    return to.owner === current.owner && to.team === current.team
      ? undefined
      : { id, from: current.owner, ...to }
  }

  #list({ kind, name, bytes, count = 1, team }: Described, move?: Ownership, texts: Message[] = []): void {
    const to = move ? { owner: move.owner, team: move.team } : null
    if (to?.team && to.team !== team) this.teamBytes += bytes
    const key = JSON.stringify([!to, kind, name, to, texts])
    const known = this.objects.get(key) ?? { count: 0, bytes: 0 }
    const notes = texts.map((text) => reasonView({ code: text.key.replace('handover.', ''), text }))
    this.objects.set(key, { kind, name, count: known.count + count, bytes: known.bytes + bytes, to, notes })
  }
}

function couldReadOwnRuns(state: State, name: string, project: ProjectRow): boolean {
  const user = userActorOf(state, name)
  return (
    !!user && (mayKnowResource(user, project) || readsOwnRuns(state, { user, isConfined: false }, project))
  )
}

const described = (state: State, row: ResourceRow): Described => ({
  kind: row.kind,
  name: row.id,
  team: row.team,
  bytes: contentOfResource(state, row).bytes,
})

/** Every user has this project sooner or later, and their runs must not land in one that others can see. */
const isDefaultProject = (row: ResourceRow) =>
  row.kind === 'project' && titleOf(row as ProjectRow) === defaultProject

function isNameTaken(state: State, row: ResourceRow, owner: string): boolean {
  if (owner === row.owner) return !isNamedBy(row, owner)
  const exact = resourceOf(state, row.kind, `${owner}/${resourceName(row.id)}`)
  if (exact) return exact.id !== row.id
  const isNamesake = (other: ResourceRow) =>
    resourceName(other.id) === resourceName(row.id) ||
    (row.kind === 'project' && titleOf(other as ProjectRow) === titleOf(row as ProjectRow))
  const own = resourceRefs.find(state.resources, `owner:${owner}`)
  return (
    isDefaultProject(row) ||
    own.some((one) => one.kind === row.kind && isNamedBy(one, owner) && isNamesake(one))
  )
}

const namesTaken = (names: string[]) =>
  new ProblemError(
    'already_exists',
    `Nothing was handed over, because the receiver already uses the name of ${listed(names, 10)}.`,
    {
      hint: 'Choose another receiver, or use `--force`. The receiver then needs the full ID of these resources, and such volumes stay.',
    },
  )

/** Whether work that stays with the owner of a resource needs it. */
function isInUse(after: State, row: ResourceRow, runs: readonly RunGroup[]): boolean {
  const users = [
    ...workloadRefs.find(after.workloads, resourceKey(row)).filter(({ state }) => !isFinal(state)),
    ...(row.kind === 'model' ? endpointsServing(after, row.id) : []),
    ...runs.filter(
      ({ project, stays }) =>
        row.kind === 'project' && stays === 'active' && project === (row as ProjectRow).status.number,
    ),
  ]
  return users.some(({ owner }) => owner === row.owner)
}
