// Pipelines, sweeps, schedules and templates name inputs and images that are resolved only when they submit a job.
import { type Document, isDocument } from '../../contract/flows/document.ts'
import type { Dependants } from './dependants.ts'
import { memoize } from './memoize.ts'
import { resourceRefs, workloadRefs } from './references.ts'
import type { ResourceRow, State, WorkloadRow } from './state.ts'

/** An image, or the name or ID of an experiment. */
type Need = { readonly field: 'inputs' | 'image'; readonly name: string }
type FutureUse = { readonly row: WorkloadRow | ResourceRow; readonly name: string }

const stepsOf = ({ steps }: Document) => [steps].flat().filter(isDocument)

const ownNeeds = memoize(({ inputs, image, environment }: Document): Need[] => [
  ...[inputs].flat().flatMap((input) => {
    const text = isDocument(input) ? input.experiment : input
    return typeof text === 'string' ? ({ field: 'inputs', name: text.split(/[/:]/)[0] ?? '' } as const) : []
  }),
  ...[image, isDocument(environment) && environment.image].flatMap((name) =>
    typeof name === 'string' ? ({ field: 'image', name } as const) : [],
  ),
])

function needsOf(document: Document, steps = stepsOf(document)): Need[] {
  const stepNames = new Set(stepsOf(document).map(({ name }) => name))
  const roles = isDocument(document.roles) ? Object.values(document.roles).filter(isDocument) : []
  const ofSteps = steps
    .flatMap(allNeeds)
    .filter(({ field, name }) => field !== 'inputs' || !stepNames.has(name))
  return [...[document, ...roles].flatMap(ownNeeds), ...ofSteps]
}
const allNeeds: (document: Document) => Need[] = memoize((document: Document) => needsOf(document))

/** A step that has been submitted is a workload of its own. */
function remainingNeeds({ workloads }: State, { id, flow }: WorkloadRow): Need[] {
  const isPending = ({ name }: Document) => !workloadRefs.has(workloads, `child:${id}/${String(name)}`)
  return flow ? needsOf(flow.document, stepsOf(flow.document).filter(isPending)) : []
}

/** Returns each name in this field of an active pipeline or sweep, a schedule or a template, with that row. */
export function futureUses(state: State, field: Need['field']): FutureUse[] {
  const rows = [
    ...workloadRefs.find(state.workloads, 'flow:active'),
    ...['schedule', 'template'].flatMap((kind) => resourceRefs.find(state.resources, `kind:${kind}`)),
  ]
  return rows.flatMap((row) => {
    const needs =
      'tasks' in row
        ? remainingNeeds(state, row)
        : allNeeds((row.spec as { experiment: Document }).experiment)
    return needs.filter((need) => need.field === field).map(({ name }) => ({ row, name }))
  })
}

export const usersOf = (uses: readonly FutureUse[]): Dependants => ({
  workloads: uses.flatMap(({ row }) => ('tasks' in row ? row : [])),
  resources: uses.flatMap(({ row }) => ('tasks' in row ? [] : row)),
})
