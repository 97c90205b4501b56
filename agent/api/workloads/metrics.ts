import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Readable } from 'node:stream'
import { z } from 'zod'
import { isFinal, limits, MetricValue, ProblemError, Time } from '../../../contract/index.ts'
import type { Actor, MetricBatch, MetricSeries } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { WorkloadRow, TaskRow } from '../../state/state.ts'
import type { MetricRecord } from '../../store/store.ts'
import { experimentFor, nodesToAsk, taskOf, tasksOf } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { type SeriesQuery, SeriesReader } from './metric-series.ts'
import { parseJson } from '../paging.ts'
import { UserSlots } from '../access/user-slots.ts'

export interface MetricService {
  log(actor: Actor, ref: string, batch: MetricBatch): Promise<{ accepted: number; copies: number }>
  read(actor: Actor, ref: string, query: SeriesQuery): Promise<{ series: MetricSeries[] }>
}

/** Points on their way to the node that runs the attempt: only there is the stream written. */
const Append = z.strictObject({
  task: z.string().max(200),
  attempt: z.int().min(1),
  points: z
    .array(z.strictObject({ k: z.string().max(250), v: MetricValue, n: z.int(), t: Time }))
    .min(1)
    .max(1000),
})
type Append = z.infer<typeof Append>
const Appended = z.object({ accepted: z.int(), copies: z.int() })
const path = '/metrics-append'
/** Two copies are written before the answer, and a disk may be slow. */
const appendTimeoutMs = 20_000
const mostBytes = 4 * 1024 * 1024

export function createMetrics(deps: ServiceDeps): MetricService {
  const { cluster, now = Date.now } = deps
  const reader = new SeriesReader(deps.streams)
  const reading = new UserSlots(2, 'metric queries in progress on one agent', limits.requestsPerUser)
  cluster.peers.serve(path, (_from, request, response) => answerPeer(deps, request, response))
  return {
    async log(actor, ref, { task: asked, points }) {
      const row = await experimentFor(cluster, actor, 'metric:write', ref)
      const task = fenced(actor, taskToWrite(cluster, actor, row, asked))
      const at = new Date(now()).toISOString()
      const records = points.map(({ key, value, step, time }) => ({
        k: key,
        v: value,
        n: step,
        t: time ?? at,
      }))
      const batch = { task: task.id, attempt: task.attempt, points: records }
      return task.node === cluster.self.node ? append(deps, batch) : forward(cluster, task.node ?? '', batch)
    },
    async read(actor, ref, query) {
      const row = await experimentFor(cluster, actor, 'metric:read', ref)
      const state = cluster.state()
      const begun = tasksOf(state, row).filter(({ attempt }) => attempt > 0)
      const streams = begun.map(({ id: task, attempt, ...kept }) => ({
        stream: { task, attempt, kind: 'metrics' } as const,
        nodes: nodesToAsk(state, kept, kept.metrics?.holders ?? []),
      }))
      return { series: await reading.run(actor, () => reader.readAll(streams, query)) }
    },
  }
}

function taskToWrite(cluster: Cluster, actor: Actor, row: WorkloadRow, asked: string | undefined): TaskRow {
  const ref = asked ?? (actor.kind === 'task' ? actor.task : row.tasks[0])
  const task = taskOf(cluster.state(), row, ref ?? '')
  if (actor.kind === 'task' && task.id !== actor.task)
    throw new ProblemError('forbidden', 'Permission denied: a task can report only its own metrics.')
  return task
}

/** Only the newest attempt writes, and only while its streams are open. */
function fenced(actor: Actor, task: TaskRow): TaskRow {
  if (actor.kind === 'task' && actor.attempt !== task.attempt)
    throw new ProblemError('stale_attempt', `Task ${task.id} is now on attempt ${task.attempt}.`)
  if (isFinal(task.state))
    throw new ProblemError('conflict', `Task ${task.id} has already ended (state: ${task.state}).`)
  if (!task.node || task.attempt === 0)
    throw new ProblemError('conflict', `Task ${task.id} has not started yet.`)
  return task
}

async function append(
  deps: ServiceDeps,
  { task, attempt, points }: Append,
): Promise<z.infer<typeof Appended>> {
  deps.space.check()
  const records: readonly MetricRecord[] = points
  const { copies } = await deps.streams.append({ task, attempt, kind: 'metrics' }, records, 2)
  deps.logged?.(task, attempt, records)
  return { accepted: points.length, copies }
}

async function forward(cluster: Cluster, node: string, batch: Append): Promise<z.infer<typeof Appended>> {
  const { body } = await cluster.peers.request(node, {
    method: 'POST',
    path,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(batch),
    timeoutMs: appendTimeoutMs,
  })
  return Appended.parse(parseJson(await textOf(body)))
}

/** The other end of `forward`: this node checks by its own replica that it runs this very attempt. */
async function answerPeer(
  deps: ServiceDeps,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const parsed = Append.safeParse(parseJson(await textOf(request)))
  if (!parsed.success)
    throw new ProblemError('invalid_request', 'The request is not a valid batch of metric points.')
  const { task, attempt } = parsed.data
  const { cluster } = deps
  if ((cluster.state().tasks.get(task)?.attempt ?? 0) < attempt) await cluster.barrier()
  const row = cluster.state().tasks.get(task)
  if (row?.attempt !== attempt || row.node !== cluster.self.node)
    throw new ProblemError('stale_attempt', `Attempt ${attempt} of task ${task} is not running on this node.`)
  const answer = await append(deps, parsed.data)
  response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(answer))
}

async function textOf(body: Readable): Promise<string> {
  const parts: Buffer[] = []
  let size = 0
  for await (const part of body as AsyncIterable<Buffer>) {
    size += part.length
    if (size > mostBytes) throw new ProblemError('too_large')
    parts.push(part)
  }
  return Buffer.concat(parts).toString('utf8')
}
