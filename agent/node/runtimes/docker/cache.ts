import { cacheTarget, linkCache } from '../../host/cache/task-view.ts'
import type { Launch } from '../../attempt/runtime.ts'
import type { ImageFiles } from './image-files.ts'

/** Returns whether an image has models in root's cache, or puts the cache elsewhere. */
export async function hasOwnCache(
  files: ImageFiles,
  env: Readonly<Record<string, string>>,
): Promise<boolean> {
  const root = cacheTarget(true)
  if ((env['XDG_CACHE_HOME'] ?? root) !== root) return true
  for (const name of ['huggingface', 'torch']) if ((await files.resolve(`${root}/${name}`)).found) return true
  return false
}

/** Links `~/.cache` to the cache, in the volume that is mounted at `home`, or else in the temporary home. */
export async function linkHomeCache(
  { cache, binds }: Launch,
  home: string,
  temporary: string,
): Promise<void> {
  const volume = binds?.find(({ target }) => target === home)
  // A volume on shared storage got its link when it was pinned.
  if (cache && !volume?.isShared) await linkCache(volume?.source ?? temporary, cacheTarget(false))
}
