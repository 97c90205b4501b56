import { hash, randomUUID } from 'node:crypto'
import { ProblemError } from '../../../contract/index.ts'
import { parentTag, previousTag } from '../../../contract/tracking/run.ts'
import { projectByNumber, type ProjectRow } from '../../state/tracking/projects.ts'
import { resourceTarget } from '../../state/core/references.ts'
import type { LoggerEntry, RunLogger } from '../../state/tracking/rows.ts'
import type { Field, NewRun, TrackingWrite } from '../../state/state.ts'
import { loggerField, type TaskRun } from '../../tracking/sqlite/loggers.ts'
import { formerProjectKey } from '../../tracking/sqlite/moves.ts'
import { authorize } from '../../api/access/authorize.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { type Caller, callerMay, senderOf } from './caller.ts'
import { runOfEarlierAttempt, runOfEarlierDirectory, runOfResumedTask, runToJoin } from './joining.ts'
import { ensureProject, projectNamed, usualProject } from './projects.ts'
import { jobOf, runNameOf } from './views.ts'

type Job = NonNullable<Caller['job']>
export type RunStart = {
  readonly [K in 'id' | 'kind' | 'name' | 'status' | 'start_time' | 'source_run']?: NewRun[K] | undefined
} & {
  readonly logger?: RunLogger
  /** The parameters that are known at the start. A run with other settings is not continued. */
  readonly params?: ReadonlyMap<string, string>
}

export const idFrom = (...parts: string[]) => hash('sha256', JSON.stringify(parts)).slice(0, 32)

const linkTo = (run: TaskRun | undefined): Field[] => (run ? [['tag', previousTag, run.id]] : [])

/** Creates runs, and lets the loggers of a task share one. The caller's access to a `source_run` is not checked. */
export class RunStarter {
  readonly #deps: ServiceDeps
  readonly #write: (caller: Caller, write: TrackingWrite) => Promise<void>
  readonly #now: () => number
  /** A task's loggers start in turn, so that each sees the runs of the others. */
  readonly #turns = new UserSlots(1, 'runs being started by one task', 10_000)

  constructor(deps: ServiceDeps, write: (caller: Caller, write: TrackingWrite) => Promise<void>) {
    this.#deps = deps
    this.#write = write
    this.#now = deps.now ?? Date.now
  }

