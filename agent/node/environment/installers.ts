// The programs that install the packages of kernels.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { promisify } from 'node:util'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import { findBinary } from './binary.ts'

export type Installer = 'uv' | 'micromamba'
export type InstallerStatus = { readonly program: Installer } & (
  { readonly version: string } | { readonly cause: string }
)

/** Returns the program's path. An agent that runs from source may have it only on its PATH, or not at all. */
export const findInstaller = async (name: Installer): Promise<string | undefined> =>
  existsSync(shippedFiles[name]) ? shippedFiles[name] : findBinary(name)

/** Starts the program that builds would get, and returns its version or why it does not run. Takes at most 10 s. */
export async function checkInstaller(program: Installer): Promise<InstallerStatus> {
  const file = await findInstaller(program)
  if (!file) return { program, cause: 'not found' }
  try {
    const { stdout } = await promisify(execFile)(file, ['--version'], { timeout: 10_000 })
    return { program, version: /\d[\d.]{0,20}/.exec(stdout)?.[0] ?? '' }
  } catch (error) {
    return { program, cause: (error as Error).message.trim().slice(0, 500) }
  }
}
