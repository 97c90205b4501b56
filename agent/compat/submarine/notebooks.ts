// Apache Submarine's notebooks are our sessions.
import { z } from 'zod'
import { type Session, SessionInput } from '../../../contract/notebooks/session.ts'
import { parse } from '../mlflow/route.ts'
import { stop } from './experiments.ts'
import { asJson, byId, type Context, optional, Ref, route } from './route.ts'
import { EnvironmentSpec, PodSpec, podView, roleInput, toEnvironment, toResources } from './spec.ts'

const statuses: Record<Session['state'], string> = {
  pending: 'waiting',
  suspended: 'waiting',
  starting: 'creating',
  ready: 'running',
  stopping: 'terminating',
  stopped: 'not_found',
  failed: 'failed',
}

function view({ cluster }: Context, { id, name, owner, state, reason, created_at }: Session) {
  const [role] = Object.values(cluster.state().workloads.get(id)?.spec.roles ?? {})
  return {
    notebookId: id,
    uid: id,
    name,
    url: '/notebooks',
    createdTime: created_at,
    deletedTime: null,
    status: statuses[state],
    reason: reason?.message ?? null,
    spec: {
      meta: { name, namespace: 'default', ownerId: owner, labels: {} },
      environment: { name: role?.environment ?? null, dockerImage: role?.image ?? null },
      spec: podView(role ? roleInput(role) : {}),
    },
  }
}

export const notebookRoutes = {
  'POST /v1/notebook': route(
    'experiment:create',
    { meta: z.object({ name: Ref }), environment: optional(EnvironmentSpec), spec: optional(PodSpec) },
    async ({ meta, environment, spec = {} }, context) => {
      const input = {
        ...meta,
        ...toEnvironment(environment),
        env: spec.envVars,
        resources: toResources(spec),
        // Its clients send the whole spec, and cannot drop an earlier option.
        reuse: false,
      }
      return view(
        context,
        await context.services.sessions.create(context.actor, parse(SessionInput, asJson(input))),
      )
    },
  ),

  'GET /v1/notebook': route('experiment:read', {}, async (_, context) => {
    const { items } = await context.services.sessions.list(context.actor, 'strong')
    return items.filter((one) => !one.tensorboard && one.state !== 'stopped').map((one) => view(context, one))
  }),

  'GET /v1/notebook/:id': route('experiment:read', byId, async ({ id }, context) =>
    view(context, await context.services.sessions.get(context.actor, id, 'strong')),
  ),

  'DELETE /v1/notebook/:id': route('experiment:stop', byId, async ({ id }, context) => {
    const session = await context.services.sessions.get(context.actor, id, 'strong')
    await stop(context, session.id, false)
    return view(context, { ...session, state: 'stopping' })
  }),
}
