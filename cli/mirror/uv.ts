import { existsSync } from 'node:fs'
import { readFile, rename, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Collection } from './collection.ts'
import { readArchive } from './distribution.ts'
import { cachedDownload } from './download-cache.ts'
import { runProgram } from './program.ts'

export const uvVersion = '0.14.1'
/** The SHA-256 of the wheels that uv's makers publish on PyPI. Those for Linux are static. */
export const uvWheels: Readonly<Record<string, string>> = {
  'linux-x64': 'db1c3dc51c8983c904ac13d320b355f93ce153efd4a2e9f6d42a8015b95867ce',
  'linux-arm64': 'd96f7c0386aa907fbbfe95ab1a5ae3842e822c34b3ce0a5b7f0de0ef5ff178b3',
  'darwin-x64': '4547970fe8d4abd15e4e6b0f7df27d1e1d2fd10279501b04c965d84578d15d53',
  'darwin-arm64': 'af572daf13d1b8c83e5cb89e44ce5fd59e38df33a7a65945f9714e7b762f2912',
  'win32-x64': 'e3a5aa95b90f52e58ce0b9ae0bb35651c576b5ac3086ac761ef08170efb6c469',
  'win32-arm64': '287bd51003a28986380d84baeccf100876e84f311001f90963df8d78fb8abe94',
}

export type Uv = (
  args: string[],
  options?: { cwd?: string; env?: Record<string, string | undefined> },
) => Promise<string>

/** Returns a function that runs the user's uv, or a downloaded one if that is missing or older than 0.10. */
export async function openUv(collection: Collection): Promise<Uv> {
  const { terminal, work, settings } = collection
  const base = { cwd: work, env: { ...terminal.env, SSL_CERT_FILE: settings.caFile, NO_COLOR: '1' } }
  const installed = await runProgram('uv', ['--version'], base).catch(() => '')
  const program = /^uv ([1-9]|0\.\d\d)/.test(installed) ? 'uv' : await downloadUv(collection)
  // uv resolves for any version with any Python, so it may download one only if this computer has none.
  const python = await runProgram(program, ['python', 'find', '--no-project'], base).catch(() => '')
  const env = { ...base.env, ...(python && { UV_PYTHON_DOWNLOADS: 'never' }) }
  return (args, options) =>
    runProgram(program, args, { cwd: options?.cwd ?? work, env: { ...env, ...options?.env } })
}

async function downloadUv(collection: Collection): Promise<string> {
  const { cache, work, settings, terminal } = collection
  const program = path.join(cache, `uv-${uvVersion}${process.platform === 'win32' ? '.exe' : ''}`)
  if (existsSync(program)) return program
  terminal.err(`Downloading uv ${uvVersion} …\n`)
  const sha256 = uvWheels[`${process.platform}-${process.arch}`]
  const page = `${(settings.index ?? 'https://pypi.org/simple').replace(/\/$/, '')}/uv/`
  const listing = await cachedDownload(work, { ...collection.remote(page), name: 'the list of uv versions' })
  const link = new RegExp(`href="([^"#]+)#sha256=${sha256}`).exec(
    await readFile(listing.location, 'utf8'),
  )?.[1]
  if (!link)
    throw new Error(
      `The package index has no uv ${uvVersion} for this computer. Install uv, and add it to your PATH.`,
    )
  const wheel = await cachedDownload(work, collection.remote(new URL(link, page).href, undefined, sha256))
  const { content = '' } = await readArchive(wheel.location, 'uv.whl', /\/scripts\/uv(\.exe)?$/, Infinity)
  await writeFile(path.join(work, 'uv'), content, { mode: 0o755 })
  await rename(path.join(work, 'uv'), program)
  return program
}
