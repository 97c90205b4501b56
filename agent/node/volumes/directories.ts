import { lstat, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { volumeKey, type VolumeRow } from '../../state/volumes/queries.ts'
import { Lane } from '../../store/disk.ts'
import { ask } from '../host/tool.ts'
import { giveTo } from '../host/ownership.ts'
import { absent, readJson, removeFile, writeJson } from '../host/files.ts'
import { flush, Flushes } from '../host/flushes.ts'
import { bootId } from '../host/proc.ts'

const hourMs = 3_600_000

/** Returns the name of a volume's copy on a node. Each generation has its own, so an old copy is never used again. */
export const copyName = (row: VolumeRow, generation = row.status.generation): string =>
  `${volumeKey(row)}@${generation}`

/** The copies of volumes on this node: `tasks/.volumes/KEY@GENERATION/data`. They are on the disk that the guard watches. */
export class VolumeDirectories {
  readonly #root: string
  readonly #marking = new Lane()

  constructor(tasks: string) {
    this.#root = path.join(tasks, '.volumes')
  }

  /** Returns the directory that tasks see. They cannot replace it, but everything in it is theirs. */
  data(copy: string): string {
    return path.join(this.#root, copy, 'data')
  }

  /** Reverses `data`. */
  copyAt(directory: string): string {
    return path.basename(path.dirname(directory))
  }

  async all(): Promise<string[]> {
    return (await readdir(this.#root).catch(absent)) ?? []
  }

  async exists(copy: string): Promise<boolean> {
    return (await lstat(this.data(copy)).catch(absent)) !== undefined
  }

  /** Creates a copy atomically. `fill` writes its files into a directory. */
  async create(copy: string, fill: ((directory: string) => Promise<void>) | undefined): Promise<void> {
    const partial = path.join(this.#root, copy, 'partial')
    await this.remove(copy)
    await mkdir(partial, { recursive: true, mode: 0o700 })
    try {
      await fill?.(partial)
      // After a power failure, truncated files would be synced over the good ones.
      if (fill) await ask('sync', ['--file-system', partial], hourMs)
    } catch (error) {
      await this.remove(copy)
      throw error
    }
    await rename(partial, this.data(copy))
  }

  /** Whether all files are known to belong to the UID. Changing owners needlessly would make a sync read every file. */
  async isOwnedBy(copy: string, uid: number): Promise<boolean> {
    return (await readFile(this.#ownerFile(copy), 'utf8').catch(absent)) === String(uid)
  }

  /** Gives the files to a user. No task may be able to change them. */
  async giveTo(copy: string, uid: number): Promise<void> {
    await giveTo(this.data(copy), uid)
    await writeFile(this.#ownerFile(copy), String(uid))
  }

  /** Records that files may get another owner. */
  async forgetOwner(copy: string): Promise<void> {
    await rm(this.#ownerFile(copy), { force: true })
  }

  /** Records durably that tasks may write to a copy during this boot of the host. */
  async beginWriting(copy: string): Promise<void> {
    const file = this.#bootFile(copy)
    await this.#marking.run(async () => (await readJson(file)) === bootId() || writeJson(file, bootId()))
  }

  /** Writes a copy to disk after its last writer, so that a later crash does not affect it. */
  async endWriting(copy: string, signal: AbortSignal): Promise<void> {
    await flush(this.data(copy), signal)
    await removeFile(this.#bootFile(copy))
  }

  /** Returns the ID of the boot at whose end the copy may have lost writes, if any. */
  async crashedBoot(copy: string, signal: AbortSignal): Promise<string | undefined> {
    const boot = (await readJson(this.#bootFile(copy))) as string | undefined
    if (!boot || !(await this.exists(copy))) return undefined
    if (await new Flushes(path.dirname(this.#root)).mayBeTorn(this.data(copy), boot, { signal })) return boot
    await this.beginWriting(copy)
    return undefined
  }

  /** Returns a place for files that could not be saved. Only an admin deletes them. */
  rescuePath(name: string): string {
    return path.join(this.#root, '..', '.rescued', name)
  }

  /** Removes a copy atomically. Its files move to `rescued`, if that is given. */
  async discard(copy: string, rescued: string | null): Promise<void> {
    if (rescued) await mkdir(path.dirname(rescued), { recursive: true, mode: 0o700 })
    await rename(this.data(copy), rescued ?? path.join(this.#root, copy, 'discarded'))
    await this.remove(copy)
  }

  /** Unlike Node's rm, rm(1) cannot be redirected by a task that swaps a directory for a symlink meanwhile. */
  async remove(copy: string): Promise<void> {
    await ask('rm', ['-rf', '--one-file-system', '--', path.join(this.#root, copy)], hourMs)
  }

  #bootFile(copy: string): string {
    return path.join(this.#root, copy, 'boot')
  }

  #ownerFile(copy: string): string {
    return path.join(this.#root, copy, 'owner')
  }
}
