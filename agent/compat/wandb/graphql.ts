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
  parse as parseQuery,
  type SelectionSetNode,
  validate,
  visit,
} from 'graphql'
import { z } from 'zod'
import { ProblemError } from '../../../contract/index.ts'
import { parse } from '../mlflow/route.ts'
import { type Context, unsupported } from './context.ts'
import { wandbError } from './errors.ts'
import { rootValue, typeDefinitions } from './schema.ts'

const schema = buildSchema(typeDefinitions)
/** The other rules add nothing to what execution checks, and some take quadratic time. */
const rules = [FieldsOnCorrectTypeRule, KnownArgumentNamesRule, KnownTypeNamesRule]
const [mostTokens, mostFields, mostLevels, mostAliases] = [2000, 250, 14, 4]
/** Introspection through these fields is recursive. Clients ask only for the names of fields. */
const recursive = new Set(['__schema', 'type', 'interfaces', 'possibleTypes'])

const Request = z.object({
  query: z.string().max(20_000),
  variables: z.record(z.string(), z.unknown()).nullish(),
  operationName: z
    .string()
    .nullish()
    .transform((name) => name || undefined),
})

const alternatives: readonly (readonly [RegExp, what: string, hint: string])[] = [
  [/sweep|createAgent|Heartbeat/i, "wandb's sweeps", 'Use `submarine sweep`.'],
  [/queue|launch/i, 'wandb launch', 'Use `submarine run`.'],
  [/link|registr|organization/i, "wandb's registry", 'Log the artifact, and use `submarine model register`.'],
  [/artifact|aliases/i, 'changing or listing artifacts', 'Log a new version, or use `submarine runs files`.'],
  [/rewind/i, 'rewinding runs', 'Use `resume="allow"`, or start a new run.'],
]

/** Answers a GraphQL request. Throws the ProblemError of a resolver, `too_large` or `invalid_request`. */
export async function answerQuery(body: unknown, context: Context): Promise<object> {
  const { query, variables, operationName } = parse(Request, body)
  const document = documentOf(query)
  const operation = getOperationAST(document, operationName)
  if (!operation) throw new ProblemError('invalid_request', 'Expected one GraphQL operation.')
  if (validate(schema, document, rules, { maxErrors: 1, hideSuggestions: true }).length) {
    const name = operation.name?.value.slice(0, 100) ?? ''
    const [, what, hint] = alternatives.find(([pattern]) => pattern.test(name)) ?? []
    const refusal = unsupported(
      what ?? `the wandb call ${name}`.trim(),
      hint ??
        'It stores runs and artifacts. Read them in the console, or with `submarine runs` or the Python SDK.',
    )
    // Older clients show only the status of a failed request that reads runs.
    return wandbError(refusal).body
  }
  checkSize(document, operation.selectionSet)
  const { data, errors: [error] = [] } = await execute({
    ...{ schema, document, operationName, rootValue },
    contextValue: context,
    variableValues: variables,
  })
  if (!error) return { data }
  // The status tells the client whether to retry, so one failure fails the request.
  if (error.originalError && !(error.originalError instanceof GraphQLError) && error.path)
    throw error.originalError
  throw new ProblemError('invalid_request', error.message.slice(0, 500))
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

/** Limits a query with its fragments expanded. Without aliases, a field is resolved once however often it is named. */
function checkSize({ definitions }: DocumentNode, top: SelectionSetNode): void {
  const fragments = new Map(
    definitions.flatMap((one) =>
      one.kind === Kind.FRAGMENT_DEFINITION ? [[one.name.value, one] as const] : [],
    ),
  )
  let [fields, aliases] = [0, 0]
  const count = (set: SelectionSetNode | undefined, level: number) => {
    for (const one of set?.selections ?? []) {
      const isField = one.kind === Kind.FIELD
      // An alias below the top could repeat the work for each item of a list.
      if (isField && one.alias) aliases += level === 1 && one.name.value === '__type' ? 1 : mostAliases
      if (
        ++fields > mostFields ||
        level > mostLevels ||
        aliases > mostAliases ||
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
}
