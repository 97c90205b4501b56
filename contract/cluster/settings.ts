import type { Experiment } from '../api/objects.ts'
import { specToInput } from '../workload/spec-to-input.ts'
import { commitText } from '../workload/git-record.ts'

/** An experiment's settings by name, as the user wrote them. */
export interface Settings {
  /** Hyperparameters: command options such as `--lr`, environment variables such as `$SEED`, and tags. */
  readonly parameters: ReadonlyMap<string, string>
  /** All other settings, such as `resources.gpu` and `timeout`. */
  readonly rest: ReadonlyMap<string, string>
}

/** `--lr 0.1`, `--lr=0.1`, `--amp`, and `optimizer.lr=0.1` as Hydra takes it. */
const option =
  /(?<=^|\s)(?:(--[A-Za-z][\w.-]*|-[A-Za-z][\w.-]+)(?:(?:=|[ \t]+)(?!-{1,2}[A-Za-z]|[A-Za-z_][\w.]*=)("[^"]*"|'[^']*'|[^\s;&|\\]+))?|([A-Za-z_][\w.]*)=("[^"]*"|'[^']*'|\S+))/g
const isSet = '✓'

export function settingsOf({ spec, tags }: Experiment): Settings {
  // Defaults can differ between two experiments, so they are compared too.
  const roles = Object.entries(spec.roles).map(
    ([name, role]) => [name, { ...role, defaulted: undefined }] as const,
  )
  const { name: _, description: __, ...written } = specToInput({ ...spec, roles: Object.fromEntries(roles) })
  const parameters = new Map<string, string>()
  const rest = new Map<string, string>()
  const collect = (value: unknown, path: readonly string[]): void => {
    const last = path.at(-1) ?? ''
    const role = path[0] === 'roles' ? [path[1]] : []
    if (last === 'command') {
      const text = Array.isArray(value) ? value.join(' ') : String(value)
      const { options, without } = optionsOf(text)
      for (const [name, set] of options) parameters.set([...role, name].join(' '), set)
      rest.set(path.join('.'), without)
    } else if (typeof value !== 'object' || value === null || Array.isArray(value))
      if (path.at(-2) === 'env') parameters.set([...role, `$${last}`].join(' '), String(value))
      else rest.set(path.join('.'), textOf(value))
    else for (const [key, inner] of Object.entries(value)) collect(inner, [...path, key])
  }
  collect(written, [])
  if (spec.code?.git) rest.set('code.git.commit', commitText(spec.code.git))
  rest.delete('code.git.dirty')
  for (const [key, value] of Object.entries(tags)) parameters.set(`#${key}`, value)
  return { parameters, rest }
}

const textOf = (value: unknown): string =>
  Array.isArray(value)
    ? value.map(textOf).join(', ')
    : typeof value === 'string'
      ? value
      : JSON.stringify(value)

/** Splits a command into its options and the remaining text. */
export function optionsOf(text: string): { options: Map<string, string>; without: string } {
  const options = new Map<string, string>()
  const without = text.replaceAll(option, (_, flag?: string, value?: string, key?: string, set?: string) => {
    options.set(flag ?? key ?? '', (value ?? set)?.replace(/^(["'])(.*)\1$/, '$2') ?? isSet)
    return '…'
  })
  return { options, without: without.replaceAll(/…(?:\s+…)+/g, '…') }
}

export interface Setting {
  readonly name: string
  /** The value for each experiment, or undefined where it is not set. */
  readonly values: readonly (string | undefined)[]
  readonly differs: boolean
}

export function compareSettings(all: readonly ReadonlyMap<string, string>[]): Setting[] {
  const names = new Set(all.flatMap((settings) => [...settings.keys()]))
  return Array.from(names, (name) => {
    const values = all.map((settings) => settings.get(name))
    return { name, values, differs: new Set(values).size > 1 }
  })
}
