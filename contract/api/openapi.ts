import { z } from 'zod'
import { Problem } from './problem-schema.ts'
import { type ProblemCode, problems } from './problem.ts'
import type { Route } from './route.ts'
import { type RouteId, routes } from './routes.ts'

type Json = Record<string, unknown>

const common: readonly ProblemCode[] = [
  'invalid_request',
  'unauthenticated',
  'forbidden',
  'internal',
  'no_leader',
  'limit_exceeded',
]

/** Returns the OpenAPI 3.1 document, generated from the schemas that validate requests. */
export function openApi(version: string): Json {
  const components: Json = {}
  const paths: Record<string, Json> = {}
  // Replies come first, because they keep a name that a request shares with them.
  for (const { reply } of Object.values<Route>(routes)) if (reply) schemaOf(reply, 'output', components)
  for (const id of Object.keys(routes) as RouteId[]) {
    const route: Route = routes[id]
    const path = `/api/v2${route.path.replace('*}', '}')}`
    paths[path] = { ...paths[path], [route.method.toLowerCase()]: operation(id, route, components) }
  }
  schemaOf(Problem, 'output', components)
  return {
    openapi: '3.1.0',
    info: {
      title: 'submarine-docker-cluster',
      description:
        'Every agent serves this API. Authenticate with a bearer token from POST /api/v2/login, or with an API token. Errors use RFC 9457 problem details, with a stable `code` and a `hint`.',
      version,
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    },
    servers: [{ url: '/' }],
    security: [{ bearer: [] }, { cookie: [] }],
    paths,
    components: {
      schemas: components,
      securitySchemes: {
        bearer: { type: 'http', scheme: 'bearer' },
        cookie: { type: 'apiKey', in: 'cookie', name: 'submarine_login' },
      },
    },
  }
}

function operation(id: RouteId, route: Route, components: Json): Json {
  return {
    operationId: id,
    summary: route.summary,
    tags: [id.split('.')[0]],
    ...(route.access === 'public' ? { security: [] } : {}),
    parameters: parameters(route),
    ...requestBody(route, components),
    responses: { [route.status]: success(route, components), ...failures(route) },
  }
}

function parameters(route: Route): Json[] {
  const inPath = [...route.path.matchAll(/\{(\w+)\*?\}/g)].map(([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: 'string' },
  }))
  const query = route.query
    ? (z.toJSONSchema(route.query, { io: 'input', unrepresentable: 'any', override: adjust }) as {
        properties?: Json
        required?: string[]
      })
    : {}
  const inQuery = Object.entries(query.properties ?? {}).map(([name, schema]) => ({
    name,
    in: 'query',
    required: query.required?.includes(name) ?? false,
    schema,
  }))
  const key = {
    name: 'Idempotency-Key',
    in: 'header',
    required: false,
    schema: { type: 'string', maxLength: 200 },
  }
  const ifMatch = {
    name: 'If-Match',
    in: 'header',
    required: false,
    schema: { type: 'string' },
    description: 'ETag from an earlier response. The request fails if the object has changed since.',
  }
  const isConditional = route.problems.includes('precondition_failed')
  return [...inPath, ...inQuery, ...(route.idempotent ? [key] : []), ...(isConditional ? [ifMatch] : [])]
}

function requestBody(route: Route, components: Json): Json {
  if (route.upload)
    return {
      requestBody: {
        required: true,
        content: { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } },
      },
    }
  if (!route.body) return {}
  const schema = schemaOf(route.body, 'input', components)
  const types = ['application/json', ...(route.method === 'PATCH' ? ['application/merge-patch+json'] : [])]
  return {
    requestBody: { required: true, content: Object.fromEntries(types.map((type) => [type, { schema }])) },
  }
}

/** The response headers of a `consistency=local` read. */
const localHeaders: Json = {
  'Submarine-Consistency': {
    description:
      'The response comes from this agent’s local state, which may be stale. `local`: the request asked for that. `stale`: the agent has no leader.',
    schema: { enum: ['local', 'stale'] },
  },
  'Submarine-Applied-Index': {
    description: 'Resource version of the local state.',
    schema: { type: 'integer' },
  },
  'Submarine-Age': {
    description:
      'Seconds since the local state was last known to be up to date with the leader, or `unknown` if it has not been since the agent started.',
    schema: { oneOf: [{ type: 'integer' }, { const: 'unknown' }] },
  },
}

function success(route: Route, components: Json): Json {
  const headers = route.query && 'consistency' in route.query.shape ? { headers: localHeaders } : {}
  const description = route.summary
  if (route.stream === 'bytes')
    return {
      description,
      content: { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } },
    }
  if (!route.reply) return { description }
  const type = route.stream === 'events' ? 'text/event-stream' : 'application/json'
  return {
    description,
    ...headers,
    content: { [type]: { schema: schemaOf(route.reply, 'output', components) } },
  }
}

function failures(route: Route): Json {
  const byStatus = Map.groupBy(new Set([...common, ...route.problems]), (code) => problems[code][0])
  return Object.fromEntries(
    [...byStatus].map(([status, codes]) => [
      status,
      {
        description: codes.join(', '),
        content: { 'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } } },
      },
    ]),
  )
}

function adjust({ jsonSchema }: { jsonSchema: z.core.JSONSchema.BaseSchema }): void {
  // Zod means an immutable value, but OpenAPI would tell clients to leave the field out of requests.
  delete jsonSchema.readOnly
  // Without this format, generated clients use 32 bits, which cannot hold a size of 2 GiB.
  if (jsonSchema.type === 'integer' && (jsonSchema.maximum ?? 0) >= 2 ** 31) jsonSchema.format = 'int64'
}

/**
 * Returns the JSON Schema of a zod type, and adds its named parts to `components`. If a reply requires fields of a part
 * that a request may omit, the request's version is named NAMEInput.
 */
function schemaOf(type: z.ZodType, io: 'input' | 'output', components: Json): Json {
  const {
    $defs,
    $schema: _schema,
    ...schema
  } = z.toJSONSchema(type, { io, unrepresentable: 'any', override: adjust, reused: 'inline' }) as Json & {
    $defs?: Json
  }
  const id = schema.id
  const named = { ...$defs, ...(typeof id === 'string' && { [id]: schema }) } as Record<string, Json>
  const requiredOf = (definition: unknown) => String((definition as Json | undefined)?.required)
  const nameOf = (name: string) =>
    name in components && requiredOf(components[name]) !== requiredOf(named[name]) ? `${name}Input` : name
  const referenceTo = (name: string) => `#/components/schemas/${nameOf(name)}`
  const rewrite = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(rewrite)
    if (typeof value !== 'object' || value === null) return value
    return Object.fromEntries(
      Object.entries(value)
        .filter(([key]) => key !== 'id' || typeof (value as Json).id !== 'string')
        .map(([key, inner]) => [
          key,
          key === '$ref' && typeof inner === 'string'
            ? inner.replace(/^#\/\$defs\/(.*)/, (_, name: string) => referenceTo(name))
            : rewrite(inner),
        ]),
    )
  }
  for (const [name, definition] of Object.entries(named)) components[nameOf(name)] ??= rewrite(definition)
  return typeof id === 'string' ? { $ref: referenceTo(id) } : (rewrite(schema) as Json)
}
