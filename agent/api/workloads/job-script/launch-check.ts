// Refuses a PyTorch job whose launcher would run separately on each node, and prints the command that works.
// container/hooks/sitecustomize.py stops the launches that cannot be seen here.
import { invalidSpecField, type RoleSpec, type WorkloadSpec } from '../../../../contract/index.ts'
import { maxScriptBytes } from '../../../../contract/job-script/command.ts'
import { commandText, scriptOf, splitWords } from '../../../../contract/workload/command-text.ts'
import { hasPeers } from '../../../../contract/workload/distributed.ts'
import { type Gang, type Launcher, type LauncherOption, launchers } from './launchers.ts'
import { unconditionalStatements, type Word } from './statements.ts'

interface Finding {
  readonly fault: string
  /** The offset of the statement in its text. */
  readonly start: number
  readonly end: number
  /** The statement that works, unless only `advice` helps. */
  readonly corrected?: string
  readonly advice?: string
  /** The correction is inside the argument of `sh -c`. */
  readonly isNested?: boolean
}

/** These launchers start the processes of all nodes from one, so they need another type of job. */
const otherTypes = [
  [/^(mpirun|mpiexec)$/, 'Add --type mpi, which runs the command once for all nodes.'],
  [/^horovodrun$/, 'Add --type mpi, and replace horovodrun and its options with mpirun.'],
  [/^spark-submit$/, 'Add --type spark, which runs the command once for all nodes.'],
] as const

/** A program that runs the command in its arguments. */
const wrapper =
  /^(env|exec|time|nohup|nice|timeout|stdbuf|srun|uv|poetry|pixi|conda|(micro)?mamba|python[\d.]*|\$.*)$/
/** In words. A launcher that comes later is left to the check in the task. */
const maxPrefix = 32
const maxNesting = 3
const maxCorrections = 4

const unquoted = (word: Word | undefined) => splitWords(word?.text ?? '')[0] ?? ''
const programName = (word: Word | undefined) => unquoted(word).split('/').at(-1) ?? ''

/** Throws ProblemError `invalid_spec` if a role's command, or one of its shell `scripts`, would split the job. */
export function checkLaunch(
  spec: WorkloadSpec,
  { command, replicas, resources, env }: RoleSpec,
  scripts: readonly { file: string; text?: string }[],
): void {
  if (spec.type !== 'distributed-pytorch' || !hasPeers(spec) || env['PET_NNODES'] === '1') return
  const nodes = Object.values(spec.roles).reduce((sum, role) => sum + role.replicas, 0)
  const gang = { nodes, gpus: resources.gpu, isOwnCommand: replicas === 1 }
  const alone = 'To start it on each node separately, put PET_NNODES=1 before it.'
  const line = commandText(command).slice(0, maxScriptBytes)
  const found = firstFinding(line, gang)
  if (found) {
    let fixed = line
    for (
      let count = 0, next: Finding | undefined = found;
      next?.corrected && count < maxCorrections;
      count++
    ) {
      fixed = withCorrection(fixed, next)
      next = firstFinding(fixed, gang)
    }
    // The variables must reach the task's shell, so the user's shell must not expand them.
    const needsQuotes = scriptOf(command) !== undefined || (!found.isNested && fixed.includes('$'))
    const working = needsQuotes
      ? `Use this command (in a spec or the console, without the outer quotes):\n  ${quoted(fixed)}`
      : `Use this command:\n  ${fixed}`
    throw invalidSpecField('/command', found.fault, found.advice ?? working)
  }
  for (const { file, text = '' } of scripts) {
    const isShell = /^#!/.test(text) ? /^.*\b(ba|da|k|z)?sh\b/.test(text) : !/\.(py|R|jl|pl)$/.test(file)
    const inFile = isShell && firstFinding(text, gang)
    if (!inFile) continue
    const number = text.slice(0, inFile.start).split('\n').length
    const advice = inFile.advice ?? `Replace that command with:\n  ${inFile.corrected}`
    throw invalidSpecField('/command', `${file}, line ${number}: ${inFile.fault}`, `${advice}\n${alone}`)
  }
}

const quoted = (text: string) => `'${text.replaceAll("'", "'\\''")}'`
const withCorrection = (text: string, { start, end, corrected = '' }: Finding) =>
  text.slice(0, start) + corrected + text.slice(end)

