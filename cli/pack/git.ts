import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const exec = promisify(execFile)

export interface GitState {
  commit: string
  branch?: string
  dirty: boolean
}

/** Returns a directory's git commit, or undefined outside a repository, before the first commit, or without git. */
export async function readGitState(folder: string): Promise<GitState | undefined> {
  const git = async (...args: string[]) =>
    (await exec('git', args, { cwd: folder, timeout: 10_000, maxBuffer: 64 * 1024 ** 2 })).stdout.trim()
  try {
    const commit = await git('rev-parse', 'HEAD')
    const branch = await git('rev-parse', '--abbrev-ref', 'HEAD')
    const dirty = (await git('status', '--porcelain', '--', '.')) !== ''
    return { commit, ...(branch && branch !== 'HEAD' ? { branch } : {}), dirty }
  } catch {
    return undefined
  }
}

/** Files below a directory that git tracks although an ignore file matches them. Empty outside a repository. */
export async function trackedButIgnored(folder: string): Promise<string[]> {
  const args = ['ls-files', '-z', '--cached', '--ignored', '--exclude-standard']
  const listed = await exec('git', args, { cwd: folder, timeout: 10_000, maxBuffer: 64 * 1024 ** 2 }).catch(
    () => undefined,
  )
  return listed?.stdout.split('\0').filter(Boolean) ?? []
}
