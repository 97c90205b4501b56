import { symlink } from 'node:fs/promises'
import path from 'node:path'

/**
 * Where a container sees its cache. A home directory can be a volume that other tasks change, and Docker must not create
 * a mount point in there, so `~/.cache` is a symlink to it. Root's home is part of the image.
 */
export const cacheTarget = (isRoot: boolean): string => (isRoot ? '/root/.cache' : '/run/submarine/cache')

/** pip, uv, Hugging Face and torch follow XDG_CACHE_HOME. Conda has a variable of its own. */
export const cacheEnvironment = (cache: string): Record<string, string> => ({
  XDG_CACHE_HOME: cache,
  CONDA_PKGS_DIRS: `${cache}/conda/pkgs`,
})

/** Links `.cache` in a home directory to the cache, for programs that ignore XDG_CACHE_HOME. An existing one stays. */
export const linkCache = (home: string, cache: string): Promise<void> =>
  symlink(cache, path.join(home, '.cache')).catch(() => undefined)
