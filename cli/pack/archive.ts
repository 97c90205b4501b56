import { createHash } from 'node:crypto'
import { createReadStream, openAsBlob } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { create } from 'tar'
import type { Listing } from './listing.ts'

export interface Packed {
  file: string
  sha256: string
  bytes: number
  blob: Blob
  remove(): Promise<void>
}

/**
 * Packs the listed paths into a temporary tar.gz. The output is reproducible, so identical uploads are stored
 * once.
 */
export async function packDirectory(root: string, listing: Listing): Promise<Packed> {
  const folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-code-'))
  const remove = () => rm(folder, { recursive: true, force: true })
  try {
    const file = path.join(folder, 'code.tar.gz')
    // "./" keeps a name such as "@data" from being read as another archive to include.
    const names = listing.paths.map((name) => `./${name}`)
    await create({ file, cwd: root, gzip: true, portable: true, noDirRecurse: true }, names)
    const hash = createHash('sha256')
    for await (const chunk of createReadStream(file)) hash.update(chunk as Buffer)
    const blob = await openAsBlob(file)
    return { file, sha256: hash.digest('hex'), bytes: blob.size, blob, remove }
  } catch (error) {
    await remove()
    throw error
  }
}
