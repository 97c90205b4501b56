// Model versions work without the jobs and runs that they came from, so these dependants block nothing.
import type { Dependant, PlannedObject } from '../../../contract/data/deletion.ts'
import { type Actor, permits } from '../../../contract/index.ts'
import { memoize } from '../../state/core/memoize.ts'
import { resourceTarget } from '../../state/core/references.ts'
import { allModels } from '../../state/resources/models.ts'
import type { State } from '../../state/state.ts'
import { projectByNumber } from '../../state/tracking/projects.ts'
import type { ServiceDeps } from '../context.ts'

/** Indexes the model versions by `experiment:ID` and `run:ID`. */
const versionsBySource = memoize((resources: State['resources']) => {
  const links = allModels({ resources }).flatMap((row) =>
    row.status.versions.flatMap(({ version, source }) => [
      ...('experiment' in source ? [{ key: `experiment:${source.experiment}`, row, version }] : []),
      ...('run' in source && source.run ? [{ key: `run:${source.run}`, row, version }] : []),
    ]),
  )
  return Map.groupBy(links, ({ key }) => key)
})

/** Returns the model versions whose lineage names one of the objects, or a run in one of the projects. */
export async function lineageDependants(
  { cluster, tracking }: ServiceDeps,
  actor: Actor,
  objects: readonly PlannedObject[],
): Promise<Dependant[]> {
  const index = versionsBySource(cluster.state().resources)
  const deleted = objects.filter(({ action }) => action === 'trash' || action === 'delete')
  const names = new Map(deleted.map(({ kind, id, name }) => [`${kind}:${id}`, name ?? kind]))
  if (deleted.some(({ kind }) => kind === 'project'))
    for (const key of index.keys().filter((one) => one.startsWith('run:'))) {
      const run = await tracking.read('header', key.slice('run:'.length))
      const name = run && names.get(`project:${projectByNumber(tracking.state(), run.project)?.id}`)
      if (name) names.set(key, name)
    }
  return [...names].flatMap(([key, target]) =>
    (index.get(key) ?? []).map(({ row, version }) => ({
      target,
      reason: 'lineage',
      kind: 'model_version',
      name: permits(actor, 'model:read', resourceTarget(row)) ? `${row.id}@${version}` : null,
      owner: row.owner,
      blocks: false,
      can_force: true,
    })),
  )
}
