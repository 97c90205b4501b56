import { ProblemError } from '../../../contract/index.ts'
import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ServingRuntime } from '../../../contract/serving/runtimes.ts'
import type { ResolvedModel } from '../../state/models.ts'
import { servingRuntimeOf, servingRuntimes } from './rules/runtime-catalog.ts'
import type { State } from '../../state/state.ts'

export const refusal = (pointer: string, message: string, hint: string) =>
  new ProblemError('invalid_spec', undefined, { errors: [{ pointer, message }], hint })

const useScript =
  'Use --script with a Python file that defines load() and predict(), as a PyTorch state_dict or checkpoint requires. To run your own server, use --runtime container.'

/** Returns the runtime of a deployment. Throws ProblemError `invalid_spec` if there is none that can run it. */
export function chooseRuntime(
  state: State,
  source: Deployment,
  model: ResolvedModel | undefined,
): ServingRuntime {
  const { script, command } = source
  const loader = model && servingRuntimes(state).find(({ formats }) => formats.includes(model.format))?.name
  const name = source.runtime ?? (script ? 'python' : command !== undefined || !model ? 'container' : loader)
  if (name === undefined) throw refusal('/model', `no runtime can load ${model?.id} by itself`, useScript)
  const runtime = servingRuntimeOf(state, name)
  if (!runtime)
    throw refusal('/runtime', `runtime ${name} not found`, 'See `submarine endpoint runtime list`.')

  const words = [command ?? runtime.command, source.args ?? [], Object.values(runtime.env)].flat().join(' ')
  if (script && !source.code)
    throw refusal('/code', `expected the code that contains ${script}`, "Upload the script's directory.")
  if (script && !words.includes('{script}'))
    throw refusal(
      '/script',
      `the command of runtime ${name} runs no script`,
      'Omit --runtime and the command.',
    )
  if (script) return runtime
  if (!model && /(?<!\$)\{model(_dir)?\}/.test(words))
    throw refusal('/model', `the command of runtime ${name} needs a model`, 'See `submarine model list`.')
  // The format `other` may be one that the runtime knows and the registry does not.
  const loads =
    !model || model.format === 'other' || !runtime.formats.length || runtime.formats.includes(model.format)
  if (loads || command !== undefined) return runtime
  throw refusal(
    '/runtime',
    `runtime ${name} loads ${runtime.formats.join(', ')} models, but the format of ${model.id} is ${model.format}`,
    loader ? `Omit --runtime to use ${loader}.` : useScript,
  )
}
