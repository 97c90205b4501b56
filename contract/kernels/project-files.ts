// Reads the few facts about a project that decide which tool installs it. The tool itself reads the requirements.
import { parse } from 'smol-toml'
import { ProblemError } from '../api/problem.ts'

/** The code of a run. Paths are relative to /code, and "" is /code itself. */
export interface ProjectFiles {
  /** Returns the names in a directory, or none if it does not exist. */
  names(directory: string): Promise<string[]>
  /** Returns the text of a file, or undefined if it does not exist. */
  read(path: string): Promise<string | undefined>
}

/** Parsing blocks the agent, so TOML and YAML files have a limit, in characters. */
const longestDefinition = 256 * 1024

export const projectError = (message: string, hint = 'Fix the file, or use --no-kernel to run without it.') =>
  new ProblemError('invalid_spec', message, { hint })

/** Resolves a path against a directory of the code. Returns undefined if the result is outside the code. */
export function pathInCode(directory: string, path: string): string | undefined {
  const parts = path.startsWith('/') ? [] : ['code', ...directory.split('/').filter(Boolean)]
  for (const part of path.split('/'))
    if (part === '..') parts.pop()
    else if (part && part !== '.') parts.push(part)
  return parts[0] === 'code' ? parts.slice(1).join('/') : undefined
}

/** Returns the text if it is short enough to parse. Throws ProblemError `invalid_spec`. */
export function withinLimit(text: string, file: string, most = longestDefinition): string {
  if (text.length <= most) return text
  throw projectError(`${file} is larger than ${most / 1024} KiB.`)
}

/** A TOML document whose values are looked up by dotted keys. */
export class Settings {
  readonly #table: unknown

  /** Throws ProblemError `invalid_spec`. */
  constructor(text: string | undefined, file: string) {
    const checked = withinLimit(text ?? '', file)
    try {
      this.#table = parse(checked)
    } catch (error) {
      const { message, line = 1 } = error as Error & { line?: number }
      throw projectError(`${file}, line ${line}: ${message.split('\n')[0]}`)
    }
  }

  get(keys: string): unknown {
    return keys.split('.').reduce((at, key) => asTable(at)[key], this.#table)
  }

  has(keys: string): boolean {
    return this.get(keys) !== undefined
  }

  text(keys: string): string | undefined {
    const value = this.get(keys)
    return typeof value === 'string' ? value : undefined
  }

  list(keys: string): unknown[] {
    return [this.get(keys) ?? []].flat()
  }

  entries(keys: string): [string, unknown][] {
    return Object.entries(asTable(this.get(keys)))
  }
}

export const asTable = (value: unknown) =>
  (typeof value === 'object' && value ? value : {}) as Readonly<Record<string, unknown>>

/** Returns the TOML in a script's `# /// script` block (PEP 723), or undefined if it has none. */
export function inlineMetadata(script: string): string | undefined {
  const lines = script.slice(0, longestDefinition).split(/\r?\n/)
  const start = lines.indexOf('# /// script')
  const end = lines.indexOf('# ///', start)
  if (start < 0 || end < 0) return undefined
  return lines
    .slice(start + 1, end)
    .map((line) => line.slice(2))
    .join('\n')
}

/** Returns the version in a `.python-version` file, or undefined if it names one of pyenv's virtual environments. */
export function pinnedPython(text = ''): string | undefined {
  const first = /^[^#\s]\S*/m.exec(text.slice(0, 4096))?.[0] ?? ''
  return /^(?:c?python[-@]?)?((?:pypy[-@]?)?\d(?:\.\d+){0,2}t?|[<>=~][<>=~!\d.,*]+)(?:$|[-/])/.exec(
    first,
  )?.[1]
}

/** Returns the Python versions that a project supports, as a specifier (PEP 440). `setup` is its setup.py and setup.cfg. */
export function requiredPython(pyproject: Settings, setup = ''): string | undefined {
  const given =
    pyproject.text('tool.poetry.dependencies.python') ??
    pyproject.text('project.requires-python') ??
    /^[^#\r\n\u2028\u2029]{0,200}python_requires ?= ?["']?([<>=~!][<>=~!\d.,* ]+)/m.exec(
      setup.slice(0, longestDefinition),
    )?.[1]
  // The other forms are Poetry's.
  const specifier = (given?.slice(0, 200).split('|').at(-1) ?? '')
    .replaceAll(/(?<=[\d*]) +(?=[<>!])/g, ',')
    .replaceAll(' ', '')
    .replace(/^\^/, '>=')
    .replace(/^~(\d+\.\d+)(\.\d+)?/, '>=$1$2,==$1.*')
    .replace(/^\d+\.\d+\.\*$/, '==$&')
    .replaceAll(/([<>]=?[\d.]+)\.\*/g, '$1')
  return /\d/.test(specifier) ? specifier : undefined
}
