import type { Rerun } from '../../../../contract/api/routes/resume.ts'
import { storageUrls } from '../../../../contract/data/url.ts'
import { type Document, isDocument, merge } from '../../../../contract/flows/document.ts'
import { type Actor, isFinal, ProblemError, type WorkloadSpec } from '../../../../contract/index.ts'
import { checkNotHandedOver, notOwnExperiment } from '../../../../contract/workload/own-name.ts'
import { rerunInput } from '../../../../contract/workload/spec-to-input.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import type { TaskRow, WorkloadRow } from '../../../state/state.ts'
import { documentToRepeat } from '../../../state/workloads/flows.ts'
import { userOf } from '../../access/actors.ts'
import { authorize, findExperiment, isOthersName, tasksOf } from '../../access/authorize.ts'
import { withOverrides } from '../resume/continuation.ts'
import { checkRerunLevel } from './earlier-job.ts'

/**
 * Returns the document that repeats an experiment with these changes. Its submission checks the actor's access to all
 * that it names. Throws ProblemError `not_found`, `conflict` or `invalid_request`.
 */
export async function rerunDocument(
  cluster: Cluster,
  actor: Actor,
  ref: string,
  { failed, spec: given = {} }: Rerun,
): Promise<Document> {
  await cluster.barrier()
  const { row, state } = await findExperiment(cluster, actor, 'experiment:read', ref, 'local')
  authorize(actor, 'experiment:create')
  checkNotHandedOver(row)
  if (isOthersName(actor, ref, row)) throw notOwnExperiment(row)
  checkRerunLevel(state)
  const tasks = tasksOf(state, row)
  if (!row.flow && !tasks.length) throw new ProblemError('conflict', `${row.name} has no spec of its own.`)
  const spec = failed ? failedPart(row, tasks) : row.spec
  const base: Document = row.flow
    ? { ...documentToRepeat(row.flow, row.awaits_jobs), rerun: row.id }
    : rerunInput({ id: row.id, spec, tasks })
  checkUnambiguous(row, base, given)
  checkNoAccessGiven(row, userOf(actor), base)
  return row.flow ? merge(base, given) : withOverrides(base, withGpuNeeds(given, base), row)
}

/** The names in another user's job would mean the caller's own secrets and files. */
function checkNoAccessGiven(row: WorkloadRow, user: string, base: Document): void {
  const used = row.owner === user ? undefined : accessIn(base)
  if (used)
    throw new ProblemError('conflict', `${row.id} would run the code of ${row.owner} with your ${used}.`, {
      hint: `Review the output of \`submarine experiment spec ${row.id}\`, add the line \`rerun: ${row.id}\`, and submit it.`,
    })
}

const accessFields = ['secret', 'secrets', 'volumes', 'home', 'storages', 'call_endpoints']

function accessIn(value: unknown): string | undefined {
  if (typeof value === 'string') return value.match(storageUrls) ? 'storages' : undefined
  for (const [key, inner] of Object.entries(typeof value === 'object' ? (value ?? {}) : {})) {
    const isSet = accessFields.includes(key) && [inner].flat().some(Boolean)
    const found = isSet ? key.replace('call_', '') : accessIn(inner)
    if (found) return found
  }
  return undefined
}

/** Steps and roles have their own values, so one value for all would be a guess. */
function checkUnambiguous({ id, spec }: WorkloadRow, base: Document, given: Document): void {
  const roles = Object.values(spec.roles)
  const commands = new Set(roles.map(({ command }) => JSON.stringify(command)))
  const ofRoles = [...(roles.length > 1 ? ['resources'] : []), ...(commands.size > 1 ? ['command'] : [])]
  const field = (base.steps ? ['resources', 'command', 'env'] : ofRoles).find((one) => one in given)
  if (field)
    throw new ProblemError(
      'invalid_request',
      `Cannot change "${field}" of ${id}: it is set for each role or step.`,
      {
        hint: `Edit the output of \`submarine experiment spec ${id}\`, add the line \`rerun: ${id}\`, and submit it.`,
      },
    )
}

/** Another number of GPUs keeps their model and memory. */
function withGpuNeeds(given: Document, { resources: before }: Document): Document {
  const { resources } = given
  if (!isDocument(resources) || !isDocument(before) || !isDocument(before.gpu)) return given
  const count = Number(resources.gpu)
  return count > 0 ? { ...given, resources: { ...resources, gpu: { ...before.gpu, count } } } : given
}

function failedPart({ id, spec }: WorkloadRow, tasks: readonly TaskRow[]): WorkloadSpec {
  const refuse = (why: string) => new ProblemError('invalid_request', why)
  if (!spec.array) throw refuse(`--failed applies only to job arrays, and ${id} is not an array.`)
  const indices = tasks.flatMap(({ state, array_index }) =>
    isFinal(state) && state !== 'Succeeded' ? (array_index ?? []) : [],
  )
  if (!indices.length) throw refuse(`${id} has no failed or stopped tasks.`)
  return { ...spec, array: { ...spec.array, indices } }
}
