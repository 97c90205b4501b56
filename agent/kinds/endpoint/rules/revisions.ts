import { ProblemError } from '../../../../contract/index.ts'
import { Deployment, revisionsRetained } from '../../../../contract/kinds/endpoint.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { CommandOf } from '../../../state/commands.ts'
import {
  endpointOf,
  type EndpointRow,
  modelsOf,
  movedModel,
  revisionOf,
  servingRevision,
} from '../../../state/resources/endpoints.ts'
import { hostPathOfVersion, readableVersion, versionOf } from '../../../state/resources/models.ts'
import { resourceKey, resourceTarget } from '../../../state/core/references.ts'
import type { EndpointStatus, Ref, Revision, State } from '../../../state/state.ts'
import { trailOf } from '../../../state/users/token-trail.ts'
import type { Transaction } from '../../../state/core/transaction.ts'
import { recheckAccess } from '../../../state/workloads/sharing.ts'
import { supportsLevel } from '../../../state/nodes/upgrade.ts'

/** The part of a revision that decides what its replicas run. */
export type Release = Pick<Revision, 'template' | 'model' | 'refused'>

export function getEndpoint(tx: Transaction, id: string): EndpointRow {
  const row = endpointOf(tx.state, id)
  if (!row) throw new ProblemError('not_found', `Endpoint ${id} not found.`)
  return row
}

/** Writes an endpoint. The code of every retained revision stays protected from garbage collection. */
export function setStatus(tx: Transaction, row: EndpointRow, change: Partial<EndpointStatus>): void {
  const status = { ...row.status, ...change }
  tx.put('resources', resourceKey(row), {
    ...row,
    status,
    refs: [...new Set([...row.refs, ...codeOf(status)])],
  })
}

const codeOf = ({ revisions }: EndpointStatus): Ref[] =>
  revisions.flatMap(({ template: { spec } }): Ref[] =>
    spec.code?.upload ? [`blob:${spec.code.upload}`] : [],
  )
const hasRefs = ({ refs, status }: EndpointRow) => codeOf(status).every((ref) => refs.includes(ref))

export const withRevision = ({ status }: EndpointRow, next: Revision): Revision[] =>
  status.revisions.map((one) => (one.revision === next.revision ? next : one))

/** Rolls out a release. If the stable revision already runs it, its replicas stay. Deploying a failed one retries it. */
export function deploy(tx: Transaction, row: EndpointRow, release: Release): void {
  const same = [row.status.target, row.status.stable]
    .map((number) => revisionOf(row, number))
    .find((one) => one && !one.refused && isSame(one, release, row.owner))
  rollOut(tx, row, same ? { ...same, template: release.template } : newRevision(tx, row, release))
}

/** How the request was worded does not matter, nor whether the owner has confirmed its alias. */
function isSame(a: Release, b: Release, owner: string): boolean {
  const [x, y] = [a, b].map(({ template: { alias_by = owner, warnings: _, ...template }, model }) =>
    JSON.stringify([{ ...template, source: null }, alias_by, model]),
  )
  return x === y
}

function newRevision(
  tx: Transaction,
  { status }: EndpointRow,
  { template, model, refused }: Release,
): Revision {
  const revision = (status.revisions.at(-1)?.revision ?? 0) + 1
  return {
    revision,
    template,
    model,
    created_at: tx.at,
    served: false,
    failure: null,
    ...(refused && { refused }),
  }
}

function rollOut(tx: Transaction, row: EndpointRow, next: Revision): void {
  const { stable, target, size } = row.status
  const { revision, failure } = next
  const before = revisionOf(row, revision)
  const isRunning = revision === target && (!failure || (failure.recovered && revision === stable))
  if (isRunning && JSON.stringify(before) === JSON.stringify(next) && hasRefs(row)) return
  const all = before ? withRevision(row, { ...next, failure: null }) : [...row.status.revisions, next]
  // Revisions that never served go first, so that failed updates do not displace the history.
  const old = all.filter((one) => one.revision !== revision && one.revision !== stable)
  const dropped = old.toSorted((a, b) => Number(a.served) - Number(b.served))[0]
  const revisions = all.length > revisionsRetained ? all.filter((one) => one !== dropped) : all
  if (isRunning) return setStatus(tx, row, { revisions })
  // One replica starts even without requests, so that errors show at once.
  setStatus(tx, row, { revisions, target: revision, size: Math.max(size, 1) })
  tx.record('endpoint.deployed', { kind: 'endpoint', id: row.id }, { name: row.id, revision })
}

