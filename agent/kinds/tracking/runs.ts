import { type Actor, isFinal, limits, permits, ProblemError } from '../../../contract/index.ts'
import type { MediaEntry } from '../../../contract/tracking/media.ts'
import {
  type Run,
  type RunData,
  type RunInput,
  type RunPatch,
  warningTag,
} from '../../../contract/tracking/run.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import { projectByNumber, type ProjectRow } from '../../state/tracking/projects.ts'
import { resourceTarget } from '../../state/core/references.ts'
import type { Rewind, RunLogger } from '../../state/tracking/rows.ts'
import type { Field, RunChange, TaskRow, TrackingWrite } from '../../state/state.ts'
import { encodeMedia } from '../../tracking/media.ts'
import { encodePoints, type Point } from '../../tracking/points.ts'
import type { RunHeader, StoredRun } from '../../tracking/sqlite/runs.ts'
import { authorize, mayKnowResource, ownTarget } from '../../api/access/authorize.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import type { AuditService } from '../../api/cluster/audit.ts'
import type { ServiceDeps } from '../../api/context.ts'
import {
  awaitNewest,
  type Caller,
  callerOf,
  interruptionOf,
  reaches,
  readsOwnRuns,
  senderOf,
  spooledSender,
} from './caller.ts'
import { RunDeletion } from './deletion.ts'
import { prepareMove } from './moving.ts'
import { ensureProject } from './projects.ts'
import { idFrom, type RunStart, RunStarter } from './starter.ts'
import { isHidden, RunTrash } from './trash.ts'
import { runView } from './views.ts'

/** `time` is in milliseconds since 1970. */
export type LoggedPoint = NonNullable<RunData['metrics']>[number]

/** Reading a run with more bytes of fields than this would delay the writes of all users. */
const largeRunBytes = 128 * 1024

const notFound = (id: string) =>
  new ProblemError('not_found', `Run ${id.slice(0, 100)} not found.`, {
    hint: "Use the run's ID, not its name. See `submarine runs list` and `submarine trash list`.",
  })
export const actorOf = ({ id, workload, attempt }: TaskRow): Actor => ({
  kind: 'task',
  task: id,
  workload,
  attempt,
})
const fieldsOf = (kind: Field[0], values: Record<string, string | null> = {}) =>
  Object.entries(values).map(([key, value]): Field => [kind, key, value])

export const paramsOf = (fields: readonly Field[]): Map<string, string> =>
  new Map(
    fields.flatMap(([kind, key, value]) =>
      ['param', 'config'].includes(kind) && value !== null ? [[key, value] as const] : [],
    ),
  )

/** wandb and MLflow go on logging system metrics while the script hangs. */
const isProgress = (write: TrackingWrite) =>
  write.type === 'log'
    ? write.series.some(([key]) => !key.startsWith('system/'))
    : write.type === 'media' || write.type === 'put_file'

/** Removes the content of a run for a token that may only log, because changes are answered with the run. */
export const redacted = ({ user }: Caller, run: StoredRun): StoredRun =>
  permits(user, 'project:read', ownTarget(user))
    ? run
    : { ...run, job: null, previous: undefined, fields: [], metrics: [], models: [] }

/**
 * Creates, reads and changes single runs. The methods that take a `Caller` also work on logged models. A run that the
 * caller may not see is reported as `not_found`.
 */
export class RunService {
  /** Is called when a task logs a metric, media or a file, through any client. */
  onProgress: (task: string) => void = () => undefined
  readonly deletion: RunDeletion
  readonly trash: RunTrash
  readonly #deps: ServiceDeps
  readonly #audit: AuditService
  readonly #now: () => number
  readonly #starter: RunStarter
  readonly #largeReads = new UserSlots(1, 'large runs being read on one agent', limits.waitingRequestsPerUser)

  constructor(deps: ServiceDeps, audit: AuditService) {
    this.#deps = deps
    this.#audit = audit
    this.#now = deps.now ?? Date.now
    this.deletion = new RunDeletion(deps, audit, this)
    this.trash = new RunTrash(deps, audit)
    this.#starter = new RunStarter(deps, (caller, write) => this.write(caller, write))
  }

