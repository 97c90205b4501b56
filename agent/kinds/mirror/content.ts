import { releaseKey } from '../../../contract/kernels/python-versions.ts'
import type { HubType, MirrorItem } from '../../../contract/mirror/content.ts'
import {
  GitId,
  hubDirectory,
  normalPackageName,
  parseDistribution,
  parseHubAddress,
} from '../../../contract/mirror/content.ts'
import type { MirrorMissInput } from '../../../contract/mirror/mirror.ts'
import { type Catalog, type PackageFile, type Snapshot, type StoredFile, uploadTimeOf } from './catalog.ts'

/** The hub ignores case. */
export const isSameName = (a: string, b: string) => a.toLowerCase() === b.toLowerCase()

type DatedFile = Pick<PackageFile, 'name' | 'version' | 'uploadedAt'>

const releases = new WeakMap<DatedFile, string>()

/** Returns the `releaseKey` of a file. Parsing it again for each comparison would let a large import stall the agent. */
export function releaseOf(file: DatedFile): string {
  const release = releases.get(file) ?? releaseKey(file.version)
  releases.set(file, release)
  return release
}

/** The content of several catalogs. If they have the same file, branch or tag, the first one counts. */
export class MirrorContent {
  readonly #catalogs: readonly Catalog[]
  readonly #merged = new Map<Snapshot, Snapshot>()
  #dates: DatedFile[] | undefined

  constructor(catalogs: readonly Catalog[]) {
    this.#catalogs = catalogs
  }

  /** Returns the files of one package, or of all packages of a type. */
  packageFiles(type: PackageFile['type'], name?: string): PackageFile[] {
    const files = new Map<string, PackageFile>()
    for (const { packages } of this.#catalogs)
      for (const one of packages)
        if (one.type === type && one.name === (name ?? one.name) && !files.has(one.file))
          files.set(one.file, one)
    return [...files.values()]
  }

  /** Returns when a pip file was uploaded to its source index, in RFC 3339, if that is known. */
  uploadedAt(file: PackageFile): string | undefined {
    for (const { uploadTimes } of this.#catalogs) {
      const time = uploadTimeOf(file, uploadTimes)
      if (time) return time
    }
    return file.uploadedAt
  }

  /** Returns every stored part of a repository. An old name counts only if no repository has it as its own. */
  snapshots(type: HubType, name: string): Snapshot[] {
    const all = this.#catalogs.flatMap(({ snapshots }) => snapshots.filter((one) => one.type === type))
    const own = all.filter((one) => isSameName(one.name, name))
    const renamed = own.length
      ? undefined
      : all.find((one) => one.aliases.some((old) => isSameName(old, name)))
    return renamed ? all.filter((one) => isSameName(one.name, renamed.name)) : own
  }

  /** Looks up a branch, tag or commit, and merges the files of that commit. */
  snapshot(type: HubType, name: string, revision: string): Snapshot | undefined {
    const all = this.snapshots(type, name)
    // A user who pins a commit must never get a branch with that name.
    const first =
      (revision.length >= 7 ? all.find(({ commit }) => commit.startsWith(revision)) : undefined) ??
      (GitId.safeParse(revision).success ? undefined : all.find(({ refs }) => refs.includes(revision)))
    if (!first) return undefined
    const found = this.#merged.get(first) ?? merged(all.filter(({ commit }) => commit === first.commit))
    this.#merged.set(first, found)
    return found
  }

  /** Whether the content has the package or repository of a miss. Only exact versions are compared. */
  fills({ type, name, as_of }: MirrorMissInput): boolean {
    if (type !== 'hub') {
      const [, base = '', version] = /^([\w.-]+)(?:\[.*\])?(?:==([\w.+!]+)$)?/.exec(name) ?? []
      const files = this.packageFiles(type, type === 'pip' ? normalPackageName(base) : base)
      const release = version && releaseKey(version)
      if (type === 'pip' && as_of)
        return this.#datedFiles(normalPackageName(base)).some(
          (file) =>
            Date.parse(file.uploadedAt ?? '') < Date.parse(as_of) &&
            (!version || releaseOf(file) === release),
        )
      return files.some((file) => !version || releaseOf(file) === release)
    }
    const wanted = parseHubAddress(name)
    const found = this.snapshot(wanted.type, wanted.name, wanted.revision ?? 'main')
    return !!found && (!wanted.path || found.files.has(wanted.path))
  }

  /** Returns the files of a pip package, including those of which the content has only the date. */
  #datedFiles(name: string): DatedFile[] {
    this.#dates ??= this.#catalogs.flatMap(({ uploadTimes = {} }) =>
      Object.entries(uploadTimes).flatMap(([file, { time }]) => {
        const named = parseDistribution(file)
        return named ? { ...named, uploadedAt: time } : []
      }),
    )
    return [...this.packageFiles('pip', name), ...this.#dates.filter((one) => one.name === name)]
  }

  items(withFiles: boolean): MirrorItem[] {
    const item = (
      fields: Omit<MirrorItem, 'bytes'>,
      files: [path: string, file: StoredFile, uploadedAt?: string | null | undefined][],
    ): MirrorItem => ({
      ...fields,
      bytes: files.reduce((sum, [, { entry }]) => sum + entry.bytes, 0),
      ...(withFiles && {
        files: files.map(([path, { entry }, uploaded_at]) => ({
          path,
          bytes: entry.bytes,
          sha256: entry.sha256 ?? '',
          uploaded_at,
        })),
      }),
    })
    const commits = Map.groupBy(
      this.#catalogs.flatMap(({ snapshots }) => snapshots),
      hubDirectory,
    )
    const repositories = [...commits].map(([directory, parts]) => {
      const { type, name, commit, files, aliases, private: isPrivate } = merged(parts)
      const paths = [...files].map(([path, file]): [string, StoredFile] => [`${directory}/${path}`, file])
      return item({ type, name, aliases, version: commit, private: isPrivate }, paths)
    })
    const versions = Map.groupBy(
      [...this.packageFiles('pip'), ...this.packageFiles('conda')],
      ({ type, name, version }) => `${type} ${name} ${version}`,
    )
    const packages = [...versions.values()].map((files) => {
      const { type, name, version } = files[0] as PackageFile
      const times = type === 'pip' ? files.map((file) => this.uploadedAt(file) ?? null) : []
      const [earliest = times[0]] = times.filter((time) => time !== null).sort()
      return item(
        { type, name, version, private: false, uploaded_at: earliest },
        files.map((file, at) => [file.entry.path, file, times[at]]),
      )
    })
    return [...repositories, ...packages]
  }
}

function merged(parts: readonly Snapshot[]): Snapshot {
  const files = new Map(parts.toReversed().flatMap((part) => [...part.files]))
  // Each part lists all other files of the commit.
  const omitted = parts.find((part) => part.omitted)?.omitted?.filter((path) => !files.has(path)) ?? null
  const aliases = [...new Set(parts.flatMap((part) => part.aliases))]
  return { ...(parts[0] as Snapshot), aliases, files, omitted }
}
