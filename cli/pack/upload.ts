import { counted } from '../../contract/grammar/counted.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import type { ExperimentInput } from '../../contract/workload/spec.ts'
import type { Connection } from '../connection/open.ts'
import type { Terminal } from '../terminal.ts'
import { packDirectory } from './archive.ts'
import { readGitState } from './git.ts'
import type { Listing } from './listing.ts'

/** Packs and uploads a directory, and returns the spec's `code` field. The cluster verifies the digest. */
export async function uploadDirectory(
  terminal: Terminal,
  { client }: Connection,
  folder: string,
  listing: Listing,
): Promise<NonNullable<ExperimentInput['code']>> {
  const packed = await packDirectory(folder, listing)
  try {
    terminal.err(
      `Uploading ${counted(listing.sizes.size, 'file')}, ${formatBytes(listing.bytes)} (${formatBytes(packed.bytes)} compressed) …\n`,
    )
    await client.raw('blobs.create', { query: { sha256: packed.sha256 } }, packed.blob)
    const git = await readGitState(folder)
    return { upload: packed.sha256, ...(git ? { git } : {}) }
  } finally {
    await packed.remove()
  }
}

/** Adds uploaded code to a spec, which may be nested under `experiment:`. */
export function withCode(
  input: ExperimentInput,
  code: NonNullable<ExperimentInput['code']>,
): ExperimentInput {
  const { experiment } = input as { readonly experiment?: ExperimentInput }
  return experiment
    ? ({ ...input, experiment: { ...experiment, code } } as ExperimentInput)
    : { ...input, code }
}
