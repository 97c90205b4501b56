// The graph of a pipeline. The rest of each step is a document of its own.
import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { type FieldError, fieldErrors } from '../api/problem-schema.ts'
import { nearest } from '../grammar/nearest.ts'
import { ArtifactPath, line, Name } from '../grammar/text.ts'
import { refPattern } from '../kinds/define.ts'
import { endpointKind } from '../kinds/endpoint.ts'
import { ModelVersionFields } from '../kinds/model.ts'
import { everyTask, outputsInput } from '../workload/inputs.ts'
import type { Document } from './document.ts'

/** A step finds the outputs of each step that it needs in a subdirectory of this one. */
export const inputsPath = '/inputs'

const StepName = Name.max(40, 'expected at most 40 characters')
const Ref = z.string({ error: 'expected a name' }).regex(refPattern, 'expected NAME or OWNER/NAME')

const Step = z.looseObject({
  name: StepName.describe('Name of the step, unique in the pipeline.'),
  needs: z
    .array(StepName, 'expected a list of steps, such as [train]')
    .max(limits.pipelineSteps)
    .default([])
    .describe('Steps that must succeed first. Their outputs are in /inputs/STEP.'),
  outputs: z
    .array(ArtifactPath)
    .max(32)
    .default([])
    .describe('Files or directories that the step must save. Other steps can name them as STEP/PATH.'),
  inputs: outputsInput.inputs,
  from: line(1000).optional().describe('For the type register: the files of the model, as STEP[/PATH].'),
})
export type Step = z.output<typeof Step>

export const Steps = z
  .array(Step, 'expected a list of steps')
  .min(1, 'expected at least one step')
  .max(limits.pipelineSteps, `expected at most ${limits.pipelineSteps} steps`)

/** The steps that the cluster performs itself, without a task. */
export const actionSteps = {
  register: ModelVersionFields.extend({
    model: Ref.describe('The model that gets the version.'),
    from: z
      .string({ error: 'expected STEP or STEP/PATH' })
      .describe('The files of the model, as STEP[/PATH].'),
  }),
  deploy: endpointKind.input.extend({ endpoint: Ref.describe('The endpoint to create or update.') }),
}
export const isAction = (type: unknown): type is keyof typeof actionSteps =>
  type === 'register' || type === 'deploy'

/** Splits `EXPERIMENT[/PATH]`. */
export function splitOutput(text: string): { experiment: string; path?: string } {
  const [experiment = '', path] = text.split(/\/(.*)/s, 2)
  return { experiment, ...(path && { path }) }
}

/** Reads the steps of a pipeline. `needs` then also has the steps that `inputs`, `resume` and `from` name. */
export function parseSteps({ steps: input }: Document): { steps: Step[] } | { errors: FieldError[] } {
  const { data: steps, error } = Steps.safeParse(input)
  if (error) return { errors: fieldErrors(error, ['steps']) }
  const byName = new Map(steps.toReversed().map((step) => [step.name, step]))
  const errors: FieldError[] = []
  for (const [at, step] of steps.entries()) {
    const refuse = (field: string, message: string) =>
      errors.push({ pointer: `/steps/${at}/${field}`, message })
    if (byName.get(step.name) !== step) refuse('name', `another step is also named ${step.name}`)
    if ([step.after].flat().some((name) => byName.has(name as string)))
      refuse('after', 'names a step of this pipeline; use "needs" for that')
    const references = referencesOf(step).filter(
      ({ field, experiment }) =>
        byName.has(experiment) || !(field.startsWith('inputs') && experiment.startsWith('exp-')),
    )
    for (const { field, experiment, path } of references) {
      const fault = errors.length < 20 && faultOfReference(byName, experiment, path)
      if (fault) refuse(field, fault)
    }
    const resumed = step.resume === step.name ? undefined : byName.get(step.resume as string)
    step.needs = [...new Set(references.map(({ experiment }) => experiment).concat(resumed?.name ?? []))]
  }
  if (errors.length) return { errors }
  const cycle = findCycle(byName)
  if (!cycle) return { steps }
  const at = steps.findIndex(({ name }) => name === cycle[0])
  return {
    errors: [{ pointer: `/steps/${at}/needs`, message: `the steps form a cycle: ${cycle.join(' needs ')}` }],
  }
}

const referencesOf = ({
  needs,
  inputs = [],
  from,
}: Step): { field: string; experiment: string; path?: string | undefined }[] => [
  ...needs.map((experiment, at) => ({ field: `needs/${at}`, experiment })),
  ...inputs.map((input, at) => ({ field: `inputs/${at}`, ...input })),
  ...(from === undefined ? [] : [{ field: 'from', ...splitOutput(from) }]),
]

function faultOfReference(steps: ReadonlyMap<string, Step>, name: string, given = '') {
  // The files of an array's tasks can be taken apart.
  const path = `${given}/`.startsWith(`${everyTask}/`) ? given.slice(everyTask.length + 1) : given
  const { outputs } = steps.get(name) ?? {}
  if (!outputs) {
    const meant = nearest(name, steps.keys())
    return `unknown step ${name}${meant ? `; did you mean ${meant}?` : ''}`
  }
  if (!path || outputs.some((output) => `${path}/`.startsWith(`${output}/`))) return undefined
  return `step ${name} has no output ${path}; ${outputs.length ? `its outputs are ${outputs.join(', ').slice(0, 200)}` : `declare it there with "outputs: [${path}]"`}`
}

function findCycle(steps: ReadonlyMap<string, Step>): string[] | undefined {
  const checked = new Set<string>()
  function visit(names: Iterable<string>, trail: readonly string[]): string[] | undefined {
    for (const name of names) {
      if (checked.has(name)) continue
      if (trail.includes(name)) return [...trail.slice(trail.indexOf(name)), name]
      const cycle = visit(steps.get(name)?.needs ?? [], [...trail, name])
      if (cycle) return cycle
      checked.add(name)
    }
    return undefined
  }
  return visit([...steps.keys()].reverse(), [])
}
