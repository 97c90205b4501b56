// Downloads conda-forge's libatomic. Node.js needs this library, and `bin/submarine` provides it on hosts that lack it.
import { hash } from 'node:crypto'
import { cp, mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { extract } from 'tar'
import { fetch } from 'undici'
import { findCondaPackage } from '../../cli/mirror/conda.ts'
import { readArchive } from '../../cli/mirror/distribution.ts'
import { NetworkSettings } from '../../cli/mirror/network-settings.ts'
import type { Architecture } from './architecture.ts'
import { cached } from './download-cache.ts'

const gccVersion = '16.2.0'
const library = 'lib/libatomic.so.1.2.0'
const licences = 'share/licenses/gcc-libs'
const notice = `lib/fallback/libatomic.so.1 is from conda-forge's libgcc ${gccVersion}, unchanged.
Licence: GPL-3.0 (https://www.gnu.org/licenses/gpl-3.0.txt) with the GCC Runtime Library Exception
Source: https://ftp.gnu.org/gnu/gcc/gcc-${gccVersion}/
`

/** Returns the name of the download in the cache. */
export const libatomicDownload = (arch: Architecture): string => `libatomic-${gccVersion}-${arch}`

/** Adds libatomic and its licence to the files of an agent package. The first call needs this computer's micromamba. */
export async function stageLibatomic(
  tree: string,
  arch: Architecture,
  log: (line: string) => void,
): Promise<void> {
  const unpacked = await cached(libatomicDownload(arch), (work) => {
    log(`Downloading libatomic ${gccVersion} for ${arch} …`)
    return download(arch, work).catch((cause: Error) => {
      throw new Error(`Cannot download libatomic from conda-forge: ${cause.message}`, { cause })
    })
  })
  await cp(path.join(unpacked, library), path.join(tree, 'lib/fallback/libatomic.so.1'))
  await cp(path.join(unpacked, licences), path.join(tree, 'docs/libatomic-licences'), { recursive: true })
  await writeFile(path.join(tree, 'docs/libatomic-licences/NOTICE'), notice)
}

/** micromamba would also unpack the package's symlinks, which most Windows users cannot create. */
async function download(arch: Architecture, work: string): Promise<string> {
  const { url, sha256 } = await findCondaPackage(process.env, work, `libgcc=${gccVersion}`, {
    arch,
    glibc: '2.17',
  })
  const settings = new NetworkSettings(process.env)
  settings.learnLogins([url])
  const address = Object.assign(new URL(url), { username: '', password: '' })
  const dispatcher = settings.dispatcher()
  const response = await fetch(address, { dispatcher, headers: settings.headersFor(address) })
  const bytes = Buffer.from(await response.arrayBuffer())
  await dispatcher.destroy()
  if (!response.ok) throw new Error(`the server answered with status ${response.status}`)
  if (hash('sha256', bytes) !== sha256) throw new Error('its SHA-256 differs from the index')
  // A .conda file is a zip file that contains a tar file.
  const zip = path.join(work, 'libgcc.zip')
  await writeFile(zip, bytes)
  const { content = Buffer.alloc(0) } = await readArchive(zip, zip, /^pkg-.*\.tar\.zst$/)
  const unpacked = path.join(work, 'files')
  await mkdir(unpacked)
  await extract({ input: content, cwd: unpacked, strict: true }, [library, licences])
  return unpacked
}
