// As Docker's default runtime, NVIDIA's runtime gives each step the GPUs that the step's environment asks for.
import { ProblemError } from '../../../contract/index.ts'
import { pairOf, quoted } from './dockerfile.ts'
import type { Step } from './instructions.ts'

const variable = 'NVIDIA_VISIBLE_DEVICES'

const valuesIn = (env: readonly string[]) =>
  env.map(pairOf).flatMap(([name, value = '']) => (name === variable ? [value] : []))

/**
 * Hides the GPUs from every RUN of a stage, and then restores the image's own setting. `first` and `last` are the
 * environments at the start and the end of the stage. Throws ProblemError `invalid_spec`.
 */
export function withHiddenGpus(steps: readonly Step[], first: readonly string[], last = first): Step[] {
  // ENV would replace only one of the values.
  if (valuesIn(first).length > 1)
    throw new ProblemError('invalid_spec', `The base image sets ${variable} twice. Use another image.`)
  return [
    ...steps.flatMap((step) =>
      typeof step.action === 'string' ? step : [{ action: `ENV ${variable}=void` }, step],
    ),
    ...valuesIn(last).map((value) => ({ action: `ENV ${variable}=${quoted(value)}` })),
  ]
}
