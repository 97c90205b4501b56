import { execFile, spawnSync } from 'node:child_process'
import { mkdir, readdir, symlink } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { findNode } from '../../cli/node24.js'

const run = promisify(execFile)
const root = path.join(import.meta.dirname, '../..')

/**
 * The newest commit whose agents must get on with those of now in one group, and be upgraded to them while tasks run.
 * From here on whatever applies an entry otherwise than it did waits for a higher `stateLevel` (agent/version.ts). With
 * a release, its commit takes this one's place.
 */
export const earlier = 'ce98df30a93d1f18d0a910651d74a1d8ee6aa7fb'

/** A clone without its history lacks it. */
export const hasEarlier = (): boolean =>
  spawnSync('git', ['-C', root, 'cat-file', '-e', `${earlier}^{commit}`]).status === 0

/** Packs the agent of that commit below `folder`, with the packages that are installed now. Returns the tar's path. */
export async function packEarlier(folder: string, keyFile: string): Promise<string> {
  const source = path.join(folder, 'earlier')
  await mkdir(source)
  const tar = path.join(folder, 'earlier.tar')
  await run('git', ['-C', root, 'archive', '--output', tar, earlier])
  await run('tar', ['-xf', tar, '-C', source])
  await symlink(path.join(root, 'node_modules'), path.join(source, 'node_modules'))
  await run(findNode(), ['resources/agent-package/package.ts', '--key', keyFile], { cwd: source })
  const dist = path.join(source, 'dist')
  const made = (await readdir(dist)).find((name) => name.endsWith(`linux-${process.arch}.tar.gz`))
  if (!made) throw new Error(`no agent for ${process.arch} was packed in ${dist}`)
  return path.join(dist, made)
}
