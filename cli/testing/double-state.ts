import { hash } from 'node:crypto'
import { EventEmitter } from 'node:events'
import type { Artifact, Experiment, LogLine } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { partsOf, type Tree, type TreeEntry, UploadedEntry } from '../../contract/trees/entry.ts'
import { parseSpec } from '../../contract/workload/spec.ts'
import { summarizeTasks } from '../../contract/workload/tasks.ts'
import type { RunState } from '../../contract/workload/states.ts'
import type { TestAuthority } from './certificates.ts'

/** The state that the agent doubles of one cluster share. It stands in for the replicated log. */
export class DoubleState {
  readonly changed = new EventEmitter().setMaxListeners(0)
  readonly experiments = new Map<string, Experiment>()
  readonly logs: LogLine[] = []
  readonly artifacts: (Artifact & { data: Buffer })[] = []
  readonly blobs = new Map<string, Buffer>()
  readonly trees = new Map<string, TreeEntry[]>()
  archive = Buffer.alloc(0)
  readonly byKey = new Map<string, Experiment>()
  readonly tokens = new Set(['known-token'])
  readonly authority: TestAuthority | undefined
  /** The CA that the cluster reports after a rotation. The agents' certificates are still signed by the original CA. */
  replacement: Pick<TestAuthority, 'ca' | 'sha256'> | undefined
  constructor(authority?: TestAuthority) {
    this.authority = authority
  }

  add(spec: unknown, state: RunState = 'Running', id = `exp-${this.experiments.size + 1}`): Experiment {
    const parsed = parseSpec(spec)
    if ('errors' in parsed) throw new ProblemError('invalid_spec', undefined, { errors: parsed.errors })
    const now = new Date().toISOString()
    const times = { started_at: now, finished_at: null, reason: null, resource_version: 1 }
    const tasks = Object.entries(parsed.spec.roles).flatMap(([role, { replicas, resources }]) =>
      Array.from({ length: replicas }, (_, index) => ({
        ...times,
        id: `${id}-${role}-${index}`,
        workload: id,
        role,
        index,
        state,
        attempt: 1,
        node: 'node-1',
        node_name: 'host-1',
        node_unreachable_since: null,
        runtime: 'process' as const,
        isolation: 'none' as const,
        resources,
        gpus: [],
        exit_code: null,
        artifacts: null,
        log: null,
      })),
    )
    const { name } = parsed.spec
    const created: Experiment = {
      ...times,
      id,
      name,
      owner: 'admin',
      description: '',
      tags: {},
      spec: parsed.spec,
      state,
      stop_requested: false,
      created_at: now,
      ...summarizeTasks(tasks),
      tasks,
    }
    this.experiments.set(id, created)
    return created
  }

  /** Appends a log line, by default to the experiment's first task. */
  log(id: string, text: string, stream: LogLine['stream'] = 'stdout', task = `${id}-worker-0`): void {
    const offset = this.logs
      .filter((l) => l.task === task)
      .reduce((sum, l) => sum + l.text.length + 1, text.length + 1)
    this.logs.push({ task, attempt: 1, offset, time: new Date().toISOString(), stream, text })
    this.changed.emit('change')
  }

  finish(id: string, state: RunState, exit = 0): void {
    const e = this.find(id)
    const ended = { state, finished_at: new Date().toISOString() }
    const tasks = e.tasks.map((t) => ({ ...t, ...ended, exit_code: exit }))
    this.experiments.set(id, { ...e, ...ended, tasks })
    this.changed.emit('change')
  }

  /** Returns the content of an artifact, or throws `conflict` if that version is gone. */
  contentOf(path: string | undefined, sha256: string | null): Buffer {
    const found = this.artifacts.find((one) => one.path === path && one.sha256 === (sha256 ?? one.sha256))
    if (!found) throw new ProblemError('conflict')
    return found.data
  }

  addTree(manifest: Buffer): Tree {
    const lines = manifest.toString().split('\n').filter(Boolean)
    const entries = lines.map((line) => UploadedEntry.parse(JSON.parse(line)))
    if (entries.flatMap(partsOf).some(([blob]) => !this.blobs.has(blob))) throw new ProblemError('not_found')
    const sha256 = hash('sha256', manifest)
    this.trees.set(sha256, entries)
    return { sha256, files: entries.length, bytes: entries.reduce((sum, { bytes }) => sum + bytes, 0) }
  }

  /** Returns the content of a file of an uploaded tree. */
  read(entry: TreeEntry): Buffer {
    const pieces = partsOf(entry).map(([blob, at, length]) => this.blobs.get(blob)?.subarray(at, at + length))
    return Buffer.concat(pieces.filter((piece) => piece !== undefined))
  }

  find(id = ''): Experiment {
    const found =
      this.experiments.get(id) ?? [...this.experiments.values()].findLast(({ name }) => name === id)
    if (!found) throw new ProblemError('not_found')
    return found
  }
}
