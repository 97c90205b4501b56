import { isScript } from '../workload/command-text.ts'

/** The facts in a task's command that decide which packages it needs. */
export interface ProjectCommand {
  /** The first Python file that it names. */
  readonly script: string | undefined
  readonly usesUv: boolean
  /** The packages of `uv run --with` that have a plain name. Tasks may have no access to an index. */
  readonly with: readonly string[]
  /** The options of `uv run` and `uv sync` that select packages, each with its value if it has one. */
  readonly uvOptions: readonly (readonly [option: string, value?: string])[]
}

const selectingFlag = /^--(all-extras|all-groups|all-packages|no-dev|only-dev|no-default-groups|frozen)$/
const selectingOption = /^(--(extra|no-extra|group|no-group|only-group|package|project|directory|python)|-p)$/
const otherOption =
  /^(-[wifPC]|--(with(-\w+)?|env-file|(default-)?index|[\w-]+-(url|package|dir|links|mode)))$/

const packagesIn = (list: string): string[] =>
  /^\w[\w.,*+<>=!~[\]-]{0,200}$/.test(list) ? list.split(/,(?=\w)(?![\w,.-]*\])/) : []

/** Reads a stored command. A shell script is only split into words, so options in its variables are not seen. */
export function readCommand(command: readonly string[]): ProjectCommand {
  const isShell = isScript(command) || (/(^|\/)(ba)?sh$/.test(command[0] ?? '') && command.length > 2)
  const words = isShell ? command.flatMap((word) => word.split(/[\s;&|()"'\\]+/)) : command
  const uvOptions: [string, string?][] = []
  const added: string[] = []
  let usesUv = false
  for (let at = 0; at < words.length; at++) {
    if (words[at] !== 'uv' || !['run', 'sync'].includes(words[at + 1] ?? '')) continue
    usesUv = true
    for (at++; words[at + 1]?.startsWith('-');) {
      const [option = '', attached] = (words[++at] ?? '').split(/=(.*)/)
      if (selectingFlag.test(option)) uvOptions.push([option])
      else if (selectingOption.test(option)) uvOptions.push([option, attached ?? words[++at] ?? ''])
      else if (option === '--with' || option === '-w') added.push(attached ?? words[++at] ?? '')
      else if (otherOption.test(option) && attached === undefined) at++
    }
  }
  return {
    script: words.find((word) => word.endsWith('.py'))?.replace(/^--script=/, ''),
    usesUv,
    uvOptions,
    with: added.flatMap(packagesIn).slice(0, 64),
  }
}
