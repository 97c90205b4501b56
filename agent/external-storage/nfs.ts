// The files below a directory at which the host has mounted a share. Symlinks must stay inside that directory.
import { randomUUID } from 'node:crypto'
import { constants, createWriteStream } from 'node:fs'
import {
  type FileHandle,
  lstat,
  mkdir,
  open,
  opendir,
  readdir,
  realpath,
  rename,
  rm,
  rmdir,
  stat,
} from 'node:fs/promises'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { ProblemError } from '../../contract/api/problem.ts'
import { errorCode } from './network.ts'
import { type Driver, missingFile } from './driver.ts'
import type { Connection, RemoteFile } from './remote.ts'

const isMissing = (error: unknown) => ['ENOENT', 'ENOTDIR'].includes(errorCode(error))

export function openNfs(connection: Connection): Driver {
  const share = new Share(connection)
  const mode = connection.isPrivate ? 0o600 : 0o666
  return {
    explain: (error, key) =>
      isMissing(error)
        ? missingFile(connection, key)
        : errorCode(error) === 'EACCES'
          ? new ProblemError('source_failed', `Permission denied: ${path.join(connection.url, key)}.`, {
              hint: connection.isPrivate
                ? 'The agent writes as root. If the server squashes root, give the directory to its anonymous user (usually nobody).'
                : 'Check the permissions of the path for your UID, which `submarine account whoami` shows.',
            })
          : share.failed(`could not access ${key || connection.url} (${errorCode(error) || 'I/O error'})`),
    check: async () => void (await readdir(await share.root())),
    list: (key) => share.walk(key, true),
    children: (key) => share.children(key),
    async read(key, range) {
      const { handle } = await share.open(key)
      const info = await handle.stat()
      if (info.isFile()) return { bytes: info.size, body: handle.createReadStream(range) }
      await handle.close()
      throw missingFile(connection, key)
    },
    write: (key, body) =>
      share.inParent(key, true, async (file, parent) => {
        const partial = `${file}.${randomUUID()}.partial`
        try {
          await pipeline(body, createWriteStream(partial, { flags: 'wx', flush: true, mode }))
          await rename(partial, file)
          await parent.sync()
        } finally {
          await rm(partial, { force: true })
        }
      }),
    delete: (key) =>
      share
        .inParent(key, false, async (file) => ((await lstat(file)).isDirectory() ? rmdir(file) : rm(file)))
        .catch((error: unknown) => {
          if (!isMissing(error)) throw error
        }),
  }
}

class Share {
  readonly #connection: Connection

  constructor(connection: Connection) {
    this.#connection = connection
  }

  failed(cause: string, hint = 'Check that the share is mounted on every node, and its permissions.') {
    return new ProblemError('source_failed', `Storage ${this.#connection.id} ${cause}.`, { hint })
  }

  root(): Promise<string> {
    return realpath(this.#connection.url).catch((error: unknown) => {
      throw this.failed(`is not available at ${this.#connection.url} (${errorCode(error)})`)
    })
  }

  /** Opens a file or directory. `pinned` is a path to it that stays valid if a user swaps in a symlink. */
  async open(key: string): Promise<{ handle: FileHandle; pinned: string }> {
    const real = await this.#inside(path.join(await this.root(), key), key)
    // Without O_NONBLOCK, opening a named pipe waits for a writer.
    const handle = await open(real, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW)
    const pinned = process.platform === 'linux' ? `/proc/self/fd/${handle.fd}` : real
    await this.#inside(pinned, key).catch(async (error: unknown) => {
      await handle.close()
      throw error
    })
    return { handle, pinned }
  }

  /** Calls `work` with the path of a file whose directory is inside the share. */
  async inParent(key: string, create: boolean, work: (file: string, parent: FileHandle) => Promise<void>) {
    const directory = path.dirname(key)
    if (create && directory !== '.')
      await this.inParent(directory, true, async (name) => {
        await mkdir(name).catch((error: unknown) => {
          if (errorCode(error) !== 'EEXIST') throw error
        })
      })
    const { handle, pinned } = await this.open(directory)
    await work(path.join(pinned, path.basename(key)), handle).finally(() => handle.close())
  }

  /** Symlinks to directories are not entered, because they can form a cycle. */
  async *walk(key: string, enter: boolean): AsyncGenerator<RemoteFile> {
    const real = await this.#inside(path.join(await this.root(), key), key).catch((error: unknown) => {
      if (!isMissing(error)) throw error
    })
    if (!real) return
    const info = await stat(real)
    if (info.isFile()) yield { key, bytes: info.size, version: `${info.mtimeMs}` }
    if (!info.isDirectory() || !enter) return
    const entries = await readdir(real, { withFileTypes: true })
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1)))
      yield* this.walk(path.join(key, entry.name), entry.isDirectory())
  }

  async *children(key: string): ReturnType<Driver['children']> {
    try {
      for await (const { name, parentPath } of await opendir(
        await this.#inside(path.join(await this.root(), key), key),
      )) {
        const real = await this.#inside(path.join(parentPath, name), path.join(key, name)).catch(
          () => undefined,
        )
        const info = real === undefined ? undefined : await stat(real)
        if (info)
          yield info.isDirectory()
            ? { name, type: 'directory', bytes: 0 }
            : { name, type: 'file', bytes: info.size }
      }
    } catch (error) {
      if (!isMissing(error)) throw error
    }
  }

  async #inside(file: string, key: string): Promise<string> {
    const root = await this.root()
    const real = await realpath(file)
    if (this.#connection.isPrivate && real !== path.join(root, key))
      throw this.failed(`has a symlink in the path ${key}`, 'Use a directory without symlinks.')
    if (path.join(real, '/').startsWith(path.join(root, '/'))) return real
    throw this.failed(
      `has a symlink at ${key} that leads outside the share`,
      'Replace the symlink with a copy.',
    )
  }
}
