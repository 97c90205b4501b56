// Reads wheels and source distributions without running their code.
import { buffer } from 'node:stream/consumers'
import { parse } from 'smol-toml'
import { list } from 'tar'
import yauzl from 'yauzl'
import { backendRequirements } from '../kernels/project-requirements.ts'

/** The nodes that packages are chosen for. `python` is a version such as 3.12. */
export interface Target {
  readonly arch: 'x64' | 'arm64'
  readonly python: string
  /** Only files that were uploaded before this RFC 3339 time are chosen. */
  readonly asOf?: string | undefined
}

/** Returns 3.10 for 3.10.4. */
export const minorVersion = (python: string): string => `3.${parseInt(python.slice(2))}`

export const machineOf = (arch: Target['arch']): string => (arch === 'x64' ? 'x86_64' : 'aarch64')

/** Whether the file with this name can be installed on the target (PEP 425). A source distribution can. */
export function fitsTarget(file: string, { arch, python }: Target): boolean {
  if (!file.endsWith('.whl')) return true
  const [interpreters = '', abi, platform = ''] = file.slice(0, -4).split('-').slice(-3)
  const minor = Number(python.split('.')[1])
  const oldest = Number(/[cp][py]3(\d*)/.exec(interpreters)?.[1] ?? Infinity)
  const fitsPython = abi === 'none' || abi === 'abi3' ? oldest <= minor : abi === `cp3${minor}`
  return fitsPython && new RegExp(`^any$|(^|many)linux\\w*_${machineOf(arch)}`).test(platform)
}

/** Returns the names in an archive, and the content of the first that matches. `file` gives the format. */
export async function readArchive(
  location: string,
  file: string,
  wanted: RegExp,
  mostBytes = 8 * 1024 ** 2,
): Promise<{ names: string[]; content: Buffer | undefined }> {
  const names: string[] = []
  let content: Buffer | undefined
  const isWanted = (name: string, bytes: number) => {
    names.push(name)
    return !content && bytes <= mostBytes && wanted.test(name)
  }
  try {
    if (/\.(whl|zip)$/.test(file)) {
      const zip = await yauzl.openPromise(location)
      for await (const entry of zip.eachEntry())
        if (isWanted(entry.fileName, entry.uncompressedSize))
          content = await buffer(await zip.openReadStreamPromise(entry))
    } else
      await list({
        file: location,
        async onEntry(entry) {
          if (isWanted(entry.path, entry.size)) content = Buffer.from(await entry.bytes())
        },
      })
    return { names, content }
  } catch (error) {
    throw new Error(`Cannot read ${file}: ${(error as Error).message}`, { cause: error })
  }
}

export async function requiresPython(location: string, file: string): Promise<string | undefined> {
  const { content = '' } = await readArchive(location, file, /^[^/]+(\.dist-info\/METADATA|\/PKG-INFO)$/)
  const [headers = ''] = String(content).split(/\r?\n\r?\n/, 1)
  return /^Requires-Python: *(\S.{0,99})$/im.exec(headers)?.[1]?.trim()
}

/** Returns what building a source distribution needs: packages, and perhaps a compiler. */
export async function buildNeeds(
  location: string,
  file: string,
): Promise<{ requirements: string[]; compiles: boolean }> {
  const { names, content = '' } = await readArchive(location, file, /^[^/]+\/pyproject\.toml$/)
  return {
    requirements: backendRequirements(parse(String(content))),
    compiles: names.some((name) => /\.(c|cc|cpp|cu|pyx|rs|f90)$/.test(name)),
  }
}
