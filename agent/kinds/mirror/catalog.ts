// Lists the packages and repositories in a tree. contract/mirror/content.ts has the layout.
import { buffer } from 'node:stream/consumers'
import { z } from 'zod'
import { parseUntrustedJson } from '../../../contract/api/untrusted-json.ts'
import { line } from '../../../contract/grammar/text.ts'
import { fieldErrors, formatBytes, limits, ProblemError, type TreeEntry } from '../../../contract/index.ts'
import {
  condaDirectory,
  condaRecordsOf,
  condaSubdirs,
  hubDirectory,
  hubFile,
  HubSnapshot,
  parseDistribution,
  Repodata,
  repodataPath,
  UploadTimes,
  uploadTimesFile,
  wheelsDirectory,
  wheelsFile,
} from '../../../contract/mirror/content.ts'
import { decodeName, parentOf } from '../../../contract/trees/path.ts'
import { awaitTurn } from '../../daemon/event-loop.ts'
import type { Blobs } from '../../store/store.ts'
import { TreeContent } from '../../store/trees/content.ts'
import { readManifest, type TreeRef } from '../../store/trees/manifest.ts'

export interface StoredFile {
  readonly entry: TreeEntry
  /** The nodes to ask first. */
  readonly holders: readonly string[]
}

export interface PackageFile extends StoredFile {
  readonly type: 'pip' | 'conda'
  /** The normalized name of its package. */
  readonly name: string
  readonly version: string
  /** The file's name. For conda, it is `SUBDIR/FILE`. */
  readonly file: string
  readonly requiresPython?: string | undefined
  /** When a pip file was uploaded to its source index, in RFC 3339. */
  readonly uploadedAt?: string | undefined
  /** Its entry in a conda channel's repodata.json, as JSON. Parsed, it could take many times the memory. */
  readonly record?: string
}

export interface Snapshot extends Omit<HubSnapshot, 'omitted'> {
  /** By their path in the repository. */
  readonly files: ReadonlyMap<string, StoredFile>
  /** null: the commit has further files, whose names are unknown. */
  readonly omitted: readonly string[] | null
  /** Set for a registered model, whose sharing applies instead of `private`. */
  readonly mayBeGated?: boolean
}

export interface Catalog {
  readonly packages: readonly PackageFile[]
  readonly snapshots: readonly Snapshot[]
  /** Also dates the files of other catalogs. */
  readonly uploadTimes?: UploadTimes
  /** About how much memory it takes, in bytes. */
  readonly bytes: number
}

type Store = Pick<Blobs, 'open'>
type Files = ReadonlyMap<string, StoredFile>

const mostValues = 60_000
const mostDirectories = 10_000
const Wheels = z.record(z.string(), line(200))
const Snapshots = z.array(HubSnapshot).max(1000)

const invalid = (fault: string) =>
  new ProblemError('invalid_request', `The content is not valid for the mirror: ${fault}.`, {
    hint: 'Nothing was imported. Create the file again with `submarine mirror add`.',
  })

export const readStored = (
  blobs: Store,
  { entry, holders }: StoredFile,
  range?: { start: number; end: number },
) => new TreeContent(blobs, holders).read(entry, range)

/** Returns the regular files of a tree by path. Throws ProblemError `too_large`. */
export async function listFiles(blobs: Store, tree: TreeRef): Promise<{ files: Files; bytes: number }> {
  const files = new Map<string, StoredFile>()
  let bytes = 0
  for await (const entry of readManifest(blobs, tree)) {
    bytes = checked(bytes + JSON.stringify(entry).length)
    if (entry.type === 'file')
      files.set(Buffer.from(decodeName(entry.path)).toString(), { entry, holders: tree.holders })
  }
  return { files, bytes }
}

function checked(bytes: number): number {
  if (bytes <= limits.mirrorCatalogBytes) return bytes
  throw new ProblemError(
    'too_large',
    `The file lists of one import can have at most ${formatBytes(limits.mirrorCatalogBytes)}, which is about 20,000 files.`,
    { hint: 'Split the import, or add a large dataset with `submarine dataset` instead.' },
  )
}

