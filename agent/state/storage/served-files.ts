import { allEndpoints, currentRevisions, modelsOf } from '../resources/endpoints.ts'
import { kernelTreeOf } from '../images/kernels.ts'
import { versionOf } from '../resources/models.ts'
import { buildsOf } from '../core/references.ts'
import type { State } from '../state.ts'

/** Returns the digests of the trees that endpoints need for their next start: models, base models and packages. */
export function servedTrees(state: State): Set<string> {
  const trees = allEndpoints(state)
    .flatMap(currentRevisions)
    .flatMap((revision) => [
      ...modelsOf(revision).map((ref) => versionOf(state, ref)?.tree),
      ...buildsOf(revision.template.spec).map((build) => kernelTreeOf(state, build)),
    ])
  return new Set(trees.flatMap((tree) => tree?.sha256 ?? []))
}
