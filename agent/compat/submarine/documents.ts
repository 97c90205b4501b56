// Environments and templates, which have the same five routes.
import { z } from 'zod'
import { fill, Scalar, type Value, wordsOf, Written } from '../../../contract/flows/placeholders.ts'
import type { ResourceOf } from '../../../contract/kinds/index.ts'
import type { TemplateParameter } from '../../../contract/kinds/template.ts'
import { spellingOf } from '../../../contract/grammar/spelling.ts'
import {
  byId,
  type Context,
  firstPage,
  nameFor,
  optional,
  put,
  Ref,
  route,
  strong,
  type SubmarineRoute,
  Text,
} from './route.ts'
import {
  EnvironmentSpec,
  ExperimentSpec,
  kernelView,
  roleName,
  specView,
  toExperiment,
  toKernel,
} from './spec.ts'

function routesOf<K extends 'environment' | 'template', Spec>(
  kind: K,
  { shape }: z.ZodObject & z.ZodType<Spec>,
  toFields: (spec: Spec, before?: ResourceOf<K>) => object,
  view: (resource: ResourceOf<K>, name: string) => object,
): Record<string, SubmarineRoute> {
  const show = ({ actor }: Context, one: ResourceOf<K>) => view(one, nameFor(actor, one.id))
  const get = ({ services, actor }: Context, id: string) => services.resources(kind).get(actor, id, strong)
  return {
    [`POST /v1/${kind}`]: route(`${kind}:create`, { ...shape, name: Ref }, async (body, context) =>
      show(context, await put(context, kind, body.name, toFields(body as Spec))),
    ),
    [`PATCH /v1/${kind}/:id`]: route(`${kind}:edit`, { ...shape, ...byId }, async (body, context) => {
      const before = await get(context, body.id)
      return show(
        context,
        await put(context, kind, before.id, toFields(body as Spec, before), before.resource_version),
      )
    }),
    [`GET /v1/${kind}`]: route(`${kind}:read`, {}, async (_, context) =>
      (await context.services.resources(kind).list(context.actor, firstPage)).items.map((one) =>
        show(context, one),
      ),
    ),
    [`GET /v1/${kind}/:id`]: route(`${kind}:read`, byId, async ({ id }, context) =>
      show(context, await get(context, id)),
    ),
    [`DELETE /v1/${kind}/:id`]: route(`${kind}:delete`, byId, async ({ id }, context) => {
      const before = await get(context, id)
      await context.services.resources(kind).delete(context.actor, id)
      return show(context, before)
    }),
  }
}

export const environmentRoutes = routesOf(
  'environment',
  EnvironmentSpec,
  (spec, before) => {
    const retained = { cuda: before?.cuda, driver: before?.driver, 'vm-image': before?.['vm-image'] }
    return {
      ...retained,
      description: spec.description,
      'docker-image': spec.dockerImage ?? spec.image,
      kernel: toKernel(spec),
    }
  },
  ({ id, description, kernel, 'docker-image': dockerImage }, name) => ({
    environmentId: id,
    environmentSpec: { name, description, dockerImage, image: null, kernelSpec: kernelView(kernel) },
  }),
)

const Parameter = z.object({
  name: z.string(),
  description: Text,
  required: optional(Scalar),
  value: optional(Written),
})
const TemplateSpec = z.object({
  author: Text,
  description: Text,
  parameters: optional(z.array(Parameter)),
  experimentSpec: ExperimentSpec,
})

/** Every template has parameters for the size of its roles. */
const isImplicit = (name: string) => /^spec\.\w+\.(replicas|resourceMap\.(cpu|memory))$/.test(name)

function toTemplate({
  experimentSpec,
  parameters: declared = [],
  author,
  description,
}: z.output<typeof TemplateSpec>) {
  const parameters = declared
    .filter(({ name }) => !isImplicit(name))
    .map(({ required, value, ...rest }): TemplateParameter =>
      value === undefined
        ? { ...rest, required: String(required) === 'true' }
        : { ...rest, default: spellingOf(value) },
    )
  const experiment = toExperiment(experimentSpec)
  const roles = Object.entries(experiment.roles).map(([role, task]) => {
    function implicit(field: string, value: Scalar) {
      if (String(value).includes('{{')) return value
      const name = `spec.${roleName(role)}.${field}`
      parameters.push({ name, default: value })
      return `{{${name}}}`
    }
    const cpu = implicit('resourceMap.cpu', task.resources['cpu'] ?? '1')
    const memory = implicit('resourceMap.memory', task.resources['memory'] ?? '1Gi')
    return [
      role,
      {
        ...task,
        replicas: implicit('replicas', task.replicas),
        resources: { ...task.resources, cpu, memory },
      },
    ] as const
  })
  return { author, description, parameters, experiment: { ...experiment, roles: Object.fromEntries(roles) } }
}

export const templateRoutes = routesOf(
  'template',
  TemplateSpec,
  toTemplate,
  ({ id, author = null, description, parameters, experiment }, name) => {
    const values = parameters.map((one): [string, Value] => [
      one.name,
      isImplicit(one.name) ? (one.default ?? null) : `{{${one.name}}}`,
    ])
    return {
      experimentTemplateId: id,
      experimentTemplateSpec: {
        name,
        author,
        description,
        parameters: parameters.map((one) => ({
          name: one.name,
          description: one.description ?? null,
          required: String(!!one.required),
          value: one.default === undefined ? null : wordsOf(one.default).join(),
        })),
        experimentSpec: specView({
          ...experiment,
          roles: fill(experiment, new Map(values)).document['roles'],
        }),
      },
    }
  },
)
