// Finds the script that a command runs.
import { pathInCode } from '../kernels/project-files.ts'
import { splitWords } from '../workload/command-text.ts'
import type { RoleSpec } from '../workload/spec.ts'

/** Only this many bytes at the start of a script are read. */
export const maxScriptBytes = 64 * 1024
/** The most scripts that are read for one job. */
export const maxScripts = 8

export interface ScriptFile {
  /** The file as the command names it. */
  readonly file: string
  /** The path in the code, unless the file is outside /code. */
  readonly path: string | undefined
  /** False if the command does more than run this file, as in `cd jobs && bash job.sh`. */
  readonly isCommand: boolean
}

const interpreter = /(^|\/)((ba|da|k|z|t?c)?sh|python[\d.]*|Rscript|julia|perl)$/
const prefix = /^(\w+=|((\/usr)?\/bin\/env|env|exec|source|\.)$)/

/** Whether a text has a directive of a batch system, or uses Slurm in a way that needs none. */
export const isJobScript = (text: string): boolean =>
  /^[ \t]*(#(SBATCH|PBS\s|BSUB\s|\$ -)|srun [^=])|\$\{?SLURM_ARRAY_TASK_ID/m.test(text)

/** Returns the files that may be a role's job script. `root` is the default working directory in the code. */
export function scriptFiles({ command, entrypoint = [], workdir }: RoleSpec, root = ''): ScriptFile[] {
  const words = [...entrypoint, ...command]
  const main = programOf(words)
  const parts = words
    .join(' ')
    .slice(0, 4096)
    .split(/[\s;&|()<"']+/)
  const others = parts.filter(
    (word, at) => /\.(sh|bash|slurm|sbatch|job|pbs)$/.test(word) || parts[at - 1] === 'sbatch',
  )
  const start = workdir ?? root
  const entered = parts.includes('cd') ? parts[parts.indexOf('cd') + 1] : undefined
  const join = (directory: string, file: string) =>
    file.startsWith('/') || !directory ? file : `${directory}/${file}`
  return [...new Set([main ?? '', ...others])]
    .filter((file) => file && file.length < 256)
    .slice(0, maxScripts)
    .map((file) => ({
      file,
      path: pathInCode('', join(entered && file !== main ? join(start, entered) : start, file)),
      isCommand: file === main,
    }))
}

/** Returns the file that an interpreter gets, or else the program. A list of commands has neither. */
function programOf(words: readonly string[], depth = 0): string | undefined {
  const [program = '', ...args] = words.slice(words.findIndex((word) => !prefix.test(word)))
  if (depth > 3) return undefined
  if (/^(uv|poetry)$/.test(program) && args[0] === 'run') return programOf(args.slice(1), depth + 1)
  if (!interpreter.test(program)) return program
  const isShell = program.endsWith('sh')
  const takesValue = isShell ? /^[-+]\w*[oO]$/ : /^-[WX]$/
  const at = args.findIndex((word, index) => !/^[-+]/.test(word) && !takesValue.test(args[index - 1] ?? ''))
  if (!args.slice(0, at).some((word) => /^-(\w{0,9}c|m$)/.test(word))) return args[at]
  const line = (args[at] ?? '').replaceAll('\\\n', ' ').trim()
  if (!isShell || line.length > 4096 || /[;\n]|&&|\|\|| & /.test(line.replaceAll(/'[^']*'|"[^"]*"/g, '')))
    return undefined
  return programOf(splitWords(line), depth + 1)
}