export function follow(tx: Transaction, { id, inspected }: CommandOf<'endpoint.follow'>): void {
  const row = getEndpoint(tx, id)
  const target = revisionOf(row, row.status.target)
  const model = movedModel(tx.state, row)
  if (!target || !model) return
  const { template } = target
  const isKnown = row.status.revisions.some(
    (one) => !one.refused && one.model?.id === model.id && one.model.version === model.version,
  )
  // A model can contain code, which would get the former owner's UID.
  if (template.runs_as && template.runs_as.name !== row.owner && !isKnown) {
    const refused = `The endpoint was handed over, and still runs as ${template.runs_as.name}. Ask ${row.owner} to deploy this version.`
    return rollOut(tx, row, newRevision(tx, row, { template, model, refused }))
  }
  const ref = `${model.id}@${model.version}`
  if (template.alias_by !== row.owner && addsHostModel(tx.state, row, [ref])) {
    const refused = `${onlyOwner(row)} Ask ${row.owner} to deploy it.`
    return rollOut(tx, row, newRevision(tx, row, { template, model, refused }))
  }
  if (!inspected) return deploy(tx, row, { template: target.template, model })
  if (inspected.from !== target.revision || inspected.version !== model.version) return
  // The template may have been read before a handover.
  if ('template' in inspected && target.template.runs_as)
    return deploy(tx, row, { template: target.template, model: { ...model, file: inspected.file } })
  if ('template' in inspected)
    return deploy(tx, row, { template: inspected.template, model: { ...model, file: inspected.file } })
  rollOut(tx, row, newRevision(tx, row, { template: target.template, model, refused: inspected.refused }))
}

/** Returns the endpoint with a changed spec, after checking the actor's access again. */
function edited(tx: Transaction, row: EndpointRow, spec: EndpointRow['spec']): EndpointRow {
  recheckAccess(tx, 'endpoint:edit', resourceTarget(row))
  const max_replicas = Math.max(spec.max_replicas, spec.min_replicas)
  const grows = spec.min_replicas > row.spec.min_replicas || max_replicas > row.spec.max_replicas
  const trail = !spec.stopped && (row.spec.stopped || grows) ? trailOf(tx, row.via) : {}
  const next = { ...row, ...trail, spec: { ...spec, max_replicas }, version: row.version + 1 }
  tx.put('resources', resourceKey(row), { ...next, updated_at: tx.at, updated_by: tx.actor })
  const text = message('resource.updated', { who: tx.who, kind: 'endpoint', id: row.id })
  tx.event('endpoint.updated', { kind: 'endpoint', id: row.id }, text)
  return getEndpoint(tx, row.id)
}

export function edit(tx: Transaction, { id, patch }: CommandOf<'endpoint.edit'>): void {
  const row = getEndpoint(tx, id)
  const { stable, target } = row.status
  if ((patch.canary_percent ?? 100) < 100 && (stable === null || stable === target))
    throw new ProblemError('conflict', `Endpoint ${id} has no update in progress.`, {
      hint: 'Deploy a new revision with `submarine serve --canary PERCENT`.',
    })
  const next = edited(tx, row, { ...row.spec, ...(patch as object) })
  // Starting a failed endpoint tries again at once.
  const serving = patch.stopped === false ? servingRevision(next) : undefined
  if (serving?.failure) setStatus(tx, next, { revisions: withRevision(next, { ...serving, failure: null }) })
}

export function restart(tx: Transaction, { id }: CommandOf<'endpoint.restart'>): void {
  const row = getEndpoint(tx, id)
  const target = revisionOf(row, row.status.target)
  if (target) rollOut(tx, edited(tx, row, { ...row.spec, stopped: false }), newRevision(tx, row, target))
}

