// Release 0.1 had no runs. Each task that logged metrics gets one, in its owner's default project.
import { hash } from 'node:crypto'
import { isFinal, isUse } from '../../../contract/index.ts'
import { defaultProject } from '../../../contract/kinds/project-jobs.ts'
import { describeJob } from '../../../contract/tracking/job.ts'
import type { State, TaskRow, TrackingWrite, WorkloadRow } from '../../state/state.ts'
import { withProjects } from '../../state/tracking/rules.ts'
import type { ImageLine } from '../../store/metadata/snapshot.ts'
import type { DiskDatabase } from '../../tracking/database.ts'
import { encodePoints, type Point } from '../../tracking/points.ts'
import type { OldFiles } from './files.ts'
import { lineOf } from './rows.ts'

const pointsPerWrite = 10_000
const statuses: Readonly<Record<string, string>> = { Succeeded: 'FINISHED', Stopped: 'KILLED' }

/** Fills a run database as of the log entry `index`. Other nodes copy it, as after a restore. */
export class RunImport {
  readonly #db: DiskDatabase
  readonly #files: OldFiles
  readonly #state: State
  readonly #index: number
  /** Later projects are numbered by their log entries, which are higher. */
  readonly #projects = new Map<string, number>()

  constructor(db: DiskDatabase, files: OldFiles, state: State, index: number) {
    this.#db = db
    this.#files = files
    this.#state = state
    this.#index = index
  }

  async add(workload: WorkloadRow, task: TaskRow): Promise<void> {
    // A task that still runs logs to the run with this ID.
    const id = hash('sha256', JSON.stringify(['task', task.id, ''])).slice(0, 32)
    let hasRun = false
    for await (const series of this.#seriesOf(task)) {
      if (!hasRun) await this.#write(this.#created(id, workload, task))
      hasRun = true
      await this.#write({
        type: 'log',
        id,
        fields: [],
        series: [...series].map(([key, points]) => [key, encodePoints(points)]),
      })
    }
    if (!hasRun || !isFinal(task.state)) return
    const time = Date.parse(task.finished_at ?? workload.created_at)
    await this.#write({
      type: 'task_ended',
      task: task.id,
      status: statuses[task.state] ?? 'FAILED',
      reason: task.reason,
      time,
    })
  }

  /** Saves the database, and yields the rows that belong to it. */
  async *finish(): AsyncGenerator<ImageLine> {
    if (!this.#projects.size) return
    await this.#db.call('sync')
    const index = this.#index
    yield lineOf('tracking', 'self', {
      last: index,
      trimmed: index,
      bytes: 0,
      usage: [],
      resource_version: index,
    })
    const writes = [...this.#projects].map(([owner, number]) => {
      const create = { owner, name: defaultProject, title: defaultProject }
      return { type: 'project', number, create, tags: {} } as const
    })
    for (const [key, row] of withProjects(this.#state, writes, new Date().toISOString()).resources)
      if (row.kind === 'project') yield lineOf('resources', key, { ...row, resource_version: index })
  }

  async *#seriesOf(task: TaskRow): AsyncGenerator<Map<string, Point[]>> {
    let series = new Map<string, Point[]>()
    let count = 0
    const isActive = !isFinal(task.state) && task.node !== null
    for (const one of [...(task.past ?? []), task]) {
      if (!one.metrics && !(one === task && isActive)) continue
      const key = { task: task.id, attempt: one.attempt, kind: 'metrics' } as const
      for await (const { k, v, n, t } of this.#files.metrics(key, one.metrics ?? null, this.#state.nodes)) {
        // Resource usage is still read from the stream.
        if (isUse(k)) continue
        series.getOrInsert(k, []).push([n, Number(v), Date.parse(t)])
        if (++count % pointsPerWrite) continue
        yield series
        series = new Map()
      }
    }
    if (series.size) yield series
  }

  #created(id: string, workload: WorkloadRow, task: TaskRow): TrackingWrite {
    const { owner, name, tasks, created_at } = workload
    return {
      type: 'create',
      fields: [],
      run: {
        id,
        kind: 'run',
        project: this.#projects.getOrInsert(owner, this.#projects.size + 1),
        owner,
        name: tasks.length > 1 ? `${name}/${task.role}-${task.array_index ?? task.index}` : name,
        status: 'RUNNING',
        start_time: Date.parse(task.past?.[0]?.started_at ?? task.started_at ?? created_at),
        job: describeJob(workload, task),
        source_run: null,
      },
    }
  }

  async #write(write: TrackingWrite): Promise<void> {
    const batch = { writes: [write], previous: 0, time: Date.now(), bytes: 0, resource_version: this.#index }
    const problem = (await this.#db.call('apply', [batch]))[0]?.[0]
    if (problem) throw new Error(`cannot import metrics: ${problem.detail}`)
  }
}
