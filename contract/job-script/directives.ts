// Reads #SBATCH lines by the rules of sbatch(1).
import { parseArray } from '../workload/scheduling-input.ts'
import type { TaskArray } from '../workload/scheduling.ts'

export interface Directive {
  readonly line: number
  /** The long name of an option that we know, or else the option as it is written. */
  readonly option: string
  readonly value: string
}

const shortNames = new Map(
  Object.entries({
    J: 'job-name',
    G: 'gpus',
    c: 'cpus-per-task',
    t: 'time',
    a: 'array',
    N: 'nodes',
    n: 'ntasks',
    d: 'dependency',
  }),
)
const longNames = [
  ...shortNames.values(),
  ...'gres gpus-per-node gpus-per-task cpus-per-gpu mincpus mem mem-per-cpu mem-per-gpu ntasks-per-node ntasks-per-gpu signal'.split(
    ' ',
  ),
]

/** A long option may be abbreviated, and `--tasks-per-node` is an old spelling. */
function nameOf(written: string): string {
  if (!written.startsWith('--')) return shortNames.get(written.slice(1)) ?? written
  const start = written.slice(2).replace(/^tasks/, 'ntasks')
  const matches = longNames.includes(start) ? [start] : longNames.filter((name) => name.startsWith(start))
  return (matches.length === 1 && matches[0]) || written
}

/** Returns a script's options in order, and the numbers of the lines that sbatch would skip or that are for another system. */
export function readDirectives(text: string) {
  const directives: Directive[] = []
  const misplaced: number[] = []
  const foreign: number[] = []
  let isHeader = true
  for (const [at, line] of text.split('\n').entries()) {
    if (isHeader && line.startsWith('#SBATCH'))
      directives.push(...optionsIn(line.slice('#SBATCH'.length), at + 1))
    else if (/^\s*#SBATCH/.test(line)) misplaced.push(at + 1)
    else if (/^#(PBS|BSUB|\$)\s+-/.test(line)) foreign.push(at + 1)
    else if (/^\s*[^#\s]/.test(line)) isHeader = false
  }
  return { directives, misplaced, foreign }
}

function* optionsIn(text: string, line: number): Generator<Directive> {
  const words = (text.match(/#.*|(?:"[^"]*"|'[^']*'|[^\s#])+/g) ?? [])
    .filter((word) => !word.startsWith('#'))
    .map((word) => word.replaceAll(/["']/g, ''))
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? ''
    const [, written = word, attached] = /^(--[^=]+)=(.*)/.exec(word) ?? /^(-\w)(.+)/.exec(word) ?? []
    const value = attached ?? (/^-\D/.test(words[at + 1] ?? '') ? '' : words[++at])
    yield { line, option: written.startsWith('-') ? nameOf(written) : `"${word}"`, value: value ?? '' }
  }
}

// Each of the following functions returns undefined for a value that is not valid.

/** Parses a positive whole number. */
export const parseCount = (value: string): number | undefined =>
  /^0*[1-9]\d{0,5}$/.test(value) ? Number(value) : undefined

/** Parses M, M:S, H:M:S, D-H, D-H:M or D-H:M:S into seconds, rounded up to minutes. 0 means no limit. */
export function parseTime(value: string): number | undefined {
  if (/^(-1|infinite|unlimited)$/i.test(value)) return 0
  const [, days, clock] = /^(?:(\d{1,3})-)?(\d{1,6}(?::\d{1,6}){0,2})$/.exec(value) ?? []
  if (!clock) return undefined
  const parts = clock.split(':').map(Number)
  const [hours = 0, minutes = 0, seconds = 0] = days || parts.length === 3 ? parts : [0, ...parts]
  return ((Number(days ?? 0) * 24 + hours) * 60 + minutes + Math.ceil(seconds / 60)) * 60
}

/** Parses a size into bytes, rounded up to MiB. All units are binary, and the default is MiB. */
export function parseMemory(value: string): number | undefined {
  const [, amount, unit = 'M'] = /^(\d{1,12})(?:([KMGT])B?)?$/.exec(value.toUpperCase()) ?? []
  return amount ? Math.ceil(Number(amount) * 1024 ** ('KMGT'.indexOf(unit) - 1)) * 1024 ** 2 : undefined
}

/** Parses `[TYPE:]COUNT` or `TYPE`. */
export function parseGpus(value: string): { count: number; type?: string } | undefined {
  if (/^\d+$/.test(value)) return { count: Number(value) }
  const [, type, count = 1] = /^([a-z\d][\w.+-]{0,60})(?::(\d+))?$/i.exec(value) ?? []
  return type ? { count: Number(count), type } : undefined
}

/** Parses the indices of an array. Slurm also accepts brackets, and `%0` for no limit. */
export function parseIndices(value: string): TaskArray | undefined {
  const array = value.length > 4096 ? undefined : parseArray(value.replaceAll(/[[\]]|%0$/g, ''))
  return array && 'indices' in array ? array : undefined
}

/** The signals that a job script can ask for, with their numbers in signal(7). */
const signalNumbers = { SIGHUP: 1, SIGINT: 2, SIGQUIT: 3, SIGUSR1: 10, SIGUSR2: 12, SIGALRM: 14, SIGTERM: 15 }
export type ScriptSignal = keyof typeof signalNumbers
export const scriptSignals = Object.keys(signalNumbers) as ScriptSignal[]

/** Parses `[{R|B}:]SIGNAL[@SECONDS]`. With B, Slurm signals the script, and otherwise only the steps of `srun`. */
export function parseSignal(
  value: string,
): { name: ScriptSignal; seconds: number; toScript: boolean } | undefined {
  const [, flags = '', signal, seconds = 60] =
    /^(?:([RB]{1,2}):)?(?:SIG)?(\w+)(?:@(\d{1,5}))?$/.exec(value.toUpperCase()) ?? []
  const name = scriptSignals.find((one) => one === `SIG${signal}` || signalNumbers[one] === Number(signal))
  return name && { name, seconds: Number(seconds), toScript: flags.includes('B') }
}