/** Reads the tree of an import or a pack. Throws ProblemError `invalid_request` or `too_large`. */
export async function readCatalog(blobs: Store, tree: TreeRef): Promise<Catalog> {
  const listed = await listFiles(blobs, tree)
  const { files } = listed
  let { bytes } = listed
  async function readJson<T>(path: string, schema: z.ZodType<T>): Promise<T | undefined> {
    const file = files.get(path)
    if (!file) return undefined
    bytes = checked(bytes + file.entry.bytes)
    const json = String(await buffer(readStored(blobs, file)))
    await awaitTurn()
    return parse(path, json, schema)
  }
  const uploadTimes = (await readJson(uploadTimesFile, UploadTimes)) ?? {}
  const packages = wheelsOf(files, (await readJson(wheelsFile, Wheels)) ?? {}).map((one): PackageFile => ({
    ...one,
    uploadedAt: uploadTimeOf(one, uploadTimes),
  }))
  for (const subdir of condaSubdirs) {
    const repodata = await readJson(repodataPath(subdir), Repodata)
    for (const [name, record] of condaRecordsOf(repodata)) {
      const file = `${subdir}/${name}`
      const stored = files.get(`${condaDirectory}/${file}`)
      if (!stored) throw invalid(`the conda package ${file.slice(0, 200)} is missing`)
      packages.push({
        ...stored,
        type: 'conda',
        name: record.name,
        version: record.version,
        file,
        record: JSON.stringify(record),
      })
    }
  }
  return {
    packages,
    uploadTimes,
    snapshots: snapshotsOf(files, (await readJson(hubFile, Snapshots)) ?? []),
    bytes,
  }
}

/** Returns the time that `times` has for a file with this name and content. */
export function uploadTimeOf({ file, entry }: PackageFile, times: UploadTimes = {}): string | undefined {
  const found = times[file]
  return found?.sha256 === entry.sha256 ? found?.time : undefined
}

function parse<T>(path: string, json: string, schema: z.ZodType<T>): T {
  let value: unknown
  try {
    value = parseUntrustedJson(json, mostValues)
  } catch (error) {
    throw error instanceof ProblemError ? error : invalid(`${path} is not JSON`)
  }
  // A list of every fault could take seconds to create.
  if (Array.isArray(value) && value.length > 1000) throw invalid(`${path} has more than 1000 entries`)
  const parsed = schema.safeParse(value)
  if (parsed.success) return parsed.data
  const [error] = fieldErrors(new z.ZodError(parsed.error.issues.slice(0, 1)), [])
  throw invalid(`${path} has an error at ${error?.pointer.slice(0, 100)} (${error?.message})`)
}

function wheelsOf(files: Files, requiresPython: Record<string, string>): PackageFile[] {
  return [...files].flatMap(([path, stored]) => {
    const file = path.slice(wheelsDirectory.length + 1)
    const named = path.startsWith(`${wheelsDirectory}/`) && parseDistribution(file)
    return named
      ? { ...stored, ...named, type: 'pip' as const, file, requiresPython: requiresPython[file] }
      : []
  })
}

function snapshotsOf(files: Files, listed: readonly HubSnapshot[]): Snapshot[] {
  const byDirectory = new Map(listed.map((one) => [hubDirectory(one), new Map<string, StoredFile>()]))
  if (byDirectory.size < listed.length) throw invalid(`${hubFile} lists a commit twice`)
  // Each file list that the mirror serves also names the directories.
  const directories = new Set<string>()
  for (const path of listed.flatMap(({ omitted }) => omitted))
    for (let at = parentOf(path); at && !directories.has(at); at = parentOf(at))
      if (directories.add(at).size > mostDirectories)
        throw invalid(`${hubFile} names more than ${mostDirectories} directories`)
  for (const [path, stored] of files) {
    if (!path.startsWith('hub/')) continue
    const [, directory = '', rest = ''] = /^(hub(?:\/[^/]+){2,3}?\/[0-9a-f]{40})\/(.+)$/s.exec(path) ?? []
    if (!byDirectory.get(directory)?.set(rest, stored))
      throw invalid(`${hubFile} has no entry for ${stored.entry.path.slice(0, 200)}`)
  }
  return listed.map((one) => ({ ...one, files: byDirectory.get(hubDirectory(one)) ?? new Map() }))
}

/** Trees never change, so each agent reads a catalog once and retains the recently used ones. */
export class CatalogCache {
  readonly #entries = new Map<string, { catalog: Promise<Catalog>; bytes: number }>()

  /** `key` must cover everything that `read` depends on. A failure is not retained. */
  get(key: string, read: () => Promise<Catalog>): Promise<Catalog> {
    const known = this.#entries.get(key)
    const entry = known ?? { catalog: read(), bytes: 0 }
    this.#entries.delete(key)
    this.#entries.set(key, entry)
    if (!known)
      entry.catalog.then(
        ({ bytes }) => {
          entry.bytes = bytes + 1024
          this.#evict()
        },
        () => this.#entries.delete(key),
      )
    return entry.catalog
  }

  #evict(): void {
    let bytes = this.#entries.values().reduce((sum, entry) => sum + entry.bytes, 0)
    for (const [key, entry] of this.#entries) {
      if (bytes <= 4 * limits.mirrorCatalogBytesPerUser) return
      this.#entries.delete(key)
      bytes -= entry.bytes
    }
  }
}
