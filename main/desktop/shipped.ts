import { existsSync, readFileSync, realpathSync } from 'node:fs'
import path from 'node:path'
import type { Installed } from './installer.ts'

export interface Shipped {
  /** The command that runs the bundled agent. Undefined if there is none. */
  readonly program: readonly string[] | undefined
  readonly installed: Installed
}

const systems: Partial<Record<NodeJS.Platform, string>> = { win32: 'win', darwin: 'mac' }

/**
 * Finds the agent and release key in a packaged app's `resources`. In a checkout, `resources` is undefined and the agent
 * runs from source.
 */
export function shippedWith(
  resources: string | undefined,
  version: string,
  checkout: string,
  platform = process.platform,
): Shipped {
  const program = resources
    ? [path.join(resources, 'agent/bin/submarine')]
    : ['node', path.join(checkout, 'cli/start.js')]
  const key = resources && path.join(resources, 'agents/submarine-release.pub')
  // Packaged agents run only on Linux.
  const runs = existsSync(program.at(-1) ?? '') && (!resources || platform === 'linux')
  return {
    program: runs ? program : undefined,
    installed: {
      version,
      platform: `${systems[platform] ?? 'linux'}-${process.arch}`,
      appImage: appImageOf(process.env, process.execPath),
      releaseKey: key && existsSync(key) ? readFileSync(key, 'utf8') : undefined,
    },
  }
}

/**
 * Returns the AppImage that `program` runs from, if any. Child processes of any AppImage inherit its variables, so `program`
 * must also be inside its mount point.
 */
export function appImageOf({ APPIMAGE, APPDIR }: NodeJS.ProcessEnv, program: string): string | undefined {
  if (!APPIMAGE || !APPDIR || !existsSync(APPDIR)) return undefined
  const way = path.relative(realpathSync(APPDIR), realpathSync(program))
  return way.split(path.sep)[0] === '..' ? undefined : APPIMAGE
}
