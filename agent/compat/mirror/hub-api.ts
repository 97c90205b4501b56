// The part of the Hugging Face Hub's API that downloads use: https://huggingface.co/docs/hub/api
import { hash } from 'node:crypto'
import { selectFiles } from '../../../contract/hub/selection.ts'
import { type Actor, ProblemError } from '../../../contract/index.ts'
import type { HubType } from '../../../contract/mirror/content.ts'
import { isBelow, parentOf } from '../../../contract/trees/path.ts'
import type { Download } from '../../api/tree-files.ts'
import type { Snapshot } from '../../kinds/mirror/catalog.ts'
import type { MirrorService } from '../../kinds/mirror/service.ts'

export interface HubRequest {
  readonly method: string
  /** Below HF_ENDPOINT, still percent-encoded. */
  readonly path: string
  /** The query, or the form of a POST. */
  readonly fields: URLSearchParams
  /** Sets a header of the response, also if the request fails. */
  readonly setHeader: (name: string, value: string) => void
}

interface Target {
  readonly type: HubType
  readonly name: string
  readonly revision: string
}

const repository = '([^/]+(?:/[^/]+)??)'
const filePath = new RegExp(`^(?!api/)(datasets/)?${repository}/(?:resolve|raw)/([^/]+)/(.+)$`)
const apiPath = new RegExp(
  `^api/(?:models|(datasets))/${repository}(?:/(revision|tree|paths-info|refs|auth-check)(?:/([^/]+)(?:/(.*))?)?)?/?$`,
)

/** Answers one request of huggingface_hub with JSON or a file. Throws ProblemError. */
export class HubExchange {
  readonly #mirror: MirrorService
  readonly #actor: Actor
  readonly #request: HubRequest

  constructor(mirror: MirrorService, actor: Actor, request: HubRequest) {
    this.#mirror = mirror
    this.#actor = actor
    this.#request = request
  }

  async answer(): Promise<{ json: object } | { file: Download }> {
    const { method, path } = this.#request
    const decoded = (pattern: RegExp) => pattern.exec(path)?.map((part) => part && decodeURIComponent(part))
    const [isApi, isDataset, name = '', verb, revision = 'main', inside = ''] = decoded(apiPath) ?? []
    if (method !== 'GET' && method !== 'HEAD' && verb !== 'paths-info')
      throw new ProblemError('forbidden', 'The cluster is offline, and its mirror of the hub is read-only.', {
        hint: 'Save the files to /output, and register them with `submarine model register`.',
      })
    if (isApi) return { json: await this.#api({ type: typeOf(isDataset), name, revision }, verb, inside) }
    const [isFile, ofDataset, ofName = '', ofRevision = '', file = ''] = decoded(filePath) ?? []
    if (isFile)
      return { file: await this.#file({ type: typeOf(ofDataset), name: ofName, revision: ofRevision }, file) }
    // Many scripts start with `login(token)`, which calls this.
    const { name: user } = this.#mirror.userOf(this.#actor, 'mirror:read')
    const auth = { type: 'access_token', accessToken: { displayName: 'offline mirror', role: 'read' } }
    if (path === 'api/whoami-v2') return { json: { type: 'user', name: user, orgs: [], auth } }
    throw new ProblemError(
      'not_found',
      "The cluster's offline mirror only serves downloads of models and datasets.",
    )
  }

  async #api(target: Target, verb: string | undefined, directory: string): Promise<object> {
    const snapshot = await this.#find(target)
    const { name: id, commit, refs, pipeline_tag } = snapshot
    const { fields } = this.#request
    const entries = entriesOf(snapshot)
    if (verb === 'paths-info') {
      const paths = new Set(fields.getAll('paths').map((path) => path.replace(/\/$/, '')))
      return entries.filter(({ path }) => paths.has(path))
    }
    if (verb === 'refs') {
      const branches = refs.map((name) => ({ name, ref: `refs/heads/${name}`, targetCommit: commit }))
      return { branches, tags: [], converts: [], pullRequests: [] }
    }
    if (verb === 'tree') return this.#tree(entries, directory.replace(/\/$/, ''))
    const siblings = entries.flatMap(({ path, size, oid, lfs }) =>
      lfs ? { rfilename: path, size, blobId: oid, lfs: { ...lfs, sha256: lfs.oid } } : [],
    )
    return {
      id,
      modelId: id,
      sha: commit,
      private: false,
      gated: false,
      tags: [],
      downloads: 0,
      likes: 0,
      pipeline_tag,
      siblings,
    }
  }

  #tree(entries: readonly Entry[], directory: string): Entry[] {
    if (directory && !entries.some(({ path, type }) => path === directory && type === 'directory')) {
      this.#request.setHeader('x-error-code', 'EntryNotFound')
      throw new ProblemError('not_found', 'The repository has no such directory.')
    }
    const isRecursive = /^(true|1)$/i.test(this.#request.fields.get('recursive') ?? '')
    return entries.filter(({ path }) =>
      isRecursive ? path !== directory && isBelow(path, directory) : parentOf(path) === directory,
    )
  }

  async #file(target: Target, path: string): Promise<Download> {
    const { setHeader } = this.#request
    const { files, omitted, commit } = await this.#find(target)
    const file = files.get(path)
    if (!file) setHeader('x-error-code', 'EntryNotFound')
    if (!file && (omitted?.includes(path) ?? true))
      throw await this.#missing(`The file ${path} of ${target.name}`, target, path)
    // With this header, the client also remembers that a file does not exist.
    setHeader('x-repo-commit', commit)
    if (!file) throw new ProblemError('not_found', 'The repository has no such file.')
    return this.#mirror.download(file)
  }

