// The task's files. A path is as a container would see it, with one Latin-1 character for each byte.
import fs from 'node:fs'
import { lstat, open, readdir, readlink, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { pipeline } from 'node:stream/promises'

/** The agent accepts a listing of 32 MiB, which is about 200,000 files. */
const maxListBytes = 30 * 1024 ** 2

function canWrite(directory) {
  try {
    fs.mkdirSync(directory, { recursive: true })
    fs.accessSync(directory, fs.constants.W_OK)
    return true
  } catch {
    return false
  }
}

export class Files {
  /** The prefix of all paths. */
  root = ''
  /** The inputs, which are not listed. */
  excluded = new Set()
  #fallback
  #isolated
  #drafts = 0

  /** `fallback` becomes the root if the real paths cannot be used. */
  constructor(fallback, isolated) {
    this.#fallback = fallback
    this.#isolated = isolated
  }

  /** Creates the directories, and returns the root. */
  prepare(directories) {
    if (this.#fallback && !(this.#isolated && directories.every(canWrite))) this.root = this.#fallback
    for (const one of directories) fs.mkdirSync(this.root + one, { recursive: true, mode: 0o700 })
    return this.root
  }

  async put({ path, type, mode, mtime, target }, content) {
    if (type === 'directory') {
      if (fs.mkdirSync(this.#at(path), { recursive: true })) fs.chmodSync(this.#at(path), mode | 0o700)
      return
    }
    fs.mkdirSync(this.#at(dirname(path)), { recursive: true })
    const draft = this.#at(`${dirname(path)}/.submarine-${this.#drafts++}`)
    try {
      if (type === 'symlink') fs.symlinkSync(Buffer.from(target, 'latin1'), draft)
      else await writeFile(draft, content).then(() => fs.chmodSync(draft, mode))
      fs.lutimesSync(draft, mtime / 1000, mtime / 1000)
      fs.renameSync(draft, this.#at(path))
    } finally {
      fs.rmSync(draft, { force: true })
    }
  }

  /** Lists all of /output before /code, parents first. With `only`, it lists directories and the names that contain it. */
  async *list(only = '') {
    const directories = ['/code', '/output']
    let size = 0
    for (let directory; (directory = directories.pop());)
      for (const one of await this.#children(directory)) {
        const path = `${directory}/${one.name.toString('latin1')}`
        if (this.excluded.has(path) || !(one.isDirectory() || one.name.includes(only))) continue
        const entry = await this.#entry(path).catch(() => {})
        if (!entry) continue
        const line = `${JSON.stringify(entry)}\n`
        size += line.length
        if (size > maxListBytes) return yield 'truncated'
        yield line
        if (entry.type === 'directory') directories.push(path)
      }
    yield 'complete'
  }

  /** Sends a part of a file. If its time is no longer `mtime`, an extra byte makes the agent discard the copy. */
  async get({ path, start, end, mtime }, stream) {
    const file = await open(this.#at(path), fs.constants.O_NONBLOCK)
    try {
      stream.resume().respond()
      if (end > start)
        await pipeline(file.createReadStream({ start, end: end - 1, autoClose: false }), stream, {
          end: false,
        })
      stream.end(mtime === undefined || (await file.stat()).mtimeMs === mtime ? '' : '!')
    } finally {
      await file.close()
    }
  }

  #children(directory) {
    return readdir(this.#at(directory), { encoding: 'buffer', withFileTypes: true }).catch(() => [])
  }

  async #entry(path) {
    const stats = await lstat(this.#at(path))
    const age = Date.now() - (stats.isDirectory() ? stats.birthtimeMs : stats.ctimeMs)
    const entry = { path, mode: stats.mode & 0o777, mtime: stats.mtimeMs, bytes: 0, age: Math.round(age) }
    if (stats.isFile()) return { ...entry, type: 'file', bytes: stats.size }
    if (stats.isDirectory()) return { ...entry, type: 'directory' }
    return { ...entry, type: 'symlink', target: await readlink(this.#at(path), 'latin1') }
  }

  #at(path) {
    return Buffer.concat([Buffer.from(this.root), Buffer.from(path, 'latin1')])
  }
}