/** Another user with write access gets the secrets and host paths that the owner gave the endpoint, and no others. */
export function checkDelegated(requested: Deployment, before: Deployment, owner: string): void {
  if (requested.call_endpoints && !before.call_endpoints)
    throw new ProblemError('forbidden', `Only ${owner} can let this endpoint call other endpoints.`)
  for (const field of ['secrets', 'mounts'] as const) {
    const granted = new Set(before[field]?.map((one) => JSON.stringify(one)))
    if (requested[field]?.some((one) => !granted.has(JSON.stringify(one))))
      throw new ProblemError('forbidden', `Only ${owner} can add ${field} to this endpoint.`)
  }
}

/** A model on a host path is read with the owner's UID, so it counts as a mount. `refs` are pinned versions. */
export function checkDelegatedModels(state: State, row: EndpointRow, refs: readonly string[]): void {
  if (addsHostModel(state, row, refs))
    throw new ProblemError('forbidden', onlyOwner(row), { hint: `Ask ${row.owner} to deploy it.` })
}

const onlyOwner = ({ owner }: EndpointRow) => `Only ${owner} can add a model on a host path to this endpoint.`

function addsHostModel(state: State, row: EndpointRow, refs: readonly string[]): boolean {
  const target = revisionOf(row, row.status.target)
  const current = target?.refused ? revisionOf(row, row.status.stable) : target
  const granted = current ? modelsOf(current) : []
  return refs.some((ref) => !granted.includes(ref) && hostPathOfVersion(versionOf(state, ref)))
}

/** The owner may have removed a secret, a mount or a private model before giving another user write access. */
function checkRestorable({ state, who }: Transaction, row: EndpointRow, { template, model }: Revision): void {
  checkDelegated(template.source, row.spec, row.owner)
  checkDelegatedModels(state, row, modelsOf({ template, model }))
  const isCurrent = model?.id === revisionOf(row, row.status.target)?.model?.id
  if (model && !isCurrent && !readableVersion(state, who, `${model.id}@${model.version}`))
    throw new ProblemError('forbidden', `Model ${model.id} was deleted, or is not shared with you.`)
  const base = template.base?.ref
  if (
    base &&
    base !== revisionOf(row, row.status.target)?.template.base?.ref &&
    !readableVersion(state, who, base)
  )
    throw new ProblemError('forbidden', `Model ${base} was deleted, or is not shared with you.`)
}

/** Restores the fields of an earlier revision. Its model version is pinned, or an alias would undo the rollback. */
export function rollback(tx: Transaction, { id, revision }: CommandOf<'endpoint.rollback'>): void {
  const row = getEndpoint(tx, id)
  const { revisions, stable, target } = row.status
  const previous = revisions.findLast((one) => one.served && one.revision < target)?.revision ?? null
  const found = revisionOf(row, revision ?? (stable === target ? previous : stable))
  if (!found)
    throw new ProblemError(
      'conflict',
      revision === undefined
        ? `Endpoint ${id} has no earlier revision that has served.`
        : `Revision ${revision} of endpoint ${id} not found.`,
      { hint: `The retained revisions are: ${revisions.map((one) => one.revision).join(', ')}.` },
    )
  if (tx.actor !== `user:${row.owner}` && found.revision !== stable) checkRestorable(tx, row, found)
  const deleted = modelsOf(found).find((ref) => !versionOf(tx.state, ref))
  if (deleted && found.revision !== stable && supportsLevel(tx.state, 5))
    throw new ProblemError(
      'conflict',
      `Revision ${found.revision} needs the model ${deleted}, which was deleted.`,
      {
        hint: 'Restore it from the trash, or choose another revision.',
      },
    )
  const settings = Object.entries(row.spec).filter(([key]) => !Object.hasOwn(Deployment.shape, key))
  const spec = {
    ...(Object.fromEntries(settings) as EndpointRow['spec']),
    ...found.template.source,
    ...(found.model && { model: `${found.model.id}@${found.model.version}` }),
    canary_percent: 100,
  }
  rollOut(tx, edited(tx, { ...row, ...trailOf(tx, row.via) }, spec), found)
}
