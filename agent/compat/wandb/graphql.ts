import { randomUUID } from 'node:crypto'
import {
  buildSchema,
  type DocumentNode,
  execute,
  FieldsOnCorrectTypeRule,
  getOperationAST,
  GraphQLError,
  Kind,
  KnownArgumentNamesRule,
  KnownTypeNamesRule,
  type OperationDefinitionNode,
  OperationTypeNode,
  parse as parseQuery,
  type SelectionSetNode,
  validate,
  visit,
} from 'graphql'
import { z } from 'zod'
import { ProblemError } from '../../../contract/index.ts'
import { parse } from '../mlflow/route.ts'
import { type Context, type QueryContext, unsupported, wandbCaller } from './context.ts'
import { wandbError } from './errors.ts'
import { rootValue, typeDefinitions } from './schema.ts'

const schema = buildSchema(typeDefinitions)
/** The other rules add nothing to what execution checks, and some take quadratic time. */
const rules = [FieldsOnCorrectTypeRule, KnownArgumentNamesRule, KnownTypeNamesRule]
const mostTokens = 2000
const mostFields = 250
const mostLevels = 14
const mostAliases = 4
/** Introspection through these fields is recursive. Clients ask only for the names of fields. */
const recursive = new Set(['__schema', 'type', 'interfaces', 'possibleTypes'])
/** A query can have one of these, so it cannot ask for the history of every run in a list. */
const costly = new Set(['models', 'runs', 'history', 'events', 'sampledHistory', 'files', 'outputArtifacts'])
/** Each of these can take 32 MiB until the client has read the response, so a query cannot repeat them either. */
const histories = new Set(['history', 'events', 'sampledHistory'])
const reads = new Set<unknown>(['models', 'runs', 'runCount', 'run'])

const Request = z.object({
  query: z.string().max(20_000),
  variables: z.record(z.string(), z.unknown()).nullish(),
  operationName: z.string().nullish(),
})

const alternatives: readonly (readonly [RegExp, what: string, hint: string])[] = [
  [/sweep|createAgent|Heartbeat/i, "wandb's sweeps", 'Use `submarine sweep`.'],
  [/queue|launch/i, 'wandb launch', 'Use `submarine run`.'],
  [/link|registr|organization/i, "wandb's registry", 'Log the artifact, and use `submarine model register`.'],
  [/artifact|aliases/i, 'changing or listing artifacts', 'Log a new version, or use `submarine runs files`.'],
  [
    /^(UpsertBucket|DeleteRun|UpdateRunState|StopRun|deleteFiles)$/,
    'changing or deleting runs with wandb.Api()',
    'Use the console, `submarine runs`, or `wandb.init(id=ID, resume="must")`.',
  ],
  [/rewind/i, 'rewinding runs', 'Use `resume="allow"`, or start a new run.'],
]

/**
 * Returns the response as an object or as JSON. A query for a history or a list of runs first waits for `reserveMemory`.
 * Throws the ProblemError of a resolver, `forbidden`, `too_large` or `invalid_request`.
 */
export async function answerQuery(
  body: unknown,
  context: Context,
  reserveMemory: () => Promise<void>,
): Promise<object | string> {
  const { query, variables, operationName } = parse(Request, body)
  const document = documentOf(query)
  const operation = getOperationAST(document, operationName || undefined)
  if (!operation) throw new ProblemError('invalid_request', 'Expected one GraphQL operation.')
  if (operation.operation !== OperationTypeNode.QUERY) wandbCaller(context, context.actor, 'project:log')
  const isUpdate = operation.name?.value === 'UpsertBucket' && variables?.id && !query.includes('$name')
  if (isUpdate || validate(schema, document, rules, { maxErrors: 1, hideSuggestions: true }).length)
    return refusal(unsupportedCall(operation))
  const lists = checkSize(document, operation.selectionSet)
  if (lists.has('runs') || !lists.isDisjointFrom(histories)) await reserveMemory()
  const marker = randomUUID()
  const embedded: string[] = []
  const contextValue: QueryContext = {
    ...context,
    embed: (json) => `${marker}${embedded.push(json) - 1}`,
    // Clients that parse the response in Go always send this field, and those that use Python never do.
    readsNaN: operationName === undefined,
  }
  const { data, errors: [error] = [] } = await execute({
    schema,
    document,
    rootValue,
    contextValue,
    operationName: operation.name?.value,
    variableValues: variables,
  })
  if (!error)
    return JSON.stringify({ data }).replaceAll(
      new RegExp(`"${marker}(\\d+)"`, 'g'),
      (_, at) => embedded[Number(at)] ?? '',
    )
  const { originalError: cause, path } = error
  if (!cause || cause instanceof GraphQLError || !path)
    throw new ProblemError('invalid_request', error.message.slice(0, 500))
  if (
    cause instanceof ProblemError &&
    path.some((name) => reads.has(name)) &&
    (wandbError(cause).status === 400 || cause.code === 'data_damaged')
  )
    return refusal(cause)
  // The status tells the client whether to retry, so one failure fails the request.
  throw cause
}

/** This has the status 200, because older clients show only the status of a failed request that reads runs. */
const refusal = (problem: ProblemError) => wandbError(problem).body

function unsupportedCall(operation: OperationDefinitionNode): ProblemError {
  const name = operation.name?.value.slice(0, 100) ?? ''
  const [, what, hint] = alternatives.find(([pattern]) => pattern.test(name)) ?? []
  return unsupported(
    what ?? `the wandb call ${name}`.trim(),
    hint ?? 'See /docs/guide/wandb in the console for the supported calls.',
  )
}

function documentOf(query: string): DocumentNode {
  try {
    // The resolvers validate variables, so their many types need not be in the schema.
    const type = { kind: Kind.NAMED_TYPE, name: { kind: Kind.NAME, value: 'JSON' } } as const
    const document = parseQuery(query, { maxTokens: mostTokens, noLocation: true })
    return visit(document, { VariableDefinition: (node) => ({ ...node, type }) })
  } catch (cause) {
    throw new ProblemError('invalid_request', `Invalid GraphQL: ${(cause as Error).message.slice(0, 200)}`)
  }
}

/**
 * Limits a query with its fragments expanded, and returns its costly fields. Without aliases, a field is resolved once
 * however often it is named.
 */
function checkSize({ definitions }: DocumentNode, top: SelectionSetNode): Set<string> {
  const fragments = new Map(
    definitions.flatMap((one) =>
      one.kind === Kind.FRAGMENT_DEFINITION ? [[one.name.value, one] as const] : [],
    ),
  )
  let fields = 0
  let aliases = 0
  const lists = new Set<string>()
  const count = (set: SelectionSetNode | undefined, level: number) => {
    for (const one of set?.selections ?? []) {
      const isField = one.kind === Kind.FIELD
      // An alias below the top could repeat the work for each item of a list.
      if (isField && one.alias) aliases += level === 1 && one.name.value === '__type' ? 1 : mostAliases
      if (
        ++fields > mostFields ||
        level > mostLevels ||
        aliases > mostAliases ||
        (isField && histories.has(one.name.value) && lists.size > 0) ||
        (isField && costly.has(one.name.value) && lists.add(one.name.value).size > 1) ||
        (isField && recursive.has(one.name.value))
      )
        throw new ProblemError('too_large', 'The GraphQL query is too large or too deep.')
      count(
        (one.kind === Kind.FRAGMENT_SPREAD ? fragments.get(one.name.value) : one)?.selectionSet,
        level + Number(isField),
      )
    }
  }
  count(top, 1)
  return lists
}
