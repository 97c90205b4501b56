import { releaseKey } from '../../../contract/kernels/python-versions.ts'
import type { HubType, MirrorItem } from '../../../contract/mirror/content.ts'
import { GitId, hubDirectory, normalPackageName, parseHubAddress } from '../../../contract/mirror/content.ts'
import type { MirrorMissInput } from '../../../contract/mirror/mirror.ts'
import type { Catalog, PackageFile, Snapshot, StoredFile } from './catalog.ts'

/** The hub ignores case. */
export const isSameName = (a: string, b: string) => a.toLowerCase() === b.toLowerCase()

const releases = new WeakMap<PackageFile, string>()

/** Returns the `releaseKey` of a file. Parsing it again for each comparison would let a large import stall the agent. */
export function releaseOf(file: PackageFile): string {
  const release = releases.get(file) ?? releaseKey(file.version)
  releases.set(file, release)
  return release
}

/** The content of several catalogs. If they have the same file, branch or tag, the first one counts. */
export class MirrorContent {
  readonly #catalogs: readonly Catalog[]
  readonly #merged = new Map<Snapshot, Snapshot>()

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
  fills({ type, name }: MirrorMissInput): boolean {
    if (type !== 'hub') {
      const [, base = '', version] = /^([\w.-]+)(?:\[.*\])?(?:==([\w.+!]+)$)?/.exec(name) ?? []
      const files = this.packageFiles(type, type === 'pip' ? normalPackageName(base) : base)
      const release = version && releaseKey(version)
      return files.some((file) => !version || releaseOf(file) === release)
    }
    const wanted = parseHubAddress(name)
    const found = this.snapshot(wanted.type, wanted.name, wanted.revision ?? 'main')
    return !!found && (!wanted.path || found.files.has(wanted.path))
  }

  items(withFiles: boolean): MirrorItem[] {
    const item = (
      fields: Omit<MirrorItem, 'bytes'>,
      files: [path: string, file: StoredFile][],
    ): MirrorItem => ({
      ...fields,
      bytes: files.reduce((sum, [, { entry }]) => sum + entry.bytes, 0),
      ...(withFiles && {
        files: files.map(([path, { entry }]) => ({ path, bytes: entry.bytes, sha256: entry.sha256 ?? '' })),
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
      return item(
        { type, name, version, private: false },
        files.map((file) => [file.entry.path, file]),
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
