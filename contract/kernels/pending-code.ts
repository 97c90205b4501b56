import { isDocument } from '../flows/document.ts'
import { nameOf, parentOf } from '../trees/path.ts'
import { type ExperimentInput, parseSpec } from '../workload/spec.ts'
import { selectProject } from './project.ts'

/** Whether a file shows that its directory holds Python code. */
export const isPythonFile = (path: string): boolean =>
  /\.(py|ipynb)$|(^|\/)(pyproject\.toml|requirements\.txt|environment\.ya?ml|\.python-version)$/.test(path)

/**
 * Returns the spec for a dry run whose code is not uploaded yet. `UV_PYTHON` stands in for Python code, so that the cluster
 * chooses the same default image. `files` maps each path to a reader of its text. Throws ProblemError `invalid_spec`.
 */
export async function withPendingCode(
  input: ExperimentInput,
  files: ReadonlyMap<string, () => Promise<string>>,
): Promise<ExperimentInput> {
  if ('experiment' in input && isDocument(input.experiment)) {
    const nested = { experiment: await withPendingCode(input.experiment as ExperimentInput, files) }
    return { ...input, ...nested }
  }
  const paths = [...files.keys()]
  if (input.environment || !paths.some(isPythonFile) || !isDocument(input.env ?? {})) return input
  const parsed = parseSpec(input)
  const { kernel, roles = {} } = 'spec' in parsed ? parsed.spec : {}
  const [role] = Object.values(roles)
  const code = {
    names: async (directory: string) => paths.filter((one) => parentOf(one) === directory).map(nameOf),
    read: async (path: string) => files.get(path)?.(),
  }
  const project =
    role && (await selectProject(code, { kernel, command: role.command, workdir: role.workdir }))
  return { ...input, env: { UV_PYTHON: kernel?.python ?? project?.python ?? '3', ...input.env } }
}
