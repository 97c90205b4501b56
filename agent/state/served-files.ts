import { splitModelRef } from '../../contract/kinds/model.ts'
import { allEndpoints, currentRevisions, modelsOfRevision } from './endpoints.ts'
import { kernelTreeOf } from './kernels.ts'
import { modelOf, selectVersion } from './models.ts'
import { buildsOf } from './references.ts'
import type { State } from './state.ts'

/** Returns the digests of the trees that endpoints need for their next start: models, base models and packages. */
export function servedTrees(state: State): Set<string> {
  const treeOf = (ref: string) => {
    const { model, version } = splitModelRef(ref)
    const row = modelOf(state, model)
    return row && selectVersion(row, version)?.tree
  }
  const trees = allEndpoints(state)
    .flatMap(currentRevisions)
    .flatMap((revision) => [
      ...modelsOfRevision(revision).map(treeOf),
      ...buildsOf(revision.template.spec).map((build) => kernelTreeOf(state, build)),
    ])
  return new Set(trees.flatMap((tree) => tree?.sha256 ?? []))
}
