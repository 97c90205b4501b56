// Finds the work that would break if an object were deleted.
import { type Document, isDocument } from '../../../contract/flows/document.ts'
import { isFinal, permits } from '../../../contract/index.ts'
import { resourceId, resourceName } from '../../../contract/kinds/define.ts'
import type { KindName } from '../../../contract/kinds/index.ts'
import { allEndpoints, endpointsServing, revisionOf } from '../resources/endpoints.ts'
import { isSubmitted, listOf, maxNamesPerDocument } from './future-work.ts'
import { memoize } from '../core/memoize.ts'
import { resolveId } from '../resources/ownership.ts'
import { refsOfSpec, resourceKey, resourceRefs, resourceTarget, workloadRefs } from '../core/references.ts'
import type { ResourceRow, State, WorkloadRow } from '../state.ts'
import { userActorOf } from '../users/user-ids.ts'

export interface Dependants {
  /** Pending and running workloads, including the replicas of the endpoints in `resources`. */
  readonly workloads: readonly WorkloadRow[]
  readonly resources: readonly ResourceRow[]
}

/** Returns the dependants of a key of `workloadRefs` or `resourceRefs`, in the same order on every node. */
export function dependantsOfRef(state: State, ref: string): Dependants {
  const workloads = workloadRefs
    .find(state.workloads, ref)
    .filter((row) => !isFinal(row.state) && ref !== `endpoint:${row.replica?.endpoint}`)
  // An endpoint without replicas needs the same things when it wakes.
  const endpoints = allEndpoints(state).filter((row) =>
    [row.status.stable, row.status.target].some((number) => {
      const spec = revisionOf(row, number)?.template.spec
      return spec && refsOfSpec(spec, row.owner).includes(ref)
    }),
  )
  return { workloads, resources: [...new Set([...resourceRefs.find(state.resources, ref), ...endpoints])] }
}

/**
 * Returns the dependants of a resource, or of one of its versions or aliases. Users who cannot read it do not count, so that
 * they cannot keep its owner from deleting it.
 */
export function dependantsOfResource(state: State, row: ResourceRow, version?: number | string): Dependants {
  const ids = idsOf(state, row)
  const direct = ids.map((id) => dependantsOfRef(state, resourceKey({ kind: row.kind, id })))
  const isNamedIn = (document: object, user: WorkloadRow | ResourceRow) => {
    const names = [...ids, resourceName(row.id)].filter((name) => ids.includes(resourceId(user.owner, name)))
    return mentionsIn(document).some(
      (one) =>
        one.kind === row.kind &&
        names.includes(one.name) &&
        (version === undefined || one.version === String(version)) &&
        !isSubmitted(state, user, one.step),
    )
  }
  const flows = workloadRefs
    .find(state.workloads, 'flow:active')
    .filter((one) => one.flow && isNamedIn(one.flow.document, one))
  const naming = kindsWithNames
    .flatMap((kind) => resourceRefs.find(state.resources, `kind:${kind}`))
    .filter((other) => other !== row && isNamedIn(other.spec, other))
  const serving =
    row.kind !== 'model'
      ? []
      : typeof version === 'string'
        ? allEndpoints(state).filter(({ spec }) => spec.model === `${row.id}@${version}`)
        : endpointsServing(state, row.id, version)
  const mounting = direct
    .flatMap(({ workloads }) => workloads)
    .filter(({ spec }) => version === undefined || mountsOf(spec, row.kind)?.includes(`${row.id}@${version}`))
  const hasAccess = ({ owner }: { owner: string }) => {
    const user = userActorOf(state, owner)
    // The jobs of a deleted user run to their end.
    return !user || owner === row.owner || permits(user, `${row.kind}:read`, resourceTarget(row))
  }
  return {
    workloads: [...new Set([...mounting, ...flows])].filter(hasAccess),
    resources: [
      ...new Set([
        ...(version === undefined ? direct.flatMap(({ resources }) => resources) : []),
        ...serving,
        ...naming,
      ]),
    ].filter(hasAccess),
  }
}

const mountsOf = ({ models, datasets }: WorkloadRow['spec'], kind: KindName) =>
  kind === 'model' ? models?.map(({ model }) => model) : datasets?.map(({ dataset }) => dataset)

/** Returns the ID of a resource, and the aliases that still mean it. No spec can mount a volume by an alias. */
function idsOf(state: State, { kind, id, aliases = [] }: ResourceRow): string[] {
  const others = aliases.filter((one) => kind !== 'volume' && resolveId(state, kind, one) === id)
  return [id, ...others]
}

/** These kinds store names, which are resolved only when they are used. */
const kindsWithNames: readonly KindName[] = ['dataset', 'notebook', 'schedule', 'template']

const kindOfField = new Map<string, KindName>([
  ['datasets', 'dataset'],
  ['environment', 'environment'],
  ['models', 'model'],
  ['notebook', 'notebook'],
  ['project', 'project'],
  ['secrets', 'secret'],
  ['storage', 'storage'],
  ['storages', 'storage'],
  ['template', 'template'],
  ['volumes', 'volume'],
])
/** The keys of these fields are the user's own. */
const freeFields = new Set(['env', 'parameters', 'tags', 'labels'])

interface Mention {
  readonly kind: KindName
  readonly name: string
  readonly version: string | undefined
  /** The top-level step of a pipeline that has the name. */
  readonly step: Document | undefined
}

/** Returns the resources that a document names. A mount is `NAME:PATH`, or an object with the field `name` or that of its kind. */
const mentionsIn = memoize((document: object): Mention[] => {
  const found: Mention[] = []
  const add = (kind: KindName, item: unknown, step: Mention['step']) => {
    const text = isDocument(item) ? (item[kind] ?? item['name']) : item
    if (typeof text !== 'string' || found.length >= maxNamesPerDocument) return
    const match = /^([^:=@]*)(?:@([^:=]*))?/.exec(text)
    found.push({ kind, name: match?.[1] ?? '', version: match?.[2], step })
  }
  const visit = (value: unknown, step: Mention['step']): void => {
    if (Array.isArray(value)) for (const item of value) visit(item, step)
    if (!isDocument(value)) return
    for (const field of Object.keys(value)) {
      const kind = kindOfField.get(field)
      if (kind) for (const item of listOf(value[field])) add(kind, item, step)
      if (field === 'steps' && !step)
        for (const one of listOf(value[field]).filter(isDocument)) visit(one, one)
      else if (!freeFields.has(field)) visit(value[field], step)
    }
  }
  visit(document, undefined)
  return found
})

/** Whether a dependant would break. Submitted work has its own copy of an environment's fields. */
export const wouldBreak = (target: ResourceRow, dependant: WorkloadRow | ResourceRow): boolean =>
  target.kind !== 'environment' || ('tasks' in dependant ? !!dependant.flow : dependant.kind !== 'endpoint')
