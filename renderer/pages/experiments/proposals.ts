// Proposes the fields of a new experiment from the files of its directory.
import { commandText } from '../../../contract/workload/command-text.ts'
import type { PickedFolder } from './folder.ts'

const usualNames = ['train', 'main', 'run']

/** Converts a directory's or a model's name to a valid name. Returns '' if nothing is left of it. */
export const proposedName = (name: string): string =>
  name
    .replaceAll(/[^\w.-]+/g, '-')
    .slice(0, 63)
    .replace(/^[._-]+|[._-]+$/g, '')

/** Returns the command for the script that has a usual name, or else for the only one. Returns '' if it is unclear. */
export function proposedCommand({ entries }: Pick<PickedFolder, 'entries'>): string {
  const scripts = entries
    .map(({ path }) => path)
    .filter((path) => /\.(py|sh)$/.test(path) && !/(^|\/)(setup|conftest|__init__|test_\w*)\.py$/.test(path))
  const top = scripts.filter((path) => !path.includes('/'))
  const candidates = [
    ...['py', 'sh'].flatMap((extension) =>
      usualNames.map((name) => top.filter((path) => path === `${name}.${extension}`)),
    ),
    top.filter((path) => path.startsWith('train')),
    scripts.filter((path) => /^[^/]+\/train\.py$/.test(path)),
    top,
  ]
  const [script, other] = candidates.find(({ length }) => length) ?? []
  return script && !other ? commandText([script.endsWith('.py') ? 'python' : 'bash', script]) : ''
}