  async #find(target: Target): Promise<Snapshot> {
    const { type, name, revision } = target
    const content = await this.#mirror.content(this.#actor)
    const snapshot = content.snapshot(type, name, revision)
    if (snapshot) return snapshot
    const owner = this.#actor.kind === 'task' && this.#mirror.userOf(this.#actor, 'mirror:read')
    if (owner && (await this.#mirror.content(owner)).snapshot(type, name, revision))
      throw new ProblemError('forbidden', `${name} is private, and other users can run code in this task.`, {
        hint: 'Start the task without a team or shares, or register the model and share it with the team.',
      })
    const isKnown = content.snapshots(type, name).length > 0
    this.#request.setHeader('x-error-code', isKnown ? 'RevisionNotFound' : 'RepoNotFound')
    throw await this.#missing(isKnown ? `Revision ${revision} of ${name}` : `The ${type} ${name}`, target)
  }

  #missing(what: string, { type, name, revision }: Target, path?: string): Promise<ProblemError> {
    const source = `hf://${type === 'dataset' ? 'datasets/' : ''}${name}${revision === 'main' ? '' : `@${revision}`}`
    // Without an organization, a path would read as the repository's name.
    return this.#mirror.missing(this.#actor, what, {
      type: 'hub',
      name: path && name.includes('/') ? `${source}/${path}` : source,
    })
  }
}

const typeOf = (isDataset: string | undefined): HubType => (isDataset ? 'dataset' : 'model')

interface Entry {
  readonly type: 'file' | 'directory'
  readonly path: string
  readonly size: number
  readonly oid: string
  readonly lfs?: { readonly oid: string; readonly size: number; readonly pointerSize: number }
}

/** The mirror has no git objects, so every file is listed as a large file, which has a SHA-256. */
function entriesOf(snapshot: Snapshot): Entry[] {
  const entries = new Map<string, Entry>()
  for (const path of [...snapshot.files.keys(), ...neededOmissions(snapshot)]) {
    const { bytes: size = 0, sha256 = hash('sha256', path) } = snapshot.files.get(path)?.entry ?? {}
    const lfs = { oid: sha256, size, pointerSize: 134 }
    entries.set(path, { type: 'file', path, size, oid: sha256.slice(0, 40), lfs })
    for (let at = parentOf(path); at && !entries.has(at); at = parentOf(at))
      entries.set(at, { type: 'directory', path: at, size: 0, oid: hash('sha1', at) })
  }
  return [...entries.values()].sort((a, b) => (a.path < b.path ? -1 : 1))
}

/**
 * Returns the omitted files to list, so that loading a part of a repository fails with a miss instead of using too few
 * files. Further copies of a model's weights stay hidden, or `snapshot_download` would need them all.
 */
function neededOmissions({ type, name, files, omitted }: Snapshot): readonly string[] {
  const all = [...files.keys(), ...(omitted ?? [])].map((path) => ({ path }))
  try {
    const needed = type === 'dataset' ? all : selectFiles(all, name, '').files
    return needed.map(({ path }) => path).filter((path) => !files.has(path) && path !== '.gitattributes')
  } catch {
    // The repository has several GGUF models, and the importer has chosen one.
    return []
  }
}
