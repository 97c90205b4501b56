import { type Document, isDocument } from '../../../contract/flows/document.ts'
import { type Actor, fieldErrors } from '../../../contract/index.ts'
import { After } from '../../../contract/workload/after.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { resolveAfter } from '../../api/workloads/after.ts'
import { invalidSpec } from '../template/expand.ts'

/**
 * Replaces the names of awaited jobs by IDs, in `after` and `inputs`. By the time that a step or trial is submitted, a
 * name could mean a newer job, or the flow itself. Throws ProblemError `invalid_spec`.
 */
export async function pinAfter(deps: ServiceDeps, actor: Actor, document: Document): Promise<Document> {
  const { data: names, error } = After.safeParse(document.after)
  if (error) throw invalidSpec(fieldErrors(error, ['after']))
  if (!names) return document
  const after = await resolveAfter(deps, actor, names)
  const pin = (input: unknown): unknown => {
    if (isDocument(input)) return { ...input, experiment: pin(input.experiment) }
    return String(input).replace(/^[^/:]+/, (name) => after[names.indexOf(name)] ?? name)
  }
  return { ...document, after, ...(Array.isArray(document.inputs) && { inputs: document.inputs.map(pin) }) }
}
