import type { WorkloadSpec } from '../../../contract/index.ts'
import { encodeName } from '../../../contract/trees/path.ts'
import { holdsKey, largestKeyFile, UploadRules } from '../../../contract/workload/upload-rules.ts'
import type { Found } from '../../store/trees/walk.ts'

/** A task's tree starts at the attempt's directory, so its paths are those that the task sees, without the first "/". */
const [code, output] = ['code', 'output']

/** With an attempt's number, this is the directory for the files that it had not synced when its host crashed. */
export const unsyncedPrefix = `${output}/.unsynced-attempt-`

/** A directory with one of these names in it is a virtual environment or a cache (https://bford.info/cachedir/). */
const markers = ['pyvenv.cfg', 'conda-meta', 'CACHEDIR.TAG']
const uploadRules = new UploadRules('', '')
/** Only these names can match a rule, and matching patterns against every path is slow. */
const mayBeExcluded = /^\.|^node_modules$|^__pycache__$|\.env$|^config\.json$/

/** Selects what is saved of an attempt's directory: all of /output, and /code without caches and credentials. */
export class OutputRules {
  /** The first files and directories that were left out although the user may miss them. */
  readonly skipped = new Set<string>()
  readonly #mountPoints: ReadonlySet<string>
  /** Where a node without Docker links the models. In a container, a task may save its own files there. */
  readonly #modelLinks: ReadonlySet<string>

  constructor(spec: WorkloadSpec) {
    const {
      mounts = [],
      inputs = [],
      volumes = [],
      models = [],
      datasets = [],
      localize_artifacts = [],
    } = spec
    const pathOf = (target: string) => encodeName(target.slice(1))
    this.#mountPoints = new Set(
      [...mounts, ...inputs, ...volumes, ...models, ...datasets, ...localize_artifacts].map(({ target }) =>
        pathOf(target),
      ),
    )
    this.#modelLinks = new Set(models.map(({ target }) => pathOf(`/code${target}`)))
  }

  readonly skip = ({ entry: { path, type }, names }: Found): boolean => {
    if (!path.includes('/')) return path !== code && path !== output
    if (this.#mountPoints.has(path) || (type === 'symlink' && this.#modelLinks.has(path))) return true
    if (!path.startsWith(`${code}/`)) return false
    const name = path.slice(path.lastIndexOf('/') + 1)
    if (type === 'directory' && name === '.cache') return true
    const marker = markers.find((one) => names?.includes(one))
    if (marker) return marker === 'CACHEDIR.TAG' || this.#note(path, 'virtual environment')
    // The rules look at the last two names only, because the directories above have passed them already.
    const tail = path.split('/').slice(1).slice(-2).join('/')
    const exclusion = mayBeExcluded.test(name) ? uploadRules.exclusion(tail, type === 'directory') : undefined
    return exclusion !== undefined && (exclusion === 'tool' || this.#note(path, 'may hold credentials'))
  }

  readonly skipContent = (path: string, content: Buffer): boolean =>
    path.startsWith(`${code}/`) &&
    content.length <= largestKeyFile &&
    holdsKey(content.toString('latin1')) &&
    this.#note(path, 'private key')

  #note(path: string, why: string): true {
    if (this.skipped.size < 10) this.skipped.add(`/${path.slice(0, 200)} (${why})`)
    return true
  }
}
