// Warns of a script that selects a GPU by its number on the author's own server.
import { ProblemError, type RoleSpec, type WorkloadSpec } from '../../../../contract/index.ts'
import { maxScriptBytes, maxScripts, scriptFiles } from '../../../../contract/job-script/command.ts'
import { pathInCode } from '../../../../contract/kernels/project-files.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { commandText, splitWords } from '../../../../contract/workload/command-text.ts'
import { timeSlices } from '../../../time/time-slices.ts'
import type { ServiceDeps } from '../../context.ts'
import { readScripts } from './files.ts'
import { unconditionalStatements } from './statements.ts'

interface Selection {
  readonly line: number
  /** GPU numbers, separated by commas. */
  readonly value: string
}

const inShell = /^CUDA_VISIBLE_DEVICES=(\d[\d, ]{0,60})$/
const inPython =
  /\benviron\[["']CUDA_VISIBLE_DEVICES["']\] {0,9}= {0,9}["'](\d[\d, ]{0,60})["'] {0,99}(?:;|\r?$)/
const mayMatter = /CUDA_VISIBLE_DEVICES|^cd$|\.(?:py|sh)\b/
/** A word after which an assignment still takes effect. */
const beforeAssignment = /^(?:\w+=|(?:export|env|exec|time|nohup)$)/
/** A program that runs the script among its arguments, such as `bash`, `torchrun` or `srun`. */
const runner = /(?:python[\d.]{0,5}|sh|run|uv|accelerate|deepspeed|source|^\.)$/
/** The command, its script, and the scripts that this one starts. */
const maxDepth = 2
const maxRoles = 4

/**
 * Calls `deps.warn` if a role's command, or a script that it runs, sets CUDA_VISIBLE_DEVICES to a GPU that its tasks do not
 * have. `pending` has the scripts of a dry run, whose code is not uploaded. Code that cannot be read gives no warning.
 */
export async function checkGpuSelection(
  deps: ServiceDeps,
  owner: string,
  { roles, code }: WorkloadSpec,
  pending: Readonly<Record<string, string>>,
): Promise<void> {
  const read = async (paths: string[]): Promise<[string, string][]> => {
    if (!code?.upload) return Object.entries(pending).filter(([path]) => paths.includes(path))
    const scripts = await readScripts(deps, owner, code.upload, paths).catch((error: unknown) => {
      if (!(error instanceof ProblemError)) throw error
    })
    return [...(scripts ?? [])].map(([path, { text }]) => [path, text])
  }
  for (const role of Object.values(roles).slice(0, maxRoles)) {
    const gpus = role.resources.gpu
    for await (const { file, selections } of selectionsOf(role, code?.directory ?? '', read)) {
      const wrong = selections.find(({ value }) => value.split(',').some((index) => Number(index) >= gpus))
      if (wrong) deps.warn?.(message('gpu_use.selected', { file, ...wrong, gpus }))
    }
  }
}

async function* selectionsOf(
  role: RoleSpec,
  root: string,
  read: (paths: string[]) => Promise<[string, string][]>,
) {
  const pause = timeSlices()
  const seen = new Set<string>()
  const directory = role.workdir ?? root
  const [program = '', option = '', script = ''] = role.command
  const line = program.endsWith('sh') && /^-\w{0,9}c$/.test(option) ? script : commandText(role.command)
  const command = readShell(line.slice(0, maxScriptBytes), directory)
  yield { file: null, selections: command.selections }
  let paths = [...scriptFiles(role, root).flatMap(({ path }) => path || []), ...command.scripts]
  for (let depth = 0; depth < maxDepth; depth++) {
    const unread = [...new Set(paths)].filter((path) => !seen.has(path)).slice(0, maxScripts)
    paths = []
    for (const [file, text] of await read(unread)) {
      seen.add(file)
      const isPython = file.endsWith('.py') || /^#!.*python/.test(text)
      const { selections, scripts } = isPython ? readPython(text) : readShell(text, directory)
      yield { file, selections }
      paths.push(...scripts)
      await pause()
    }
  }
}

/** Returns the selections of a shell script, and the paths in the code of the scripts that it names. */
function readShell(text: string, start: string): { selections: Selection[]; scripts: string[] } {
  const selections: Selection[] = []
  const scripts: string[] = []
  let directory = start
  const resolved = (file: string) => (file.startsWith('/') || !directory ? file : `${directory}/${file}`)
  for (const statement of unconditionalStatements(text)) {
    // Unquoting is slow, and a script can have 30,000 statements.
    if (!statement.some((word) => mayMatter.test(word.text))) continue
    const words = statement.map((word) => splitWords(word.text)[0] ?? '')
    const program = words.findIndex((word) => !beforeAssignment.test(word))
    const assignments = program < 0 ? words : words.slice(0, program)
    const value = assignments.map((word) => inShell.exec(word)?.[1]).findLast(Boolean)
    if (value && selections.length < 100)
      selections.push({ value, line: text.slice(0, statement[0]?.start).split('\n').length })
    if (words[0] === 'cd') directory = resolved(words[1] ?? '').slice(0, 256)
    const script = words.find((word) => /^[\w./-]{1,250}\.(?:py|sh)$/.test(word))
    const isRun = script === words[program] || runner.test(words[program] ?? '')
    const path = script && isRun && pathInCode('', resolved(script))
    if (path) scripts.push(path)
  }
  return { selections, scripts }
}

function readPython(text: string): { selections: Selection[]; scripts: string[] } {
  const code = text.replace(/#.*|"""[^]*?(?:"""|$)|'''[^]*?(?:'''|$)/g, (found) => found.replace(/.+/g, ''))
  const selections = code.split('\n').flatMap((source, at) => {
    const value = inPython.exec(source)?.[1]
    return value ? { value, line: at + 1 } : []
  })
  return { selections, scripts: [] }
}
