import { counted } from '../../contract/grammar/counted.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import type { ExperimentInput } from '../../contract/workload/spec.ts'
import type { Connection } from '../connection/open.ts'
import type { Terminal } from '../terminal.ts'
import { packFolder } from './folder.ts'
import { readGitState } from './git.ts'
import type { Listing } from './listing.ts'

/** Upload a folder; its digest lets the cluster refuse a damaged copy. */
export async function uploadFolder(
  terminal: Terminal,
  { client }: Connection,
  folder: string,
  listing: Listing,
): Promise<NonNullable<ExperimentInput['code']>> {
  const packed = await packFolder(folder, listing)
  try {
    terminal.err(
      `uploading ${counted(listing.sizes.size, 'file')}, ${formatBytes(listing.bytes)} (${formatBytes(packed.bytes)} packed) …\n`,
    )
    await client.raw('blobs.create', { query: { sha256: packed.sha256 } }, packed.blob)
    const git = await readGitState(folder)
    return { upload: packed.sha256, ...(git ? { git } : {}) }
  } finally {
    await packed.remove()
  }
}

/** A spec with code that was uploaded; some write theirs inside `experiment:`. */
export function withCode(
  input: ExperimentInput,
  code: NonNullable<ExperimentInput['code']>,
): ExperimentInput {
  const { experiment } = input as { readonly experiment?: ExperimentInput }
  return experiment
    ? ({ ...input, experiment: { ...experiment, code } } as ExperimentInput)
    : { ...input, code }
}