  /** See `RunService.start`. */
  async start(caller: Caller, asked: ProjectRow, given: RunStart, fields: readonly Field[]): Promise<string> {
    const { kind = 'run', status = 'RUNNING', logger = caller.logger, name, source_run } = given
    const start = { ...given, id: given.id ?? (kind === 'model' ? 'm-' : '') + idFrom(randomUUID()) }
    const relative = source_run ?? fields.find(([, key]) => key === parentTag)?.[2]
    const project = (relative && (await this.#projectAfterMove(caller, relative, asked))) || asked
    const { job } = caller
    if (!job || !logger || kind !== 'run') return this.#create(caller, project, start, fields)
    this.#checkProject(caller, project)
    const entry = {
      attempt: job.task.attempt,
      time: start.start_time ?? this.#now(),
      status,
      name: name ?? '',
    }
    return this.#turns.run(job.task.id, async () => {
      const known = await this.#deps.tracking.read('header', start.id)
      if (known) return known.id
      const runs = await this.#runsOf(job)
      const newcomer = { logger, entry, name, isSession: !!job.workload.session }
      const { continues } = senderOf(caller) ?? {}
      const earlier = continues && runOfEarlierAttempt(runs, newcomer, relative ?? null)
      const goesOn = earlier && (await this.#mayContinue(earlier, logger, given.params))
      const run = goesOn ? earlier : runToJoin(runs, newcomer)
      if (!run || !this.#mayLogTo(caller, run))
        return this.#create(caller, project, start, [
          ...fields,
          ...(earlier || relative ? linkTo(earlier) : await this.#linkToResumed(job, name)),
          loggerField(logger, { ...entry, created: true }),
        ])
      const change = this.#changeOnJoin({ ...caller, job, logger }, run, project, name)
      const former = ['attribute', formerProjectKey(project.status.number), ''] as const
      const join = { id: run.id, alias: start.id, logger, entry, change, fields: [...fields, former] }
      await this.#write(caller, { type: 'join', ...join })
      return run.id
    })
  }

  /**
   * Returns the run for what a task logs without starting one: with the SDK, or to the event files of the directory
   * `part`. All of its processes and attempts continue that run. `time` is that of the first value, in ms since 1970.
   */
  async ownRun(caller: Caller & { job: Job }, part: string, time = this.#now()): Promise<string> {
    const { job, logger = 'sdk' } = caller
    const { tracking } = this.#deps
    const id = idFrom('task', job.task.id, part)
    const entry: LoggerEntry = { attempt: job.task.attempt, time, part }
    const create = async (fields: Field[], earlier?: TaskRun) => {
      if (await tracking.read('header', id)) return id
      const name = [runNameOf(job), part.slice(-300)].filter(Boolean).join('/')
      const start_time = job.task.started_at ? Date.parse(job.task.started_at) : undefined
      const all = [...fields, ...(earlier ? linkTo(earlier) : await this.#linkToResumed(job, name))]
      return this.#create(caller, await ensureProject(this.#deps, caller), { id, name, start_time }, all)
    }
    if (!caller.job) return create([])
    const alias = idFrom('task', job.task.id, part, logger, String(entry.attempt))
    const known = async () => (await tracking.read('header', alias))?.id
    const join = async () => {
      const runs = await this.#runsOf(job)
      const run =
        runToJoin(runs, { logger, entry, isSession: !!job.workload.session }) ??
        runs.findLast(({ loggers }) => loggers[logger]?.part === part)
      const retriedAt = senderOf(caller)?.continues ? Date.parse(job.task.started_at ?? '') : NaN
      const earlier = runOfEarlierDirectory(runs, logger, entry, retriedAt)
      const target = run?.id ?? (await create([loggerField(logger, { ...entry, created: true })], earlier))
      await this.#write(caller, { type: 'join', id: target, alias, logger, entry, change: {}, fields: [] })
      return target
    }
    return (await known()) ?? this.#turns.run(job.task.id, async () => (await known()) ?? join())
  }

  /** A finished run may be a fold that the script now skips, so its result must stay. */
  async #mayContinue(run: TaskRun, logger: RunLogger, params: RunStart['params']): Promise<boolean> {
    if (run.loggers[logger]?.status === 'FINISHED') return false
    return (
      !params?.size || !(await this.#deps.tracking.read('changedSettings', run.id, logger, params))?.length
    )
  }

  async #linkToResumed(job: Job, name: string | undefined): Promise<Field[]> {
    const { id, spec } = job.workload
    if (!spec.resume) return []
    const runs = await this.#deps.tracking.read(
      'taskRuns',
      spec.resume,
      spec.resume + job.task.id.slice(id.length),
    )
    return linkTo(runOfResumedTask(runs, name || runNameOf(job)))
  }

  /** A name or project that the script gives wins over the default. MLflow's always does, because its client reads them back. */
  #changeOnJoin(caller: Caller & { job: Job }, run: TaskRun, project: ProjectRow, name?: string) {
    const usual = projectNamed(this.#deps.tracking.state(), caller, usualProject(caller))?.status.number
    const { number } = project.status
    const isMlflow = caller.logger === 'mlflow'
    const isUnnamed = `${run.name}/`.startsWith(`${runNameOf(caller.job)}/`)
    return {
      ...(name && (isMlflow || isUnnamed) && { name }),
      ...(number !== usual && (isMlflow || run.project === usual) && { project: number }),
    }
  }

  /** A client goes on naming the project in which it started a run, also for that run's models and nested runs. */
  async #projectAfterMove(caller: Caller, id: string, { status }: ProjectRow) {
    const { tracking } = this.#deps
    const header = await tracking.read('header', id)
    if (header?.owner !== caller.user.name || header.project === status.number) return undefined
    const run = await tracking.read('run', header.id, [formerProjectKey(status.number)])
    return run?.fields.length ? projectByNumber(tracking.state(), run.project) : undefined
  }

  async #create(
    caller: Caller,
    project: ProjectRow,
    start: RunStart & { id: string },
    fields: readonly Field[],
  ) {
    const { user, job } = caller
    const { id, kind = 'run', status = 'RUNNING', start_time = this.#now(), source_run = null } = start
    this.#checkProject(caller, project)
    const name = start.name || (job ? runNameOf(job) : `${kind}-${id.slice(-6)}`)
    const run = {
      id,
      kind,
      project: project.status.number,
      owner: user.name,
      name,
      status,
      start_time,
      source_run,
      job: job ? jobOf(job) : null,
    }
    await this.#write(caller, { type: 'create', run, fields })
    return id
  }

  #checkProject({ user }: Caller, project: ProjectRow): void {
    checkWritable(user, project)
    this.#deps.space.check(0.5)
  }

  #mayLogTo(caller: Caller, run: TaskRun): boolean {
    const project = projectByNumber(this.#deps.tracking.state(), run.project)
    return !!project && callerMay({ ...caller, isConfined: false }, 'project:log', project)
  }

  #runsOf({ workload, task }: Job): Promise<TaskRun[]> {
    return this.#deps.tracking.read('taskRuns', workload.id, task.id)
  }
}

/** Throws ProblemError `forbidden` or `conflict` unless the user can add runs to the project. */
export function checkWritable(user: Caller['user'], project: ProjectRow): void {
  authorize(user, 'project:log', resourceTarget(project))
  if (project.spec.archived)
    throw new ProblemError('conflict', `Project ${project.id} is archived.`, {
      hint: `Restore it with \`submarine project set ${project.id} --no-archived\`.`,
    })
}
