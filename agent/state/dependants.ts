// Finds the work that would break if an object were deleted.
import { isFinal, permits } from '../../contract/index.ts'
import { resourceId } from '../../contract/kinds/define.ts'
import type { KindName } from '../../contract/kinds/index.ts'
import { allEndpoints, endpointsServing, revisionOf } from './endpoints.ts'
import { resolveId } from './ownership.ts'
import { refsOfSpec, resourceKey, resourceRefs, resourceTarget, workloadRefs } from './references.ts'
import type { ResourceRow, State, WorkloadRow } from './state.ts'
import { userActorOf } from './user-ids.ts'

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
 * Returns the dependants of a resource, or of one version of a model. Users who cannot read it do not count, so that
 * they cannot keep its owner from deleting it.
 */
export function dependantsOfResource(state: State, row: ResourceRow, version?: number): Dependants {
  const keys = keysOf(state, row)
  const direct = keys.map((key) => dependantsOfRef(state, key))
  const isNamedIn = (document: object, owner: string) =>
    keys.some((key) => namesIn(document, owner).has(version === undefined ? key : `${key}@${version}`))
  const flows = workloadRefs
    .find(state.workloads, 'flow:active')
    .filter(({ flow, owner }) => flow && isNamedIn(flow.document, owner))
  const naming = kindsWithNames
    .flatMap((kind) => resourceRefs.find(state.resources, `kind:${kind}`))
    .filter((other) => other !== row && isNamedIn(other.spec, other.owner))
  const serving = row.kind === 'model' ? endpointsServing(state, row.id, version) : []
  const mounting = direct
    .flatMap(({ workloads }) => workloads)
    .filter(
      ({ spec }) =>
        version === undefined || spec.models?.some(({ model }) => model === `${row.id}@${version}`),
    )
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

/** Returns the key of a resource, and those of the aliases that still mean it. No spec can mount a volume by an alias. */
function keysOf(state: State, { kind, id, aliases = [] }: ResourceRow): string[] {
  const others = aliases.filter((one) => kind !== 'volume' && resolveId(state, kind, one) === id)
  return [id, ...others].map((one) => resourceKey({ kind, id: one }))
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
const known = new WeakMap<object, readonly (readonly [KindName, string])[]>()

/** Returns the resources that a document names, as `KIND:OWNER/NAME`, and also with `@VERSION` if it has one. */
function namesIn(document: object, owner: string): Set<string> {
  const names = known.get(document) ?? [...fieldsIn(document)]
  known.set(document, names)
  return new Set(
    names.flatMap(([kind, name]) =>
      [name, name.split('@')[0] ?? ''].map((one) => `${kind}:${resourceId(owner, one)}`),
    ),
  )
}

/** A mount is `NAME:PATH`, or an object with the name in the field `name` or in that of its kind. */
function* fieldsIn(value: unknown): Generator<[KindName, string]> {
  if (typeof value !== 'object' || value === null) return
  for (const [field, inner] of Object.entries(value)) {
    if (!freeFields.has(field)) yield* fieldsIn(inner)
    const kind = kindOfField.get(field)
    if (!kind) continue
    for (const item of [inner].flat() as (string | Record<string, unknown> | null)[]) {
      const name = typeof item === 'object' ? (item?.[kind] ?? item?.['name']) : item
      if (typeof name === 'string') yield [kind, name.split(/[:=]/)[0] ?? '']
    }
  }
}

/** Whether a dependant would break. Submitted work has its own copy of an environment's fields. */
export const wouldBreak = (target: ResourceRow, dependant: WorkloadRow | ResourceRow): boolean =>
  target.kind !== 'environment' || ('tasks' in dependant ? !!dependant.flow : dependant.kind !== 'endpoint')
