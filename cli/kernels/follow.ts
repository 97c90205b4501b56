import type { Experiment } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { formatDuration } from '../../contract/grammar/duration.ts'
import { isFinal } from '../../contract/workload/states.ts'
import { readLogs } from '../connection/logs.ts'
import type { Connection } from '../connection/open.ts'
import { pollExperiment } from '../connection/watch.ts'
import { ProgressLine } from '../output/progress.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'

/** How many of a collapsed log's last lines are shown while the build runs, and after it has failed. */
const liveLines = 6
const failureLines = { terminal: 40, file: 2000 }

/**
 * Follows each image and kernel build of a workload, until all have succeeded or one has not. The logs are collapsed:
 * a terminal shows their last lines in place, and a file gets one every ten seconds. A successful build ends with a
 * summary, and a failed one with the end of its log.
 */
export async function followBuilds(
  terminal: Terminal,
  connection: Connection,
  { spec }: Experiment,
  signal: AbortSignal,
): Promise<void> {
  const ids = Object.values(spec.roles).flatMap(({ image_build, kernels = [] }) =>
    [image_build, ...kernels.map(({ build }) => build)].filter((id) => id !== undefined),
  )
  for (const id of new Set(ids)) {
    const tail: string[] = []
    const progress = new ProgressLine(terminal, id)
    const collapse = (line: string) => {
      if (tail.push(line) > failureLines[terminal.live ? 'terminal' : 'file']) tail.shift()
      if (terminal.live) terminal.live(tail.slice(-liveLines))
      else progress.status(line)
    }
    const build = await followBuild(terminal, connection, id, signal, collapse).finally(() => {
      progress.clear()
      if (tail.length) terminal.live?.([])
    })
    if (build.state !== 'Succeeded') return tail.forEach((line) => terminal.err(`${line}\n`))
    if (tail.length) terminal.err(`${summaryOf(build)}\n`)
  }
}

function summaryOf({ id, spec, started_at, finished_at }: Experiment): string {
  const seconds = Math.ceil((Date.parse(finished_at ?? '') - Date.parse(started_at ?? '')) / 1000)
  const done = spec.image_recipe ? 'Built the image' : 'Installed the packages'
  return `${done}${seconds > 0 ? ` in ${formatDuration(seconds)}` : ''}. To see the log: submarine logs ${id}`
}

/** Prints what the finished build of a server's packages chose, such as another Python. A job has this in its own log. */
export async function printBuildNotes(
  terminal: Terminal,
  { client }: Connection,
  { spec }: Experiment,
): Promise<void> {
  const experiment = Object.values(spec.roles)[0]?.kernels?.find(({ name }) => name === 'project')?.build
  if (!experiment) return
  try {
    const params = { experiment, task: 'build-0', path: '.submarine/warnings' }
    const text = await (await client.raw('experiments.artifact', { params })).text()
    for (const line of text.split('\n', 20).filter(Boolean)) terminal.err(`${plain(line)}\n`)
  } catch (error) {
    // A build that failed or installed nothing has no such file.
    if (!(error instanceof ProblemError)) throw error
  }
}

/** Prints the log of an unfinished build to stderr, or passes its lines to `write`. Returns the build when it has ended. */
export async function followBuild(
  terminal: Terminal,
  { client }: Connection,
  id: string,
  signal: AbortSignal,
  write = (line: string) => terminal.err(`${line}\n`),
): Promise<Experiment> {
  const build = await client.call('experiments.get', { params: { experiment: id }, signal })
  if (isFinal(build.state)) return build
  const lineOf = (text: string) => terminal.paint('dim', `${build.name} | ${plain(text)}`)
  // A build can wait for long without output, so a file must get the reason at once.
  const writeReason = terminal.live ? write : (line: string) => terminal.err(`${line}\n`)
  terminal.err(`${headingOf(build)}\n`)
  let shown: string | undefined
  const show = ({ state, tasks: [task] }: Experiment) => {
    if (!isFinal(state) && task?.reason && task.reason.code !== shown)
      writeReason(lineOf(task.reason.message))
    shown = task?.reason?.code
  }
  const printLog = async () => {
    for await (const { text } of readLogs(client, build, { follow: true }, signal))
      if (text.trim()) write(lineOf(text))
  }
  const over = new AbortController()
  const printed = printLog()
  // The log ends with the build, up to a second before the next poll.
  const polled = pollExperiment(client, id, show, AbortSignal.any([signal, over.signal]))
  await Promise.race([printed, polled.then(() => printed)]).finally(() => over.abort())
  return pollExperiment(client, id, show, signal)
}

function headingOf({ id, name, spec: { image_recipe: recipe } }: Experiment): string {
  if (recipe && 'name' in recipe) return `Building image ${recipe.name} (${id}).`
  if (recipe) return `Building an image with ${recipe.apt.join(', ')} (${id}). Later runs reuse it.`
  return `Installing packages for ${name} (${id}). Later runs reuse them.`
}
