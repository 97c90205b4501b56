// Checks `kernel.python` and `kernel.asOf`, and finds the date of `asOf: commit`.
import { type Actor, ProblemError, type WorkloadSpec } from '../../../contract/index.ts'
import { asOfLabel, requireCommitTime } from '../../../contract/kernels/as-of.ts'
import type { Kernel } from '../../../contract/kernels/kernel.ts'
import { gitRecordPath } from '../../../contract/workload/git-record.ts'
import { userOf } from '../../api/access/actors.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { environmentSettingsOf, usableBuild } from '../../state/images/kernels.ts'
import type { State } from '../../state/state.ts'
import { type Base, buildKey, type Layer } from './build-spec.ts'
import { codeSearches, openCode } from './code-files.ts'

/** A day begins this much earlier in the first time zone than in UTC. */
const maxOffsetMs = 14 * 3600_000

/** Throws ProblemError `invalid_spec` for a date in the future, and `conflict` while a node would ignore the fields. */
export function checkVersions({ now = Date.now }: Pick<ServiceDeps, 'now'>, { asOf }: Kernel = {}): void {
  if (asOf && Date.parse(asOf) > now() + maxOffsetMs)
    throw new ProblemError('invalid_spec', `Cannot install packages as of ${asOf}, which is in the future.`, {
      hint: 'Use an earlier date, or leave out --as-of to get the newest packages.',
    })
}

/** Replaces `asOf: commit` with the time, so that a resumed run keeps it. Throws ProblemError `invalid_spec`. */
export async function withCommitTime(
  deps: ServiceDeps,
  owner: string,
  spec: WorkloadSpec,
): Promise<WorkloadSpec> {
  if (spec.kernel?.asOf !== 'commit') return spec
  const asOf = await codeSearches.run(owner, async () =>
    requireCommitTime(await (await openCode(deps, spec.code?.upload)).read(gitRecordPath)),
  )
  return { ...spec, kernel: { ...spec.kernel, asOf } }
}

/** Applies both functions above. Code that is not uploaded or fetched yet gets its date when its build starts. */
export async function withVersions(
  deps: ServiceDeps,
  actor: Actor,
  spec: WorkloadSpec,
): Promise<WorkloadSpec> {
  const dated = spec.code?.upload ? await withCommitTime(deps, userOf(actor), spec) : spec
  checkVersions(deps, dated.kernel)
  return dated
}

/** Offline, a build with a date chooses among the mirror's versions. `mirror add --as-of` for that day outdates it. */
export function withGeneration(state: State, layer: Layer, base: Base): Layer {
  const { asOf } = layer.kernel
  if (!asOf || layer.packages || !environmentSettingsOf(state).offline) return layer
  const build = usableBuild(state, buildKey(layer, base))
  if (!build) return layer
  const next = { ...layer, generation: (layer.generation ?? 0) + 1 }
  const labels = [asOf, 'commit'].map(asOfLabel)
  const isOutdated = state.mirrorImports.some(
    ({ owner, approved_by, created_at, requested }) =>
      (owner === layer.owner || !!approved_by) &&
      created_at > build.created_at &&
      requested.some((label) => labels.includes(label)),
  )
  // The newer build stays in use after its import is deleted.
  return isOutdated || usableBuild(state, buildKey(next, base)) ? withGeneration(state, next, base) : layer
}
