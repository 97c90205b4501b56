import path from 'node:path'
import { failedWith } from '../../../contract/index.ts'
import { blobsOfTree, type TreeRef } from '../../store/trees/manifest.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { AttemptRecord } from '../attempt/records.ts'
import { readJson } from '../host/files.ts'

type Context = Pick<RunnerContext, 'blobs' | 'folders' | 'records'>

/** Returns the file in which a final save records its result, before its large files enter the store. */
export const savedResultPath = (
  { folders }: Pick<Context, 'folders'>,
  task: string,
  attempt: number,
): string => path.join(folders.of(task, attempt).root, 'staging', 'result.json')

/** Lists the blobs of the outputs that attempts have saved. Their records lease them until the report is committed. */
export async function unreportedBlobs(context: Context): Promise<string[]> {
  const leased: string[] = []
  for (const record of await context.records.all()) {
    const tree = await savedTreeOf(record, context)
    if (!tree) continue
    leased.push(tree.sha256)
    try {
      for await (const [blob] of blobsOfTree(context.blobs, tree)) leased.push(blob)
    } catch (error) {
      // A manifest that this node has lost must not stop all collections.
      const isLost =
        failedWith(error, 'not_found', 'data_damaged') ||
        (await context.blobs.size(tree.sha256)) === undefined
      if (!isLost) throw error
    }
  }
  return leased
}

async function savedTreeOf(record: AttemptRecord, context: Context): Promise<TreeRef | undefined> {
  if (record.phase !== 'ended') return record.report?.artifacts ?? undefined
  const saved = await readJson(savedResultPath(context, record.task, record.attempt))
  return (saved as { tree: TreeRef } | undefined)?.tree
}
