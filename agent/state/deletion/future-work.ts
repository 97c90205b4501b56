// Pipelines, sweeps, schedules and templates name inputs and images that are resolved only when they submit a job.
import { type Document, isDocument } from '../../../contract/flows/document.ts'
import { memoize } from '../core/memoize.ts'
import { resourceRefs, workloadRefs } from '../core/references.ts'
import type { ResourceRow, State, WorkloadRow } from '../state.ts'

/** An image, or the name or ID of an experiment. `step` is the top-level step that needs it. */
type Need = { readonly field: 'inputs' | 'image'; readonly name: string; readonly step: Document | undefined }
type FutureUse = { readonly row: WorkloadRow | ResourceRow; readonly name: string }

/** Every deletion reads the documents of all users, so the rest of a larger document is ignored. */
export const maxNamesPerDocument = 2000

export const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [value])

const needsOf = memoize((document: Document): Need[] => {
  const needs: Need[] = []
  let left = maxNamesPerDocument
  const visit = (part: unknown, step: Need['step'], stepNames: readonly Set<unknown>[]): void => {
    if (!isDocument(part) || left-- <= 0) return
    const { inputs = [], after = [], resume = [], image, environment, roles } = part
    for (const input of [inputs, after, resume].flatMap(listOf)) {
      if (left-- <= 0) return
      const text = isDocument(input) ? input.experiment : input
      const name = typeof text === 'string' && /^[^/:]+/.exec(text)?.[0]
      if (name && !stepNames.some((names) => names.has(name))) needs.push({ field: 'inputs', name, step })
    }
    for (const name of [image, isDocument(environment) && environment.image])
      if (typeof name === 'string') needs.push({ field: 'image', name, step })
    if (isDocument(roles)) for (const role of Object.values(roles)) visit(role, step, stepNames)
    if (!part.steps) return
    const steps = listOf(part.steps).filter(isDocument)
    const inner = [...stepNames, new Set(steps.map(({ name }) => name))]
    for (const one of steps) visit(one, step ?? one, inner)
  }
  visit(document, undefined, [])
  return needs
})

/** Whether a pipeline has submitted a step, which is then a workload of its own. */
export const isSubmitted = ({ workloads }: State, row: FutureUse['row'], step: Need['step']): boolean =>
  'tasks' in row &&
  typeof step?.name === 'string' &&
  workloadRefs.has(workloads, `child:${row.id}/${step.name}`)

/** Returns each matching name in this field of an active pipeline or sweep, a schedule or a template, with that row. */
export function futureUses(
  state: State,
  field: Need['field'],
  matches: (name: string) => boolean,
): FutureUse[] {
  const rows = [
    ...workloadRefs.find(state.workloads, 'flow:active'),
    ...['schedule', 'template'].flatMap((kind) => resourceRefs.find(state.resources, `kind:${kind}`)),
  ]
  return rows.flatMap((row) => {
    const document = 'tasks' in row ? row.flow?.document : (row.spec as { experiment: Document }).experiment
    const names = needsOf(document ?? {})
      .filter((need) => need.field === field && matches(need.name) && !isSubmitted(state, row, need.step))
      .map(({ name }) => name)
    return Array.from(new Set(names), (name) => ({ row, name }))
  })
}

export function usersOf(uses: readonly FutureUse[]): { workloads: WorkloadRow[]; resources: ResourceRow[] } {
  const rows = [...new Set(uses.map(({ row }) => row))]
  return {
    workloads: rows.flatMap((row) => ('tasks' in row ? row : [])),
    resources: rows.flatMap((row) => ('tasks' in row ? [] : row)),
  }
}
