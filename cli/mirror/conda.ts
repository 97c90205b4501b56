// Chooses conda packages for Linux with micromamba.
import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { lastCuda12, oldestCuda, tooOldForConda } from '../../contract/kernels/gpu-limits.ts'
import { condaDirectory } from '../../contract/mirror/content.ts'
import { nameOf } from '../../contract/trees/path.ts'
import { UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'
import type { Collection } from './collection.ts'
import type { Target } from './distribution.ts'
import { ProgramError, runProgram } from './program.ts'

export interface CondaTarget extends Pick<Target, 'arch'> {
  /** The oldest glibc that the packages must work with. The default is 2.28. */
  readonly glibc?: string | undefined
  readonly cuda?: string | undefined
  /** The version to choose if a package needs Python. */
  readonly python?: string | undefined
}

/** An entry of a conda channel's repodata.json. */
type CondaRecord = Record<'name' | 'version' | 'fn' | 'subdir' | 'url' | 'channel', string> & {
  size?: number
  sha256?: string
}

export const micromambaVersion = '2.9.0'
/** micromamba's installer defines a shell function and this variable, and may leave the PATH unchanged. */
export const micromambaProgram = (env: Terminal['env']): string => env['MAMBA_EXE'] || 'micromamba'
const platformOf = ({ arch }: CondaTarget) => (arch === 'x64' ? 'linux-64' : 'linux-aarch64')

/** Adds the packages and dependencies that the mirror lacks. Returns the version of each, by name. */
export async function addCondaPackages(
  collection: Collection,
  { channels, conda }: { channels: readonly string[]; conda: readonly string[] },
  target: CondaTarget,
): Promise<Map<string, string>> {
  const { inventory, files, condaRecords, terminal, work } = collection
  const directories = [platformOf(target), 'noarch'].map((subdir) => `${condaDirectory}/${subdir}`)
  const python = target.python ? [`python=${target.python}`] : []
  const present = [...inventory.keys()]
    .filter((at) => directories.some((directory) => at.startsWith(`${directory}/`)))
    .map((at) => /^([\w.-]+)-([\w.]+)-[^-]+$/.exec(nameOf(at)) ?? [])
    .filter(([, name]) => name && !(name === 'python' && target.python))
  const pins = [...Map.groupBy(present, ([, name]) => name)].map(
    ([name, all]) => `${name} ${[...new Set(all.map(([, , version]) => version))].join('|')}`,
  )
  const args = ['--dry-run', ...channels.flatMap((one) => ['-c', one]), ...conda]
  const gpus = collection.gpus?.filter(({ arch }) => arch === target.arch) ?? []
  const cuda = target.cuda ?? (tooOldForConda(gpus, oldestCuda(gpus), conda) ? lastCuda12 : oldestCuda(gpus))
  const pinned = (more: string[]) =>
    solve(
      { ...terminal.env, MAMBA_PINNED_PACKAGES: [...python, ...more].join(',') || undefined },
      work,
      args,
      { ...target, cuda },
    )
  // The solver has no preferences, so the mirror's versions are tried first as pins.
  const records = await (pins.length ? pinned(pins).catch(() => pinned([])) : pinned([]))
  for (const directory of directories)
    if (!condaRecords.has(directory)) condaRecords.set(directory, new Map())
  for (const { fn, url, channel: _, ...record } of records) {
    const directory = `${condaDirectory}/${record.subdir}`
    if (inventory.has(`${directory}/${fn}`)) continue
    files.set(
      `${directory}/${path.basename(fn)}`,
      collection.remote(url, record.size, record.sha256 || undefined),
    )
    condaRecords.get(directory)?.set(fn, record)
  }
  return new Map(records.map(({ name, version }) => [name, version]))
}

/** Adds the Python that builds install if their image lacks it. A failure is a warning, because the image may have it. */
export async function addInterpreter(
  collection: Collection,
  python: string,
  arch: Target['arch'],
): Promise<void> {
  const { terminal } = collection
  if (python.endsWith('t'))
    throw new UsageError(
      `Cannot choose wheels for the free-threaded Python ${python}.`,
      'Add the wheels as files.',
    )
  terminal.err(`Resolving Python ${python} from conda-forge …\n`)
  try {
    await addCondaPackages(
      collection,
      { channels: ['conda-forge'], conda: [`python=${python}`, 'pip'] },
      { arch, python },
    )
  } catch (error) {
    if (!(error instanceof UsageError || error instanceof ProgramError)) throw error
    terminal.err(
      `warning: Python ${python} itself is not added: ${error.message}\nUnless your image has it, run: submarine mirror add conda:python=${python} conda:pip\n`,
    )
  }
}

/** Returns the directory of the unpacked micromamba package for the target. `work` is a temporary directory. */
export async function downloadMicromamba(
  env: Terminal['env'],
  work: string,
  target: CondaTarget,
): Promise<string> {
  const args = ['--download-only', '--no-deps', '-c', 'conda-forge', `micromamba=${micromambaVersion}`]
  const [record] = await solve(env, work, args, target)
  const name = record?.fn.replace(/\.(conda|tar\.bz2)$/, '') ?? ''
  const cache = path.join(work, 'conda')
  const found = (await readdir(cache, { recursive: true })).find((at) => path.basename(at) === name)
  return path.join(cache, found ?? name)
}

/** Returns where conda-forge has a package. `work` is a temporary directory. */
export async function findCondaPackage(
  env: Terminal['env'],
  work: string,
  spec: string,
  target: CondaTarget,
): Promise<CondaRecord> {
  const [record] = await solve(env, work, ['--dry-run', '--no-deps', '-c', 'conda-forge', spec], target)
  if (!record) throw new Error(`conda-forge has no ${spec}`)
  return record
}

async function solve(
  env: Terminal['env'],
  work: string,
  args: string[],
  target: CondaTarget,
): Promise<CondaRecord[]> {
  const options = `create --yes --json --override-channels --platform ${platformOf(target)} --prefix`.split(
    ' ',
  )
  const printed = await runProgram(
    micromambaProgram(env),
    [...options, path.join(work, crypto.randomUUID()), ...args],
    {
      cwd: work,
      env: {
        ...env,
        CONDA_PKGS_DIRS: path.join(work, 'conda'),
        CONDA_OVERRIDE_GLIBC: target.glibc ?? '2.28',
        CONDA_OVERRIDE_CUDA: target.cuda ?? '',
        CONDA_OVERRIDE_ARCHSPEC: target.arch === 'x64' ? 'x86_64_v3' : 'aarch64',
      },
    },
  )
  return (JSON.parse(printed) as { actions: { LINK: CondaRecord[] } }).actions.LINK
}