function firstFinding(text: string, gang: Gang, nesting = 0): Finding | undefined {
  for (const words of unconditionalStatements(text)) {
    const isOptOut = words.some((word) => word.text === 'PET_NNODES=1')
    if (isOptOut && words[0]?.text === 'export') return undefined
    const found = !isOptOut && inStatement(text, words, gang, nesting)
    if (found) return found
  }
  return undefined
}

function inStatement(text: string, words: readonly Word[], gang: Gang, nesting: number): Finding | undefined {
  const place = { start: words[0]?.start ?? 0, end: words.at(-1)?.end ?? 0 }
  const replaced = (from = place.end, to = place.end, replacement = '') =>
    text.slice(place.start, from) + replacement + text.slice(to, place.end)
  for (const at of programPositions(words)) {
    const name = programName(words[at])
    const [, advice] = otherTypes.find(([program]) => program.test(name)) ?? []
    if (advice)
      return {
        ...place,
        fault: `${name} would start a separate run on each of the ${gang.nodes} nodes`,
        advice,
      }
    if (/^(ba|da|z)?sh$/.test(name) && /^-\w*c$/.test(unquoted(words[at + 1]))) {
      const script = words[at + 2]
      const inner = nesting < maxNesting && firstFinding(unquoted(script), gang, nesting + 1)
      if (!inner) return undefined
      const corrected = replaced(script?.start, script?.end, quoted(withCorrection(unquoted(script), inner)))
      return { ...inner, ...place, corrected, isNested: true }
    }
    const { launcher, next } = launcherAt(words, at) ?? {}
    if (!launcher || !next) continue
    const { options, program } = readOptions(launcher, words.slice(next)) ?? {}
    const correction = options && launcher.correct(options, gang)
    if (!correction) return undefined
    const replacement = ['', ...correction.options, ''].join(' ')
    return {
      ...place,
      fault: correction.fault,
      corrected: replaced(words[next - 1]?.end, program?.start, replacement),
    }
  }
  return undefined
}

/** Yields the indices of the words that may be a program: the first after the assignments, and those after a wrapper. */
function* programPositions(words: readonly Word[]): Generator<number> {
  const first = words.findIndex(({ text }) => !/^\w+=/.test(text))
  if (first < 0) return
  yield first
  if (!wrapper.test(programName(words[first]))) return
  for (let at = first + 1; at < Math.min(words.length, maxPrefix); at++) {
    const before = unquoted(words[at - 1])
    if (/\.py$|^(-m|install|add|remove|activate|create)$/.test(before)) return
    // This word is the name of an environment or a package.
    if (!/^(-n|--name|-p|--prefix|-e|--with|--extra|--group)$/.test(before)) yield at
  }
}

/** A launcher's name has up to three words, as in `-m accelerate.commands.accelerate_cli launch`. */
function launcherAt(words: readonly Word[], at: number): { launcher: Launcher; next: number } | undefined {
  for (const next of [at + 1, at + 2, at + 3]) {
    const name = words.slice(at, next).map(programName).join(' ')
    const launcher = launchers.find(({ program }) => program.test(name))
    if (launcher) return { launcher, next }
  }
  return undefined
}

/** Returns a launcher's options and the program that follows them, or undefined if a variable may hold further options. */
function readOptions(
  { flags }: Launcher,
  words: readonly Word[],
): { options: LauncherOption[]; program: Word } | undefined {
  const options: LauncherOption[] = []
  for (let at = 0; at < words.length; at++) {
    const word = words[at]
    const plain = unquoted(word)
    const [, written, attached] = /^--?([\w-]+)(?:=(.*))?$/s.exec(plain) ?? []
    if (!word || !written)
      return !word || /^[$`](?!.*\.py$)/.test(plain) ? undefined : { options, program: word }
    const name = written.replaceAll('-', '_')
    const takesNext =
      attached === undefined && !flags.test(name) && !/^--|\.py$/.test(unquoted(words[at + 1]))
    const value = takesNext ? words[++at] : undefined
    options.push({
      name,
      value: attached ?? unquoted(value),
      text: value ? `${word.text} ${value.text}` : word.text,
    })
  }
  return undefined
}
