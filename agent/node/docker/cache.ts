import type Docker from 'dockerode'
import { cacheTarget, linkCache } from '../cache/task-view.ts'
import type { Launch } from '../runtime.ts'
import { gone } from './engine.ts'

/** Returns whether an image has models in root's cache, or puts the cache elsewhere. The container need not run. */
export async function hasOwnCache(container: Docker.Container, env: readonly string[]): Promise<boolean> {
  const root = cacheTarget(true)
  if (env.some((each) => each.startsWith('XDG_CACHE_HOME=') && each !== `XDG_CACHE_HOME=${root}`)) return true
  const exists = (name: string) =>
    container
      .infoArchive({ path: `${root}/${name}` })
      .then((response: NodeJS.ReadableStream) => response.resume(), gone)
  return (await Promise.all(['huggingface', 'torch'].map(exists))).some(Boolean)
}

/** Links `~/.cache` to the cache, in the volume that is mounted at `home`, or else in the temporary home. */
export async function linkHomeCache(
  { cache, binds }: Launch,
  home: string,
  temporary: string,
): Promise<void> {
  if (cache)
    await linkCache(binds?.find(({ target }) => target === home)?.source ?? temporary, cacheTarget(false))
}
