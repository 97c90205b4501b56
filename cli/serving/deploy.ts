import { ProblemError } from '../../contract/api/problem.ts'
import { Deployment, type Endpoint, type EndpointInput } from '../../contract/kinds/endpoint.ts'
import { parseHubSource } from '../../contract/serving/hub.ts'
import { importFromHub } from '../connection/hub-import.ts'
import { type RegisterContext, registerModel } from '../commands/serving/register-model.ts'
import { nameFrom } from '../commands/experiments/run.ts'
import type { ModelSource } from './sources.ts'

/** Returns a source's version, and registers it if needed. The agent refuses a download that `endpoint` could not serve. */
export async function modelFor(
  context: RegisterContext,
  endpoint: string,
  body: EndpointInput,
  { name, ref, from }: ModelSource,
): Promise<string> {
  if (from === undefined) return ref
  const { terminal, connection } = context
  const { model, version } =
    typeof from === 'string' && from.startsWith('hf://')
      ? await importFromHub(terminal, connection, name, {
          source: from,
          endpoint: { ...Deployment.parse(body), name: endpoint },
        })
      : await registerModel(context, name, from)
  terminal.err(`Using model ${model}@${version}.\n`)
  return `${model}@${version}`
}

/** A fine-tuned model often has the name of its base, so the base is registered under its full name. */
export const baseSourceOf = (from: string): ModelSource => ({
  name: nameFrom(parseHubSource(from).repository.replace('/', '--')),
  from,
})

/** Creates or updates an endpoint. If the agent misses a base model that is on the hub, it is imported first. */
export async function deploy(
  context: RegisterContext,
  endpoint: string,
  body: EndpointInput,
): Promise<Endpoint> {
  const put = (more = {}) =>
    context.connection.client.call('endpoints.put', { params: { endpoint }, body: { ...body, ...more } })
  try {
    return await put()
  } catch (error) {
    const missing =
      error instanceof ProblemError && error.errors?.find(({ pointer }) => pointer === '/base_model')
    const source = missing ? /hf:\/\/\S+/.exec(missing.message)?.[0] : undefined
    if (!source) throw error
    context.terminal.err(`Importing the base model ${source}.\n`)
    const base_model = await modelFor(context, endpoint, body, baseSourceOf(source)).catch(
      (cause: unknown) => {
        if (!(cause instanceof ProblemError) || cause.code === 'never_fits' || cause.errors) throw cause
        throw new ProblemError(cause.code, `Cannot import the base model ${source}. ${cause.message}`, {
          hint: `If you have its files, add --base-model ./DIRECTORY or --base-model NAME. ${cause.hint}`,
        })
      },
    )
    // The registry does not record branches and tags, so the agent would not find such an import by itself.
    return put(source.includes('@') ? { base_model } : {})
  }
}
