// Derives the documents of children from the document of their parent.
import { fieldErrors } from '../../../contract/index.ts'
import { type Document, merge, omitFields, pickFields } from '../../../contract/flows/document.ts'
import { parseSteps, type Step } from '../../../contract/flows/pipeline.ts'
import { fill, type Scalar, type Written } from '../../../contract/flows/placeholders.ts'
import {
  choiceKey,
  type Sweep,
  SweepFields,
  SweepInput,
  type TrialValues,
  type WrittenDistribution,
} from '../../../contract/flows/sweep.ts'
import { packagesOf, RunKernel, toolsPath } from '../../../contract/kernels/kernel.ts'
import { floatText, spelled } from '../../../contract/grammar/spelling.ts'
import { invalidSpec } from '../template/expand.ts'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import { memoize } from '../../state/core/memoize.ts'
import type { State } from '../../state/state.ts'
import { extremesOf, withoutSeeds } from './search.ts'

/** The fields of a step that only its pipeline reads. */
export const graphFields = ['needs', 'outputs']

/** Returns the steps of a pipeline that has been checked. */
export const stepsOf = memoize((pipeline: Document) => (parseSteps(pipeline) as { steps: Step[] }).steps)

export const inheritedBy = ({ type }: Step, pipeline: Document): Document =>
  omitFields(pipeline, [
    'type',
    'steps',
    'description',
    ...(type === 'sql' ? ['environment', 'image', 'kernel', 'workdir', 'user'] : []),
  ])

/** Throws ProblemError `invalid_spec`. */
export function readSweep(document: Document): Sweep {
  const { data, error } = SweepInput.safeParse(document.sweep ?? {})
  if (error) throw invalidSpec(fieldErrors(error, ['sweep'], SweepFields))
  return data
}

/** Throws ProblemError `invalid_spec`. */
export function trialDocument(sweep: Document, values: TrialValues) {
  const space = SweepFields.parse(sweep.sweep).parameters
  const filled = fill(
    omitFields(sweep, sweep.type === 'sweep' ? ['sweep', 'type'] : ['sweep']),
    new Map(Object.entries(values).map(([name, value]) => [name, asWritten(value, space[name])])),
  )
  if (filled.errors.length) throw invalidSpec(filled.errors)
  return filled
}

/** A choice gets its spelling back. A drawn float is spelled so that no program takes it for an integer or for text. */
function asWritten(value: Scalar, from: WrittenDistribution | undefined): Written {
  if (from?.type === 'choice') return from.values.find((choice) => choiceKey(choice) === value) ?? value
  return typeof value === 'number' && from?.type.endsWith('uniform')
    ? spelled(value, floatText(value))
    : value
}

const samplerPackages: Partial<Record<Sweep['algorithm'], string>> = { cmaes: 'cmaes', qmc: 'scipy' }

/** The sampler runs in the environment of the trials. If that has Optuna already, its kernel installs nothing. */
export function samplerDocument({ nodes }: State, document: Document): Document {
  const sweep = readSweep(document)
  const trial = trialDocument(document, extremesOf(sweep)[0] ?? {}).document
  const hasDocker = nodes.some(({ inventory }) => !!inventory?.runtimes.includes('docker'))
  const packages = ['optuna', samplerPackages[sweep.algorithm] ?? []].flat()
  // An image that gets its Python from conda packages may have none of its own.
  const usesConda = packagesOf(RunKernel.safeParse(trial.kernel).data ?? {}).conda.length > 0
  const sampler = {
    ...pickFields(trial, ['name', 'environment', 'image', 'team', 'queue']),
    ...(hasDocker && { kernel: usesConda ? { dependencies: packages } : { pip: packages }, entrypoint: '' }),
    command: [
      'python3',
      `${hasDocker ? toolsPath : shippedFiles.tools.sweeps}/sweep_sampler.py`,
      JSON.stringify(withoutSeeds(sweep)),
    ],
    resources: { cpu: 0.25, memory: '256Mi' },
    cluster: 'local',
    retries: 5,
  }
  return merge(
    sampler,
    omitFields(SweepFields.parse(document.sweep).sampler ?? {}, ['sweep', 'steps', 'template', 'type']),
  )
}
