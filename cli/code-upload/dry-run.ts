import { readFile } from 'node:fs/promises'
import { withPendingCode } from '../../contract/kernels/pending-code.ts'
import type { ExperimentInput } from '../../contract/workload/spec.ts'
import type { Listing } from './listing.ts'

/** Returns the spec for a dry run before the listed directory is uploaded. Throws ProblemError `invalid_spec`. */
export function beforeUpload(input: ExperimentInput, listing: Listing | undefined): Promise<ExperimentInput> {
  const files = listing?.entries.filter(({ type }) => type !== 'directory') ?? []
  return withPendingCode(
    input,
    new Map(files.map(({ path, location }) => [path, () => readFile(location, 'utf8')])),
  )
}
