// Finds what a failed attempt has missed in the offline mirror.
import path from 'node:path'
import type { WorkloadSpec } from '../../../../contract/index.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { fillCommand, MirrorMissInput } from '../../../../contract/mirror/mirror.ts'
import { environmentSettingsOf } from '../../../state/images/kernels.ts'
import type { Attempt } from '../../attempt/attempt.ts'
import type { RunnerContext } from '../../attempt/context.ts'
import { appendNotes } from '../../attempt/notes.ts'

/** In characters. A hint is part of the replicated state. */
const longestCommand = 500
const mostMisses = 500

/**
 * Returns advice with the command that fills the attempt's misses, if it has any, and adds the command to its log. A
 * build lists its misses in `log`, because it may have no program that can call the API.
 */
export async function mirrorHint(
  { task, workload }: Attempt,
  context: RunnerContext,
  log: readonly string[],
): Promise<Message | undefined> {
  const state = context.cluster.state()
  if (!environmentSettingsOf(state).offline) return undefined
  const misses = workload.build
    ? await missesIn(log, process.arch === 'arm64' ? 'arm64' : 'x64')
    : [...state.mirrorMisses.values()].filter((miss) => miss.workload === workload.id)
  if (!misses.length) return undefined
  if (workload.build) await context.recordMisses?.(task, misses)
  // The index records only the name of a package, and the installer then reports its versions.
  const isRepeated = ({ name }: MirrorMissInput) =>
    misses.some((other) => other.name.startsWith(name) && /^[[<>=!~]/.test(other.name.slice(name.length)))
  const project = datedProject(workload.spec, misses)
  const command = fillCommand(
    misses.filter((miss) => !isRepeated(miss) && !(project && miss.type === 'conda')),
    project,
  )
  await appendNotes(context, task.id, task.attempt, [
    `To add the missing content to the mirror, run this on a computer with internet access: ${command}`,
  ])
  return command.length > longestCommand ? message('hint.mirror_many') : message('hint.mirror', { command })
}

/**
 * Returns the file of a build with `--as-of`, if `mirror add` can read it. The misses alone would leave out each package of
 * which the mirror has an older version than that of the date.
 */
function datedProject({ roles, code }: WorkloadSpec, misses: readonly MirrorMissInput[]) {
  const {
    KERNEL_AS_OF: asOf,
    KERNEL_FILE: file = '',
    KERNEL_PYTHON: request = '',
  } = roles['build']?.env ?? {}
  if (!asOf || !/^[\w./ -]*(\.txt|\.in|\.ya?ml|pyproject\.toml|setup\.py|(uv|poetry)\.lock)$/.test(file))
    return undefined
  const newest = misses.find((miss) => miss.python)?.python
  return {
    file: path.posix.relative(`/${code?.directory ?? ''}`, `/${file}`),
    python: /^3\.[\d.]+$/.test(request) ? request : newest && `<=${newest}`,
  }
}

/** Reads the lines of `say_missing` in container/builds/build-kernel.sh, which quote requirements as users write them. */
export async function missesIn(
  log: readonly string[],
  arch: MirrorMissInput['arch'],
): Promise<MirrorMissInput[]> {
  // Loading the parser would slow every start of the agent.
  const { mayApply } = await import('./markers.ts')
  const misses = new Map<string, MirrorMissInput>()
  for (const line of log) {
    const [, type, python, as_of, text] =
      /^Needed from the mirror \((pip|conda)(?:, Python (.+?))?(?:, as of (.+?))?\): (.*)/.exec(line) ?? []
    const [requirement = '', marker] = text?.replace(/(^|\s)(#|--hash|\\$).*/, '').split(';') ?? []
    // Conda also writes `CHANNEL::NAME VERSION BUILD`.
    const words = requirement.trim().replace(/^.*::/, '')
    const name = (type === 'conda' ? words.replace(/(?<=[\w*]) +(?=[\w*])/g, '=') : words).replace(
      /[\s()]/g,
      '',
    )
    const { data } = MirrorMissInput.safeParse({
      type,
      name,
      ...(python && { python }),
      arch,
      ...(as_of && { as_of }),
    })
    if (data && (!marker || (await mayApply(marker, data)))) misses.set(`${type} ${name}`, data)
  }
  return [...misses.values()].slice(0, mostMisses)
}
