// Downloads conda-forge's micromamba, which installs the conda packages and the Python of kernels.
import { copyFile, cp } from 'node:fs/promises'
import path from 'node:path'
import { downloadMicromamba, micromambaVersion } from '../../cli/mirror/conda.ts'
import type { Architecture } from './architecture.ts'
import { cached } from './download-cache.ts'

/** Returns the name of the download in the cache. */
export const micromambaDownload = (arch: Architecture): string => `micromamba-${micromambaVersion}-${arch}`

/** Adds micromamba and its licences to the files of an agent package. The first call needs this computer's micromamba. */
export async function stageMicromamba(
  tree: string,
  arch: Architecture,
  log: (line: string) => void,
): Promise<void> {
  const unpacked = await cached(micromambaDownload(arch), (work) => {
    log(`Downloading micromamba ${micromambaVersion} for ${arch} …`)
    return downloadMicromamba(process.env, work, { arch, glibc: '2.17' }).catch((cause: Error) => {
      // micromamba reports its errors as JSON.
      const quoted = /"message": ("[^\n]*")/.exec(cause.message)?.[1]
      const reason = quoted ? (JSON.parse(quoted) as string) : cause.message
      throw new Error(`Cannot download micromamba from conda-forge: ${reason}`, { cause })
    })
  })
  await cp(path.join(unpacked, 'info/licenses'), path.join(tree, 'docs/micromamba-licences'), {
    recursive: true,
  })
  await copyFile(path.join(unpacked, 'bin/micromamba'), path.join(tree, 'lib/micromamba'))
}
