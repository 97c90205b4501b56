// Jobs from one directory share a name, so the newest is often a plot or an evaluation of the training that the user means.
import { posix } from 'node:path'
import { type Document, isDocument } from '../../../../contract/flows/document.ts'
import type { Actor, ExperimentSpec } from '../../../../contract/index.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { commandText } from '../../../../contract/workload/command-text.ts'
import type { Cluster } from '../../../cluster/cluster.ts'
import type { WorkloadRow } from '../../../state/state.ts'
import { experimentsNamed, isOthersName } from '../../access/authorize.ts'
import { cannotResume } from './source.ts'

const scriptFile = /^[^-=][^=]*\.(py|(ba|z)?sh|sbatch|slurm|ipynb|r|jl|lua|pl|rb|[cm]?[jt]s|jar)$/i
const launcherModule = /^(torch\.distributed|accelerate|deepspeed)\b/
/** Commands that only prepare for the script. */
const setUp = /^(\.|source|cd|set|export|echo|mkdir|cp|mv|rm|chmod|pip3?|conda|module)$/
const maxCommandLength = 8192

/** Returns the scripts or modules that a command line runs, or else its programs with their subcommands, such as `yolo train`. */
export function scriptsOf(line: string): Set<string> {
  const commands = line
    .slice(0, maxCommandLength)
    .replaceAll('\\\n', ' ')
    .split(/[;&|\n]+|\b\w*sh -\w*c /)
    .map((command) => command.split(/[\s"'()]+/).filter((word) => word && !/^\w+=|^\/bin\/$/.test(word)))
    .filter(([program]) => program && !setUp.test(program))
  const scripts = commands.flatMap(
    (words) =>
      words.find(
        (word, at) => scriptFile.test(word) || (words[at - 1] === '-m' && !launcherModule.test(word)),
      ) ?? [],
  )
  const programs = commands.map(([program, next = '']) =>
    /^[a-z]+$/.test(next) ? `${program} ${next}` : program,
  )
  return new Set((scripts.length ? scripts : programs).map((name = '') => posix.normalize(name)))
}

/** Returns the command of a stored spec's first role as a user would type it, or its notebook. */
export function commandOf({ roles, notebook }: ExperimentSpec): string {
  const { entrypoint = [], command = [] } = Object.values(roles)[0] ?? {}
  const text = notebook ?? commandText([...entrypoint, ...command])
  return text.length > 200 ? `${text.slice(0, 200).toWellFormed()}…` : text
}

/** Returns the scripts of a spec, in its stored form or as a user wrote it. */
function scriptsOfSpec(spec: ExperimentSpec | Document): Set<string> {
  if (typeof spec.notebook === 'string') return scriptsOf(spec.notebook)
  const roles = isDocument(spec.roles) ? Object.values(spec.roles) : []
  const lines = [spec, ...roles]
    .filter(isDocument)
    .map(({ entrypoint = [], command = [] }) => [entrypoint, command].flat().join(' '))
  return scriptsOf(lines.join('\n'))
}

/**
 * Throws ProblemError `invalid_spec` if `name` has led to a job that ran another script than `spec`, and an older job of
 * that name ran this one. The newest job counts as having run the scripts of the jobs that it has resumed.
 */
export async function checkSameScript(
  cluster: Cluster,
  actor: Actor,
  { name, newest }: { name: string; newest: WorkloadRow },
  spec: ExperimentSpec | Document,
): Promise<void> {
  const wanted = scriptsOfSpec(spec)
  if (newest.name !== name || newest.id === name || !wanted.size) return
  const { rows, state } = await experimentsNamed(cluster, actor, name)
  const chainOf = (row: WorkloadRow) => {
    const chain = new Set([row])
    // The loop also visits the jobs that it adds.
    for (const { spec } of chain) {
      const earlier = state.workloads.get(spec.resume ?? '')
      if (earlier) chain.add(earlier)
    }
    return [...chain]
  }
  const ran = (scripts: Set<string>) => (row: WorkloadRow) => scripts.isSubsetOf(scriptsOfSpec(row.spec))
  if (chainOf(newest).some(ran(wanted))) return
  const older = rows
    .filter((row) => row.kind === 'experiment' && row.tasks.length && !isOthersName(actor, name, row))
    .find(ran(wanted))
  // This script has continued that one before, as a nightly evaluation continues the newest training.
  if (
    !older ||
    chainOf(older)
      .slice(1)
      .some(ran(scriptsOfSpec(newest.spec)))
  )
    return
  throw cannotResume(
    newest,
    `it ran \`${commandOf(newest.spec)}\`, but the older job ${older.id} with the same name ran \`${commandOf(older.spec)}\``,
    `To continue the older job, use \`--resume ${older.id}\`. To start from the files of the newest, use \`--resume ${newest.id}\`.`,
  )
}

/** Tells which job each name in the `given` inputs has led to, if jobs with that name ran different commands. */
export async function inputSources(
  cluster: Cluster,
  actor: Actor,
  given: ExperimentSpec['inputs'] = [],
  resolved: ExperimentSpec['inputs'] = [],
): Promise<Message[]> {
  const ids = new Map(given.map(({ experiment }, at) => [experiment, resolved[at]?.experiment]))
  const notes: Message[] = []
  for (const [name, id] of ids) {
    const rows = name === id ? [] : (await experimentsNamed(cluster, actor, name)).rows
    const own = rows.filter((row) => row.kind === 'experiment' && !isOthersName(actor, name, row))
    const row = own.find((one) => one.id === id)
    const command = row ? commandOf(row.spec) : ''
    if (row && own.some(({ spec }) => commandOf(spec) !== command))
      notes.push(message('input.source', { name, id: row.id, command }))
  }
  return notes
}