  /** Returns a caller who may read runs, after waiting for every acknowledged write. */
  async reader(actor: Actor): Promise<Caller> {
    const caller = callerOf(this.#deps.cluster.state(), actor, 'project:read')
    await awaitNewest(this.#deps, caller)
    return caller
  }

  /** Returns a caller who may log runs. */
  writer(actor: Actor, logger?: RunLogger): Caller {
    return { ...callerOf(this.#deps.cluster.state(), actor, 'project:log'), logger }
  }

  async create(actor: Actor, { project, tags, ...start }: RunInput, idempotencyKey?: string): Promise<Run> {
    const caller = this.writer(actor, 'sdk')
    const id = idempotencyKey && idFrom('key', caller.user.name, caller.job?.task.id ?? '', idempotencyKey)
    const row = await ensureProject(this.#deps, caller, project)
    return this.#view(caller, await this.start(caller, row, { ...start, id }, fieldsOf('tag', tags)))
  }

  async get(actor: Actor, id: string): Promise<Run> {
    return this.#view(await this.reader(actor), id)
  }

  async edit(actor: Actor, id: string, { project, deleted, ...patch }: RunPatch): Promise<Run> {
    const caller = this.writer(actor)
    const ends = patch.status && !['RUNNING', 'SCHEDULED'].includes(patch.status)
    if (id.startsWith('m-')) throw notFound(id)
    if (deleted === false) await this.restore(caller, id)
    const move = project
      ? await prepareMove(this.#deps, caller, await this.find(caller, id, 'write'), project)
      : undefined
    if (move || Object.keys(patch).length)
      await this.change(caller, id, {
        ...(ends && { end_time: this.#now() }),
        ...patch,
        project: move?.project,
      })
    if (move) await this.#audit.note(caller.user, move.note)
    // The caller may lose access to the run by deleting it.
    const run = await this.#view(caller, (await this.find(caller, id, 'write')).id)
    if (deleted) await this.deletion.delete(caller, id)
    return { ...run, deleted: deleted ?? run.deleted }
  }

  async log(actor: Actor, id: string, { metrics = [], params, tags }: RunData): Promise<void> {
    await this.append(this.writer(actor), id, metrics, [
      ...fieldsOf('param', params),
      ...fieldsOf('tag', tags),
    ])
  }

  async purge(actor: Actor, ref: string): Promise<void> {
    await this.deletion.delete(this.writer(actor), ref, { permanent: true })
  }

  /** Restores a run if it is deleted. A task restores only the runs within its reach. */
  async restore(caller: Caller, id: string): Promise<void> {
    await awaitNewest(this.#deps, caller)
    const [entry] = caller.job ? [] : await this.trash.entries(caller.user, { id })
    await (entry ? this.trash.restore(caller.user, entry, {}) : this.change(caller, id, { deleted: false }))
  }

  /**
   * Logs any number of points to a task's own run, or to its further run named `part`. The run is created if needed.
   * Unless they come from the SDK, they come from files, and a step that does not rise rolls its metric back.
   */
  async logForTask(
    task: TaskRow,
    points: readonly LoggedPoint[],
    part = '',
    params?: RunData['params'],
    logger: 'sdk' | 'tensorboard' | 'csv' = 'sdk',
  ): Promise<void> {
    // Version 0.5 would give the keys of a run to other loggers than we do.
    if (logger === 'csv' && !supportsLevel(this.#deps.cluster.state(), 5)) return
    const replaces = logger !== 'sdk'
    const caller = this.writer(actorOf(task), logger)
    const id = await this.#ownRun(caller, part, replaces ? points[0]?.time : undefined)
    if (params) await this.append(caller, id, [], fieldsOf('param', params))
    for (let at = 0; at < points.length; at += 1000)
      await this.append(caller, id, points.slice(at, at + 1000), [], replaces)
  }

  /** Rolls back metrics that `logForTask` has stored. */
  async rewindForTask(task: TaskRow, rewind: Rewind, part = ''): Promise<void> {
    const { caller, id } = await this.runOfEventFiles(task, part, rewind.time)
    await this.write(caller, { type: 'rewind', id, ...rewind })
  }

  /** Returns the run that gets a task's event files from `time` on, and the caller that writes them. */
  async runOfEventFiles(task: TaskRow, part = '', time?: number): Promise<{ caller: Caller; id: string }> {
    const caller = this.writer(actorOf(task), 'tensorboard')
    return { caller, id: (await this.find(caller, await this.#ownRun(caller, part, time), 'write')).id }
  }

  /**
   * Creates a run or a logged model, and returns its ID. With a `logger`, a task joins the run that its other loggers
   * use, if there is one. `start.id` then becomes an alias of that run, which every method accepts. Later calls must
   * have that logger in their `Caller`.
   */
  async start(
    caller: Caller,
    project: ProjectRow,
    start: RunStart,
    fields: readonly Field[] = [],
  ): Promise<string> {
    const source_run = start.source_run && (await this.find(caller, start.source_run, 'write')).id
    return this.#starter.start(caller, project, { ...start, source_run }, fields)
  }

  async change(caller: Caller, ref: string, change: RunChange): Promise<void> {
    const { id } = await this.find(caller, ref, 'write')
    // A script reports a failure when it is terminated, or an end after it has saved its checkpoint.
    const ends = ['FINISHED', 'FAILED'].includes(change.status ?? '')
    const status = ends && interruptionOf(this.#deps.cluster.state(), caller, this.#now())
    await this.write(caller, { type: 'edit', id, change: { ...change, ...(status && { status }) } })
  }

  /**
   * Stores up to 1,000 points and some fields, all or nothing. Throws ProblemError `conflict` for a changed `param`.
   * To set a parameter that may change, use a field of the kind `config`, which null removes. If
   * another logger of the run uses a key too, one of them is stored as LOGGER/KEY: see `SharedKeys`.
   */
  async append(
    caller: Caller,
    ref: string,
    points: readonly LoggedPoint[],
    fields: readonly Field[] = [],
    replaces = false,
  ) {
    const { id } = await this.find(caller, ref, 'write')
    this.#deps.space.check(0.5)
    const checked = senderOf(caller)?.continues ? await this.#checkSettings(caller, id, fields) : fields
    const series = [...Map.groupBy(points, ({ key }) => key)].map(
      ([key, some]) =>
        [key, encodePoints(some.map(({ step, value, time }): Point => [step, Number(value), time]))] as const,
    )
    await this.write(caller, { type: 'log', id, fields: checked, series, ...(replaces && { replaces }) })
  }

  /**
   * Stores any number of entries, which must be valid for `MediaEntry`. Their files belong below `media/`, where they
   * are not listed a second time.
   */
  async appendMedia(caller: Caller, ref: string, entries: readonly MediaEntry[], replaces = false) {
    if (!entries.length) return
    const { id } = await this.find(caller, ref, 'write')
    this.#deps.space.check(0.5)
    for (const some of encodeMedia(entries))
      await this.write(caller, { type: 'media', id, entries: some, ...(replaces && { replaces }) })
  }

  /** Adds warnings about skipped data to a run, which retains the newest 15. */
  async warn(caller: Caller, ref: string, texts: Iterable<string>): Promise<void> {
    const { fields } = await this.load(caller, ref)
    const before = fields.find(({ kind, key }) => kind === 'tag' && key === warningTag)?.value
    const added = Array.from(texts, (text) => text.slice(0, 500).replaceAll(/\p{C}/gu, ' '))
    const lines = [...new Set([...(before?.split('\n') ?? []), ...added])].slice(-15).join('\n')
    if (lines && lines !== before) await this.append(caller, ref, [], [['tag', warningTag, lines]])
  }

  /** Returns a run with its fields and the summaries of its metrics. */
  async load(caller: Caller, ref: string): Promise<StoredRun> {
    const { tracking } = this.#deps
    const { id, field_bytes } = await this.find(caller, ref, 'read')
    const run = await (field_bytes > largeRunBytes
      ? this.#largeReads.run(caller.user, () => tracking.read('largeRun', id))
      : tracking.read('run', id))
    if (!run) throw notFound(ref)
    return run
  }

  /** Looks up a run and checks the caller's access. Throws ProblemError `not_found` or `forbidden`. */
  async find(caller: Caller, ref: string, access: 'read' | 'write'): Promise<RunHeader> {
    const id = ref === 'self' ? await this.#ownRun(caller, '') : ref
    // Another agent may have just created the run.
    const found =
      (await this.#visible(caller, id)) ??
      (await this.#deps.cluster.barrier().then(() => this.#visible(caller, id)))
    if (!found) throw notFound(id)
    const action = found.run.owner === caller.user.name ? 'project:log' : 'project:edit'
    if (access === 'write') authorize(caller.user, action, resourceTarget(found.project))
    return found.run
  }

  /**
   * Stores an authorized write. That of a task on this node goes to the spool. Any other is committed, and is refused if
   * the caller's attempt has been replaced by then.
   */
  write(caller: Caller, given: TrackingWrite): Promise<void> {
    const { user, job, logger = job && 'sdk' } = caller
    const write = { logger, ...given }
    if (job && isProgress(write)) this.onProgress(job.task.id)
    const spooled = spooledSender(this.#deps, caller)
    if (spooled)
      return this.#deps.tracking.spool.write(user.name, { ...write, sender: spooled }, caller.skipsResults)
    const isLateRun = job && ['create', 'join'].includes(write.type) && isFinal(job.task.state)
    const sender = isLateRun ? undefined : senderOf(caller)
    return this.#deps.tracking.write({ ...write, sender })
  }

  /** A retry may log another checkpoint or length. With another setting, it is another training. */
  async #checkSettings(caller: Caller, id: string, fields: readonly Field[]): Promise<readonly Field[]> {
    const { logger = 'sdk' } = caller
    const params = paramsOf(fields)
    const changed = new Map(
      params.size ? await this.#deps.tracking.read('changedSettings', id, logger, params) : [],
    )
    const [key] = changed.keys()
    if (!key) return fields
    if (logger === 'mlflow' || logger === 'sdk')
      throw new ProblemError('conflict', `Parameter ${key} had another value before the job was retried.`, {
        hint: 'Give each training a run name of its own, or log the value as a tag.',
      })
    // These loggers ignore an error, and their points arrive first. With both values, the run counts for neither setting.
    await this.warn(caller, id, [`A retry changed the parameter ${key}, so this run may mix two trainings.`])
    return fields.map(([kind, name, value]) => {
      const before = kind === 'param' || kind === 'config' ? changed.get(name) : undefined
      if (before === undefined || value === null) return [kind, name, value]
      return [kind, name, before.endsWith(` → ${value}`) ? before : `${before} → ${value}`.slice(-6000)]
    })
  }

  async #visible(caller: Caller, id: string) {
    const found = await this.#deps.tracking.read('header', id)
    // The spool knows the changes of a run only by its own ID, not by an alias.
    const run = found && found.id !== id ? await this.#deps.tracking.read('header', found.id) : found
    const project = run && projectByNumber(this.#deps.tracking.state(), run.project)
    if (!project) return undefined
    const isOwn = run.owner === caller.user.name && readsOwnRuns(this.#deps.tracking.state(), caller, project)
    if (!isOwn && !mayKnowResource(caller.user, project)) return undefined
    if (await isHidden(this.#deps, caller.user, run, project)) return undefined
    return reaches(caller, project) || run.job?.experiment === caller.job?.workload.id
      ? { run, project }
      : undefined
  }

  #ownRun(caller: Caller, part: string, time?: number): Promise<string> {
    if (!caller.job) throw notFound('self')
    return this.#starter.ownRun({ ...caller, job: caller.job }, part, time)
  }

  async #view(caller: Caller, id: string): Promise<Run> {
    const run = await this.load(caller, id)
    if (run.kind !== 'run') throw notFound(id)
    return runView(this.#deps.tracking.state(), caller, redacted(caller, run))
  }
}
