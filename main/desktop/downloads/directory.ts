import { mkdir } from 'node:fs/promises'
import { Destination } from '../../../client/transfer/destination.ts'
import {
  fetchFiles,
  type FileRequests,
  outputRequests,
  type RemoteFile,
} from '../../../client/transfer/fetch-files.ts'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { isBelow } from '../../../contract/trees/path.ts'
import type { RemoteDirectory } from '../../bridge/downloads.ts'
import type { Save } from './file.ts'

/** The listing stays in memory during the download. */
const maxEntries = 500_000
const maxCharacters = 64_000_000

type Entry = Omit<RemoteFile, 'source'> & { readonly archive_only?: boolean | undefined }
interface Source extends FileRequests {
  list(page: {
    list: 'all'
    page_size: number
    page_token: string | undefined
  }): Promise<{ items: Entry[]; next_page_token: string | null }>
}

/** Saves a directory with its symlinks, modes and times, and verifies each file. One entry that fails stops it. */
export const directorySaver =
  (client: Client, directory: RemoteDirectory): Save =>
  async (target, { signal, onProgress, persist }) => {
    const source = sourceOf(client, directory, signal)
    const entries = await persist(() => listAll(source, directory.path))
    const ofType = (type: Entry['type']) => entries.filter((entry) => entry.type === type)
    const each = (list: RemoteFile[], save: (entry: RemoteFile) => void) => {
      for (const entry of list)
        try {
          save(entry)
        } catch (error) {
          fail(entry, error)
        }
    }
    await mkdir(target)
    const destination = new Destination(target)
    each(ofType('directory'), (entry) => destination.createDirectory(entry.path))
    const missing = new Set(ofType('file'))
    const missingBytes = () => missing.values().reduce((sum, { bytes }) => sum + bytes, 0)
    const total = missingBytes()
    await persist(() => {
      let done = total - missingBytes()
      return fetchFiles([...missing], {
        requests: source,
        destination,
        signal,
        advance: (bytes) => onProgress((done += bytes), total),
        onSaved: (file) => missing.delete(file),
        onFailed: fail,
      })
    })
    each(ofType('symlink'), (entry) => destination.createSymlink(entry))
    each(ofType('directory').toReversed(), (entry) => destination.finishDirectory(entry))
  }

const needsArchive = (why: string) => new Error(`${why}. Try "Download as .tar".`)

function fail({ path }: Entry, error: unknown): never {
  const { code, message } = error as NodeJS.ErrnoException
  if (error instanceof ProblemError || code === 'ENOSPC') throw error
  throw needsArchive(`Cannot save ${path}: ${message}`)
}

/** Returns the entries below `root`, with paths relative to it. */
async function listAll(source: Source, root: string): Promise<RemoteFile[]> {
  const entries: RemoteFile[] = []
  let characters = 0
  let page_token: string | undefined
  do {
    const page = await source.list({ list: 'all', page_size: 1000, page_token })
    for (const entry of page.items) {
      if (entry.path === root && entry.type === 'directory') continue
      if (!isBelow(entry.path, root)) throw needsArchive(`${root} is not a plain directory`)
      if (entry.archive_only) throw needsArchive(`${entry.path} is too sparse or too deeply nested`)
      characters += entry.path.length + (entry.target?.length ?? 0)
      entries.push({ ...entry, source: entry.path, path: entry.path.slice(root ? root.length + 1 : 0) })
    }
    if (entries.length > maxEntries) throw needsArchive(`The directory has more than ${maxEntries} entries`)
    if (characters > maxCharacters) throw needsArchive("The directory's paths are too long in total")
    page_token = page.next_page_token ?? undefined
  } while (page_token)
  return entries
}

function sourceOf(client: Client, directory: RemoteDirectory, signal: AbortSignal): Source {
  const path = directory.path || undefined
  if (directory.kind === 'outputs') {
    const { experiment, task, unsaved } = directory
    return {
      ...outputRequests(client, experiment),
      list: (page) =>
        client.call('experiments.artifacts', {
          params: { experiment },
          query: { ...page, path, task, unsaved },
          signal,
        }),
    }
  }
  if (directory.kind === 'model') {
    const params = { model: directory.model, version: directory.version }
    return {
      list: (page) => client.call('models.files', { params, query: { ...page, path }, signal }),
      file: ({ source }, input) =>
        client.raw('models.download', { ...input, params, query: { path: source } }),
    }
  }
  const { volume, conflict } = directory
  return {
    list: (page) =>
      client.call('volumes.files', { params: { volume }, query: { ...page, path, conflict }, signal }),
    file: ({ source }, input) =>
      client.raw('volumes.download', { ...input, params: { volume }, query: { path: source, conflict } }),
  }
}
