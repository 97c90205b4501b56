import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import { Document, omitFields, pickFields } from '../../../contract/flows/document.ts'
import {
  type Experiment,
  isFinal,
  jsonBytes,
  limits,
  type RunState,
  runStates,
} from '../../../contract/index.ts'
import { experimentFor } from '../../api/access/authorize.ts'
import { asJson, byId, type Context, firstPage, optional, route, strong } from './route.ts'
import { ExperimentSpec, roleInput, specView, toExperiment } from './spec.ts'
import { checkDeletableAfterStop } from '../../api/workloads/deletion.ts'

const statuses: Record<RunState, string> = {
  Accepted: 'Accepted',
  Queued: 'Accepted',
  Starting: 'Created',
  Running: 'Running',
  Succeeded: 'Succeeded',
  Failed: 'Failed',
  Stopped: 'Deleted',
}
const byStatus = { status: optional(z.string().toLowerCase()) }

function view({ id, state, spec, created_at, started_at, finished_at }: Experiment) {
  const inputs = Object.entries(spec.roles).map(([name, role]) => [name, roleInput(role)] as const)
  const first = inputs[0]?.[1]
  // Clients read and edit the fields that all roles share at the top level.
  const shared = (['command', 'env', 'environment'] as const).filter((field) =>
    inputs.every(([, role]) => isDeepStrictEqual(role[field], first?.[field])),
  )
  const roles = Object.fromEntries(inputs.map(([name, role]) => [name, omitFields(role, shared)]))
  return {
    experimentId: id,
    uid: id,
    status: statuses[state],
    acceptedTime: created_at,
    createdTime: created_at,
    runningTime: started_at,
    finishedTime: finished_at,
    spec: specView({ ...spec, ...pickFields(first ?? {}, shared), roles }, id),
  }
}

const submit = async ({ services, actor }: Context, document: object) =>
  view(await services.experiments.create(actor, asJson(document), { dryRun: false }))

const create = (spec: z.output<typeof ExperimentSpec>, context: Context) =>
  submit(context, { ...toExperiment(spec), name: spec.meta.name.toLowerCase() })

async function list({ services: { experiments }, actor }: Context, status: string | undefined) {
  const states = runStates.filter((state) => !status || statuses[state].toLowerCase() === status)
  const filter = { active: !states.some(isFinal), state: states.length === 1 ? states[0] : undefined }
  const { items } = await experiments.list(actor, { ...firstPage, ...filter })
  const found: Experiment[] = []
  let bytes = 0
  for (const { id } of items.filter(({ state }) => states.includes(state))) {
    // It may have been deleted in the meantime.
    const one = await experiments.get(actor, id, { consistency: 'local' }).catch(() => null)
    if (one) found.push(one)
    if ((bytes += jsonBytes(one)) > limits.v1ResponseBytes) break
  }
  return found
}

/** Clients follow a log by counting its lines, so a long one loses its end rather than its start. */
async function readLog({ services, actor, signal }: Context, { id, tasks }: Experiment, task: string) {
  const lines: string[] = []
  let bytesLeft = limits.v1ResponseBytes / tasks.length
  for await (const { data } of await services.logs.open(actor, id, { task, follow: false }, signal)) {
    if ((bytesLeft -= jsonBytes(data.text)) < 0)
      return [...lines, `[Truncated. Run \`submarine logs ${id}\`.]`]
    lines.push(data.text)
  }
  return lines
}

const emptyLogs = ({ id, tasks }: Experiment) => ({
  experimentId: id,
  logContent: tasks.map((task) => ({ podName: task.id, podLog: [] as string[] })),
})

export const experimentRoutes = {
  'POST /v1/experiment': route('experiment:create', ExperimentSpec.shape, create),

  'POST /v1/experiment/:id': route(
    'experiment:create',
    { ...byId, params: optional(Document) },
    ({ id, params }, context) => submit(context, { template: id, parameters: params }),
  ),

  'GET /v1/experiment': route('experiment:read', byStatus, async ({ status }, context) =>
    (await list(context, status)).map(view),
  ),

  'GET /v1/experiment/:id': route('experiment:read', byId, async ({ id }, { services, actor }) =>
    view(await services.experiments.get(actor, id, strong)),
  ),

  // A spec cannot change, so a new experiment replaces the old one.
  'PATCH /v1/experiment/:id': route(
    'experiment:stop',
    { ...byId, ...ExperimentSpec.shape },
    async (input, context) => {
      const { id } = await experimentFor(context.cluster, context.actor, 'experiment:stop', input.id)
      const created = await create(input, context)
      await stop(context, id, false)
      return created
    },
  ),

  'DELETE /v1/experiment/:id': route('experiment:delete', byId, async (input, context) => {
    const { services, cluster, actor, signal } = context
    const id = await checkDeletableAfterStop(cluster, actor, input.id)
    const before = await services.experiments.get(actor, id, strong)
    await stop(context, id, true)
    // After 30 seconds, the deletion reports that the experiment is still running.
    for (let tries = 0; tries < 300 && !hasEnded(context, id) && !signal.aborted; tries++) await sleep(100)
    await services.experiments.delete(actor, id)
    return { ...view(before), status: 'Deleted' }
  }),

  'GET /v1/experiment/logs': route('experiment:read', byStatus, async ({ status }, context) =>
    (await list(context, status)).map(emptyLogs),
  ),

  'GET /v1/experiment/logs/:id': route('log:read', byId, async ({ id }, context) => {
    const experiment = await context.services.experiments.get(context.actor, id, strong)
    const logs = emptyLogs(experiment)
    for (const pod of logs.logContent) pod.podLog = await readLog(context, experiment, pod.podName)
    return logs
  }),

  'GET /v1/experiment/artifacts/:id': route('artifact:read', byId, async ({ id }, { services, actor }) => {
    const { items } = await services.artifacts.list(actor, id, firstPage)
    return [...new Set(items.map(({ path }) => `s3://submarine/experiment/${id}/${path}`))]
  }),
}

const hasEnded = ({ cluster }: Context, id: string) =>
  isFinal(cluster.state().workloads.get(id)?.state ?? 'Stopped')

/** Stops a workload. One that has already ended is not an error. */
export async function stop(context: Context, id: string, force: boolean): Promise<void> {
  await context.services.experiments.stop(context.actor, id, { force }).catch((error: unknown) => {
    if (!hasEnded(context, id)) throw error
  })
}
