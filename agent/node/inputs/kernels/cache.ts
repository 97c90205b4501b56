import { chmod, mkdir } from 'node:fs/promises'
import path from 'node:path'
import type { TreeEntry } from '../../../../contract/index.ts'
import { isBelow } from '../../../../contract/trees/path.ts'
import { kernelTreeOf } from '../../../state/images/kernels.ts'
import { uidOf, hostUserOf } from '../../../state/users/user-ids.ts'
import { diffTrees } from '../../../store/trees/diff.ts'
import { readManifest, type TreeRef } from '../../../store/trees/manifest.ts'
import { removeTree } from '../../host/files.ts'
import type { Attempt } from '../../attempt/attempt.ts'
import type { RunnerContext } from '../../attempt/context.ts'
import { mayReachRoot } from '../../attempt/exposure.ts'
import { listingLinks, trustMs } from '../../host/cache/cache-entries.ts'
import { linkTree } from './links.ts'
import { type TreeSource, fetchTree } from '../../host/cache/fetch-tree.ts'
import { largestPackedFile } from '../../../../contract/trees/entry.ts'

type Context = Pick<RunnerContext, 'cluster' | 'trees' | 'folders' | 'log' | 'prefetcher'>

/**
 * Writes the kernel of a build to `trees.kernelPath`, unless it is there. The files that a cached ancestor has are linked
 * instead of downloaded. Throws like `fetchTree`.
 */
export function cacheKernel(
  { build, tree }: { build: string; tree: TreeRef },
  context: Context,
  source: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  const write = async (content: string) => {
    const entries = () => listing(content, kernelEntries(source, tree))
    const ancestor = await cachedAncestor(build, context)
    if (ancestor)
      try {
        await linkTree(ancestor.directory, content, signal)
        const changes = () => diffTrees(kernelEntries(source, ancestor.tree), entries())
        return await fetchTree(
          { ...tree, entries: changes, links: true },
          content,
          { ...source, patienceMs: 0 },
          signal,
        )
      } catch (err) {
        signal.throwIfAborted()
        context.log.warn({ err, build }, 'failed to reuse cached packages; downloading all files')
        await removeTree(content)
      }
    await mkdir(content)
    await chmod(content, 0o755)
    await fetchTree({ ...tree, entries, links: true }, content, source, signal)
  }
  return context.trees.produce(context.trees.kernelPath(build, tree), write, signal, tree.sha256)
}

async function cachedAncestor(
  build: string,
  context: Context,
): Promise<{ tree: TreeRef; directory: string } | undefined> {
  const state = context.cluster.state()
  const base = state.workloads.get(build)?.build?.base
  const tree = base && kernelTreeOf(state, base)
  if (!tree) return undefined
  const directory = context.trees.kernelPath(base, tree)
  return (await context.trees.entries.has(directory)) ? { tree, directory } : cachedAncestor(base, context)
}

/** Yields `entries`, and lists the linked files in the new cache entry whose content is `content`. */
const listing = (content: string, entries: AsyncIterable<TreeEntry>) =>
  listingLinks(path.dirname(content), entries, `${path.basename(content)}/`)

/** Lists the linked files of a kernel in the new cache entry whose content is `content`. */
export async function listLinks(source: TreeSource, tree: TreeRef, content: string): Promise<void> {
  // Only large files are linked, and passing on all the others takes longer than parsing them.
  await Array.fromAsync(listing(content, kernelEntries(source, tree, largestPackedFile)))
}

/** Yields the entries below `output` that have at least `leastBytes`, with the modes that `makeReadOnly` gives. */
async function* kernelEntries(
  { blobs }: TreeSource,
  tree: TreeRef,
  leastBytes = 0,
): AsyncGenerator<TreeEntry> {
  for await (const entry of readManifest(blobs, tree, (_, { bytes }) => bytes >= leastBytes)) {
    if (!isBelow(entry.path, 'output')) continue
    const mode = (entry.mode & 0o200) | (entry.type === 'directory' || entry.mode & 0o111 ? 0o555 : 0o444)
    yield { ...entry, path: entry.path.slice('output/'.length), mode }
  }
}

/** Fills a build's output directory with links to the files of its base. If that fails, the directory is left empty. */
export async function linkBase(
  attempt: Attempt,
  context: Context,
  source: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  const { task, workload } = attempt
  const state = context.cluster.state()
  const build = workload.build?.base
  const tree = build && kernelTreeOf(state, build)
  // The cached files belong to the agent, and a build that could write to them would change other kernels.
  if (!tree || workload.spec.user === 'root' || uidOf(state, hostUserOf(workload)) === process.getuid?.())
    return
  if (mayReachRoot(state, workload)) return
  const directory = context.trees.kernelPath(build, tree)
  if (
    tree.holders.every((node) => state.nodes.get(node)?.unreachable_since) &&
    !(await context.trees.entries.has(directory))
  )
    return
  const { output } = context.folders.of(task.id, task.attempt)
  try {
    await attempt.save({ base: { source: directory, bytes: tree.bytes } })
    const fill = () => cacheKernel({ build, tree }, context, { ...source, patienceMs: 0 }, signal)
    await (context.prefetcher?.use(directory, fill) ?? fill())
    // A new link changes a file's ctime, so a later verification would read the whole kernel again.
    for (const id of Object.values(await context.trees.entries.idsOf([{ source: directory }])))
      if ((await context.trees.entries.verify(directory, id, trustMs, signal)) !== 'intact')
        throw new Error('A cached file is damaged.')
    await linkTree(directory, output, signal)
  } catch (err) {
    signal.throwIfAborted()
    context.log.warn({ err, base: build }, 'failed to reuse an earlier package build; building from scratch')
    await removeTree(output)
    await mkdir(output)
    await attempt.save({ base: undefined })
  }
}
