import { excludedPath, excludedRecord } from '../../../contract/notebooks/workspace.ts'
import type { PickedEntry, PickedFolder } from '../../pages/experiments/folder.ts'

/** Returns the record that tells a workspace which files were only excluded, and not deleted. */
export async function sessionRecords(
  { skippedPaths }: PickedFolder,
  shared: boolean,
): Promise<PickedEntry[]> {
  const [{ sha256 }, { bytesToHex, utf8ToBytes }] = await Promise.all([
    import('@noble/hashes/sha2.js'),
    import('@noble/hashes/utils.js'),
  ])
  const record = excludedRecord(skippedPaths, shared, (text) => bytesToHex(sha256(utf8ToBytes(text))))
  return [{ path: excludedPath, file: new Blob([record]), modified: 0 }]
}
