import { existsSync } from 'node:fs'
import { readFile, rename, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Collection } from './collection.ts'
import { readArchive } from './distribution.ts'
import { cachedDownload } from './download-cache.ts'
import { runProgram } from './program.ts'

export const uvVersion = '0.13.15'
/** The SHA-256 of the wheels that uv's makers publish on PyPI. Those for Linux are static. */
export const uvWheels: Readonly<Record<string, string>> = {
  'linux-x64': 'cbcd4a8fac06e9877de0351aca0dc0a5960cbf4fb56a4033cdc294ffa5e63a18',
  'linux-arm64': '90cdd39dec3db716a6cfcc3b90747c380c47ec5b5996f3c68df472f58ec34e77',
  'darwin-x64': 'c3ca48aa0e7c8a9af3af6317f4e9c7be139df337a0bb3c6259512cc650f18680',
  'darwin-arm64': 'ad07db18d9b73584fdd080232756121175c8444f09a1c2198c5652f5ff28a796',
  'win32-x64': '6183584b554ee33119f58fde4fb7b30bbabc31515a8b4f6bcc7933dc9810c97b',
  'win32-arm64': 'cc51dc81a84f4213d005ba6f81e024da00b7e9ef9730c7f839c357b65ab8f9f1',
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
