import { allEndpoints, currentRevisions, modelsOf } from './endpoints.ts'
import { kernelTreeOf } from './kernels.ts'
import { versionOf } from './models.ts'
import { buildsOf } from './references.ts'
import type { State } from './state.ts'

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
