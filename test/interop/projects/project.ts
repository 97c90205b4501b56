// A Python project in a directory, and the real tools that install it outside the cluster.
import { cp, mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { stringify } from 'smol-toml'
import { downloadUv } from '../../../resources/agent-package/uv.ts'
import { exec } from '../serving/cluster.ts'

/** The content of each file, by its path. */
export type Files = Record<string, string>

/** The output of report.py, and in `printed`, that of the commands after it. */
export interface Report {
  python: string
  packages: string[]
  conda: string[]
  printed: string
}

const cache = path.join(import.meta.dirname, '../../../node_modules/.cache/projects')
export const reportScript = await readFile(path.join(import.meta.dirname, 'report.py'), 'utf8')

/** Every tool installs into $PREFIX, and is itself installed elsewhere. */
const tools = `
export UV_PROJECT_ENVIRONMENT=$PREFIX
venv() { [ -e "$PREFIX" ] || uv venv --no-project --python "$PYTHON" "$PREFIX"; }
pip() { venv; uv tool run pip@26.3.1 --python "$PREFIX/bin/python" "$@"; }
poetry() { venv; VIRTUAL_ENV=$PREFIX uv tool run poetry@2.5.3 --no-interaction "$@"; }
conda_python() {
  PYTHON=$CACHE/python-$1/bin/python
  [ -e "$PYTHON" ] || micromamba create --yes --prefix "$CACHE/python-$1" --channel conda-forge "python=$1"
}
`

const backends = {
  hatchling: { requires: ['hatchling'], 'build-backend': 'hatchling.build' },
  flit: { requires: ['flit_core'], 'build-backend': 'flit_core.buildapi' },
  setuptools: { requires: ['setuptools'], 'build-backend': 'setuptools.build_meta' },
  poetry: { requires: ['poetry-core'], 'build-backend': 'poetry.core.masonry.api' },
  uv: { requires: ['uv_build>=0.13,<0.14'], 'build-backend': 'uv_build' },
}

/** Returns the `build-system` table of a pyproject.toml. */
export const builtBy = (backend: keyof typeof backends) => ({ 'build-system': backends[backend] })

/** Returns a pyproject.toml with these fields of `project`, and further tables. */
export const pyproject = (project: object, tables: object = {}): string =>
  stringify({
    project: { name: 'paper', version: '1.0', 'requires-python': '>=3.10', ...project },
    ...tables,
  })

/** Parses output whose first line is from report.py. */
export function parseReport(output: string): Report {
  const [report = '', ...printed] = output.trim().split('\n')
  return { ...(JSON.parse(report) as Report), printed: printed.join('\n') }
}

export class Project {
  readonly directory: string
  readonly #env: Record<string, string>

  private constructor(directory: string, env: Record<string, string>) {
    this.directory = directory
    this.#env = env
  }

  /** Creates a project below `parent`. The tools get `env`, where PYTHON names the interpreter (default: python3). */
  static async create(parent: string, files: Files, env: Record<string, string> = {}): Promise<Project> {
    const project = new Project(await mkdtemp(path.join(parent, 'project-')), env)
    await project.write(files)
    return project
  }

  async write(files: Files): Promise<void> {
    for (const [name, content] of Object.entries(files)) {
      const file = path.join(this.directory, name)
      await mkdir(path.dirname(file), { recursive: true })
      await writeFile(file, content)
    }
  }

  /** Runs a shell script that can call uv, pip, poetry and micromamba. Returns its stdout, and throws if it fails. */
  async shell(script: string, cwd = this.directory): Promise<string> {
    const env = {
      ...process.env,
      PATH: `${path.dirname((await downloadUv()).program)}:${process.env['PATH']}`,
      PREFIX: `${cwd}-prefix`,
      PYTHON: 'python3',
      CACHE: cache,
      UV_CACHE_DIR: path.join(cache, 'uv'),
      UV_PYTHON_DOWNLOADS: 'never',
      // Poetry would otherwise remember an older list of versions than the cluster sees.
      POETRY_CACHE_DIR: `${cwd}-poetry`,
      POETRY_KEYRING_ENABLED: 'false',
      REPORT: reportScript,
      ...this.#env,
    }
    return (await exec('bash', ['-ec', tools + script], { cwd, env })).stdout
  }

  /** Runs `install` on a copy of the project with an empty $PREFIX, and then `check` in that environment. */
  async installOutside(install: string, check = ''): Promise<Report> {
    const copy = await mkdtemp(`${this.directory}-outside-`)
    await cp(this.directory, copy, { recursive: true })
    const script = `{ ${install}; } >&2\nPATH=$PREFIX/bin:$PATH\n"$PREFIX/bin/python" -c "$REPORT"\n${check}`
    return parseReport(await this.shell(script, copy))
  }
}
