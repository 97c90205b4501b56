// The options that choose a run's packages. The agent finds and reads the project's files.
import { existsSync } from 'node:fs'
import { realpath } from 'node:fs/promises'
import path from 'node:path'
import type { Command } from 'commander'
import { requireCommitTime } from '../../contract/kernels/as-of.ts'
import { countPackages, type RunKernel } from '../../contract/kernels/kernel.ts'
import { encodeName } from '../../contract/trees/path.ts'
import { git as runGit } from '../code-upload/git.ts'
import type { Listing } from '../code-upload/listing.ts'
import type { Terminal } from '../terminal.ts'
import { repeated } from '../commands/options.ts'

export interface KernelOptions {
  kernel?: string | false
  with?: string[]
  python?: string
  asOf?: string
  apt?: string[]
  extra?: string[]
  group?: string[]
}

export const kernelOptions = (command: Command): Command =>
  command
    .option('--with <package>', 'Also install this pip package, such as wandb (repeatable)', repeated)
    .option('--python <version>', 'Use this Python version, such as 3.10')
    .option(
      '--as-of <date>',
      'Install the packages of this date, such as 2023-11-01, or "commit" for the date of the git commit',
    )
    .option('--apt <package>', 'Add this system package to the image, such as libgl1 (repeatable)', repeated)
    .option('--extra <name>', 'Install this extra of the project (repeatable)', repeated)
    .option('--group <name>', 'Install this dependency group of the project (repeatable)', repeated)
    .option(
      '--kernel <file>',
      "Install the packages in this file (default: the code's uv.lock, pyproject.toml, requirements.txt or similar)",
    )
    .option('--no-kernel', 'Do not install the project or its packages')

/** The code of a run. `listing` is a directory to upload, and `code` is the spec's field without that directory. */
interface RunCode {
  readonly listing?: Listing | undefined
  readonly code?: unknown
}

/** Returns the `kernel` field of a spec. Throws UsageError or ProblemError if a file outside the code cannot be used. */
export async function kernelField(
  terminal: Terminal,
  options: KernelOptions & { git?: string; archive?: string },
  { listing, code }: RunCode,
): Promise<{ kernel?: RunKernel }> {
  const { kernel: file, git, archive } = options
  const isRemote =
    file && !listing && (git ?? archive ?? (code && !existsSync(path.resolve(terminal.cwd, file))))
  const kernel = {
    ...(file === false || isRemote ? { file } : file && (await localKernel(terminal, file, listing))),
    ...(options.extra && { extras: options.extra }),
    ...(options.group && { groups: options.group }),
    ...(options.apt && { apt: options.apt }),
    ...(options.with && { with: options.with }),
    ...(options.python !== undefined && { python: options.python }),
    ...(options.asOf !== undefined && { asOf: await dateOf(options.asOf, listing) }),
  }
  return Object.keys(kernel).length ? { kernel } : {}
}

/** The agent also resolves `commit`, but only after the upload, and so not for a dry run. */
async function dateOf(asOf: string, listing?: Listing): Promise<string> {
  if (asOf !== 'commit' || !listing) return asOf
  const { root, git } = listing
  return requireCommitTime(git && (await runGit(root, 'cat-file', 'commit', git.commit))?.toString())
}

/** Names a file that is uploaded with the code, and reads any other. */
async function localKernel(terminal: Terminal, given: string, listing?: Listing): Promise<RunKernel> {
  const location = path.resolve(terminal.cwd, given)
  if (listing) {
    // With --code, the path may also be relative to that directory.
    const real = existsSync(location) ? await realpath(location) : path.resolve(listing.root, given)
    const file = path.relative(listing.root, real).replaceAll(path.sep, '/')
    const name = encodeName(file)
    if (listing.entries.some((entry) => entry.path === name)) return { file }
  }
  const { kernel } = await (await import('./definition-file.ts')).readDefinition(terminal, given)
  // The project's own files must not take the place of an empty one.
  return { ...kernel, ...(!countPackages(kernel) && !kernel?.name && { file: false }) }
}
