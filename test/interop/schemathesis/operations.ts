import { z } from 'zod'
import { mlflowRoutes } from '../../../agent/compat/mlflow/index.ts'
import { submarineRoutes } from '../../../agent/compat/submarine/index.ts'
import { openApi } from '../../../contract/index.ts'
import { locate } from '../../unit/permissions/compat-calls.ts'

type Values = Readonly<Record<string, unknown>>
interface Definition {
  readonly parameters: { name: string; in: string; schema: unknown }[]
  readonly requestBody?: { content: Record<string, object> }
  readonly responses?: object
  readonly operationId?: string
}
export interface Example {
  /** The values of the parameters. Those that the operation lacks are ignored. */
  readonly path: Values
  readonly query: Values
  readonly body?: unknown
  /** A raw body, sent instead of JSON. */
  readonly bytes?: Uint8Array | undefined
}
export interface Operation {
  /** Such as `nodes.list`, or the key in a compatibility API's table. */
  readonly id: string
  /** Such as `GET /api/v2/nodes`. */
  readonly name: string
  readonly definition: Definition
}

const native = openApi('0')
const anyResponse = { default: { description: '' } }
/** Schemathesis rejects these valid schemas, which have a tuple and a pattern with a lookahead. */
const unreadableReplies = ['nodes.load', 'watch']
const inference = z.object({ model: z.string(), stream: z.boolean().optional(), input: z.unknown() })
/** The routes that are in no table. The gateway passes every POST below /v1 on to a replica. */
const others = {
  'POST /api/auth/token': z.object({ username: z.string(), password: z.string() }),
  'GET /mlflow/health': z.object(),
  'GET /mlflow/version': z.object(),
  'GET /mlflow/api/3.0/mlflow/server-info': z.object(),
  'GET /gateway/v1/models': z.object(),
  'GET /gateway/v1/models/:model': z.object(),
  'POST /gateway/v1/chat/completions': inference,
  'POST /gateway/v1/:rest': inference,
  'POST /gateway/endpoints/admin/:model/:rest': inference,
}

/**
 * Pins a parameter, so that valid requests name an existing object. Invalid requests still try other values.
 */
const pinned = (value: unknown, schema: unknown) => (value === undefined ? schema : { enum: [value] })

/** Describes a route whose schema joins its path parameters with its query or body. */
function describe(id: string, route: string, fields: z.ZodType, values: Values): Operation {
  const name = route
    .replace('artifacts/*', `artifacts/${String(values['path'])}/*`)
    .replace('*', ':rest')
    .replaceAll(/:(\w+)/g, '{$1}')
  const inPath = Array.from(name.matchAll(/\{(\w+)\}/g), ([, key = '']) => key)
  const json = z.toJSONSchema(fields, { io: 'input', unrepresentable: 'any', metadata: z.registry() })
  // Node closes the connection if a URL exceeds 16 KiB.
  for (const field of Object.values(name.startsWith('GET') ? (json.properties ?? {}) : {}))
    if (typeof field === 'object' && field.maxLength) field.maxLength = Math.min(field.maxLength, 500)
  const rest = Object.entries(json.properties ?? {})
    .filter(([key]) => key !== '*' && !inPath.includes(key))
    .map(([key, schema]) => ({
      name: key,
      in: 'query',
      schema: pinned(values[key], schema),
      required: key in values || !!json.required?.includes(key),
    }))
  const parameters = inPath.map((key) => ({
    name: key,
    in: 'path',
    required: true,
    schema: pinned(values[key], { type: 'string' }),
  }))
  const schema = {
    type: 'object',
    properties: Object.fromEntries(rest.map((field) => [field.name, field.schema])),
    required: rest.filter((field) => field.required).map((field) => field.name),
  }
  const withBody = {
    parameters,
    requestBody: { required: true, content: { 'application/json': { schema } } },
  }
  return {
    id,
    name,
    definition: name.startsWith('GET') ? { parameters: [...parameters, ...rest] } : withBody,
  }
}

/** Returns every operation of the OpenAPI document, of both compatibility APIs and of the gateway. */
export function operationsFor(values: Record<'native' | 'mlflow' | 'submarine', Values>): Operation[] {
  const fromTable = (routes: Record<string, { schema: z.ZodType }>, known: Values) =>
    Object.entries(routes).map(([key, { schema }]) =>
      describe(key, Object.values(locate(key)).join(' '), schema, known),
    )
  const fromDocument = Object.entries(native.paths as Record<string, Record<string, Definition>>).flatMap(
    ([path, methods]) =>
      Object.entries(methods).map(([method, definition]) => {
        // The node must stay cordoned.
        const known: Values = {
          node: ['get', 'patch'].includes(method) ? 'host-1' : 'other',
          ...values.native,
        }
        const parameters = definition.parameters.map((one) =>
          one.in === 'path' ? { ...one, schema: pinned(known[one.name], one.schema) } : one,
        )
        const name = `${method.toUpperCase()} ${path}`
        return { id: definition.operationId ?? '', name, definition: { ...definition, parameters } }
      }),
  )
  return [
    ...Object.entries(others).map(([route, schema]) => describe(route, route, schema, { model: 'chat' })),
    ...fromTable(mlflowRoutes, { ...values.mlflow, value: undefined, description: undefined }),
    ...fromTable(submarineRoutes, values.submarine),
    ...fromDocument,
  ]
}

/** Adds an example to an operation. Schemathesis downloads a raw body from the URL that `urlOf` returns for it. */
export function withExample(
  operation: Operation,
  { path, query, body = {}, bytes }: Example,
  urlOf: (bytes: Uint8Array) => string,
): Operation {
  const { parameters, requestBody } = operation.definition
  const example = bytes ? { examples: { bytes: { externalValue: urlOf(bytes) } } } : { example: body }
  // Further media types, such as that of a merge patch, would repeat the request.
  const [type = '', media] = Object.entries(requestBody?.content ?? {})[0] ?? []
  const definition = {
    ...operation.definition,
    ...(unreadableReplies.includes(operation.id) && { responses: anyResponse }),
    parameters: parameters.map((one) => ({
      ...one,
      example: one.in === 'path' ? String(path[one.name]) : query[one.name],
    })),
    ...(requestBody && { requestBody: { ...requestBody, content: { [type]: { ...media, ...example } } } }),
  }
  return { ...operation, definition }
}

export function documentOf(operations: readonly Operation[]): object {
  const paths: Record<string, object> = {}
  for (const { name, definition } of operations) {
    const [method = '', path = ''] = name.split(' ')
    paths[path] = {
      ...paths[path],
      [method.toLowerCase()]: { responses: anyResponse, ...definition },
    }
  }
  return { ...native, security: [], paths }
}
