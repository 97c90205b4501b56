import { hash } from 'node:crypto'
import { chmod, copyFile, mkdir, readdir, rename, rm, rmdir, stat } from 'node:fs/promises'

import path from 'node:path'
import { absent, removeTree } from '../files.ts'
import { attemptKey, parseKey, taskKey } from '../key.ts'
import { pinsRoot, unpin } from '../mounts/pins.ts'

export interface AttemptFolder {
  readonly root: string
  readonly code: string
  readonly output: string
  /** The runtime's own. */
  readonly own: string
  /** In memory: gone with the host's power, and never on a disk of ours. */
  readonly secrets: string
  /** In memory too, and for no task's eyes: where its Kerberos tickets are got. */
  readonly kinit: string
  /** Holds the bind mounts of its host paths. Never delete it recursively. */
  readonly pins: string
  /** Copy of the cluster's CA certificate that the task may read. */
  readonly ca: string
}

const rescuedMs = 7 * 24 * 3600_000

/** A file system in memory of every Linux. */
const memory = '/dev/shm'

/** The directories of attempts in the data directory: `tasks/TASK/ATTEMPT/{code,output}`. */
export class AttemptFolders {
  /** The directory that holds all attempts. It may be a file system of its own. */
  readonly root: string
  readonly #rescued: string
  readonly #memory: string

  constructor(dataDir: string) {
    this.root = path.join(dataDir, 'tasks')
    this.#memory = path.join(memory, `submarine-${hash('sha256', path.resolve(dataDir)).slice(0, 20)}`)
    this.#rescued = path.join(dataDir, 'rescued')
  }

  async open(): Promise<void> {
    // Nobody but the agent passes here, so that what lies below may be open to whatever user a container runs as.
    await mkdir(this.root, { recursive: true, mode: 0o700 })
    await chmod(this.root, 0o700)
  }

  of(task: string, attempt: number): AttemptFolder {
    const root = path.join(this.root, taskKey(task), String(attempt))
    return {
      root,
      code: path.join(root, 'code'),
      output: path.join(root, 'output'),
      own: path.join(root, 'own'),
      secrets: path.join(this.#memory, `${taskKey(task)}.${attempt}`),
      kinit: path.join(this.#memory, `${taskKey(task)}.${attempt}.kinit`),
      pins: path.join(pinsRoot, path.basename(this.#memory), attemptKey(task, attempt)),
      ca: path.join(root, 'ca.pem'),
    }
  }

  /** New and empty: what an agent that died left half-made is thrown away. */
  async make(task: string, attempt: number, caFile: string | undefined): Promise<AttemptFolder> {
    const folder = this.of(task, attempt)
    await removeTree(folder.root)
    for (const open of [folder.root, folder.own, folder.code, folder.output]) {
      await mkdir(open, { recursive: true })
      // Images run as users of their own, who must be able to write here; the umask must not decide.
      await chmod(open, open === folder.root || open === folder.own ? 0o755 : 0o777)
    }
    if (caFile) {
      await copyFile(caFile, folder.ca)
      await chmod(folder.ca, 0o644)
    }
    return folder
  }

  async remove(task: string, attempt: number): Promise<void> {
    const { root, secrets, kinit, pins } = this.of(task, attempt)
    for (const inMemory of [secrets, kinit]) await rm(inMemory, { recursive: true, force: true })
    // The sweep finds leftover pins through the attempt's directory, so they go first.
    await unpin(pins)
    await removeTree(root)
    // The last attempt takes the task's folder with it. One that was made this moment keeps it: nothing is removed but an
    // empty folder.
    await rmdir(path.dirname(root)).catch(() => undefined)
  }

  /** Moves the `output` and `code` of an attempt that could not be saved out of the way. Returns their new directory. */
  async rescue(task: string, attempt: number): Promise<string> {
    const to = path.join(await this.#rescuedRoot(), attemptKey(task, attempt))
    await mkdir(to, { recursive: true, mode: 0o700 })
    for (const name of ['output', 'code'] as const)
      await rename(this.of(task, attempt)[name], path.join(to, name)).catch(absent)
    return to
  }

  /** Deletes rescued directories after a week, or when their task no longer exists. */
  async freeRescued(exists: (task: string) => Promise<boolean>): Promise<void> {
    const root = await this.#rescuedRoot()
    for (const name of (await readdir(root).catch(absent)) ?? []) {
      const [at, task] = [path.join(root, name), parseKey(name)?.task]
      if (task && (Date.now() - (await stat(at)).mtimeMs > rescuedMs || !(await exists(task))))
        await removeTree(at)
    }
  }

  /** A rename cannot leave its file system. */
  async #rescuedRoot(): Promise<string> {
    const [own, state] = await Promise.all([stat(this.root), stat(path.dirname(this.root))])
    return own.dev === state.dev ? this.#rescued : path.join(this.root, '.rescued')
  }

  /** Attempts that have a folder. */
  async all(): Promise<{ task: string; attempt: number }[]> {
    const found: { task: string; attempt: number }[] = []
    for (const name of ((await readdir(this.root).catch(absent)) ?? []).filter((one) => one !== '.rescued'))
      for (const attempt of (await readdir(path.join(this.root, name)).catch(absent)) ?? []) {
        const parsed = parseKey(`${name}.${attempt}`)
        if (parsed) found.push(parsed)
      }
    return found
  }
}
