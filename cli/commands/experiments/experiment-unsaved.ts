import { setTimeout as delay } from 'node:timers/promises'
import type { Command } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import type { Experiment } from '../../../contract/api/objects.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { formatDuration } from '../../../contract/grammar/duration.ts'
import { print } from '../../output/print.ts'
import { ProgressLine } from '../../output/progress.ts'
import { plain } from '../../output/table.ts'
import { unsavedIn, unsavedSummary, unsavedText } from '../../output/unsaved.ts'
import { confirmIfInteractive, yesOption } from '../../prompt.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { withSlashes } from '../../../client/transfer/local-files.ts'
import { orInterrupt } from './follow.ts'
import { integerOption } from '../options.ts'
import { findExperiment, findTask } from './resolve.ts'

interface DeleteOptions extends CommonOptions {
  task?: string
  attempt?: number
  yes?: boolean
}

/** Normalizes a path of the outputs that a user has typed. Undefined means all outputs. */
export const outputPathOf = (given = ''): string | undefined =>
  withSlashes(given).replace(/^(\.\/)+|\/+$|^\.$/g, '') || undefined

export const noUnsavedFiles = ({ id }: Experiment): ProblemError =>
  new ProblemError('not_found', `${id} has no unsaved files.`, {
    hint: '`submarine experiment list --unsaved` shows the experiments, steps and trials that have some.',
  })

/** Adds `experiment save` and `experiment delete-unsaved`. */
export function unsavedVerbs(experiment: Command, tool: Tool): void {
  verb(
    experiment,
    'save <id>',
    "Save an experiment's unsaved files\n\nOutputs that could not be stored stay on their node. Run this when the disk or your quota has space again. A job that failed only for this reason then becomes Succeeded.",
  ).action((id: string, options: CommonOptions) =>
    connected(tool, options, ({ client }) => save(tool.terminal, client, id, options)),
  )
  verb(
    experiment,
    'delete-unsaved <id>',
    "Delete an experiment's unsaved files\n\nIts stored outputs stay. This cannot be undone.",
  )
    .argument('[path]', 'File or directory (default: all unsaved files)')
    .option('--task <task>', 'Include only this task, such as worker-0')
    .option('--attempt <n>', 'Include only this attempt', integerOption(1, 1_000_000_000))
    .option(...yesOption)
    .action((id: string, path: string | undefined, options: DeleteOptions) =>
      connected(tool, options, ({ client }) => remove(tool.terminal, client, id, path, options)),
    )
}

async function save(
  terminal: Terminal,
  client: Client,
  experiment: string,
  { output }: CommonOptions,
): Promise<void> {
  const before = await client.call('experiments.save', { params: { experiment } })
  const requested = unsavedIn(before).filter(({ savable }) => savable)
  if (!requested.length) throw noUnsavedFiles(before)
  const after = await untilHandled(terminal, client, before, 'Saving')
  const left = unsavedIn(after).filter(({ savable }) => savable)
  if (left[0])
    throw new ProblemError(
      'conflict',
      `Could not save ${unsavedSummary(left)}: ${plain(left[0].cause ?? '')}`,
      {
        hint: `If the cause is the disk or your quota, free some space and try again. Otherwise, get the files with \`submarine experiment download ${after.id}\`, and then run \`submarine experiment delete-unsaved ${after.id}\`.`,
      },
    )
  const reason = after.reason ? ` ${plain(after.reason.message)}` : ''
  print(
    terminal,
    output,
    after,
    () => `${after.id} has no files left to save. Its state is ${after.state}.${reason}\n`,
  )
}

async function remove(
  terminal: Terminal,
  client: Client,
  experiment: string,
  given: string | undefined,
  options: DeleteOptions,
): Promise<void> {
  const found = await findExperiment(client, experiment)
  const task = options.task === undefined ? undefined : findTask(found, options.task)
  const selected = unsavedIn(task ? { tasks: [task] } : found).filter(
    ({ attempt }) => attempt === (options.attempt ?? attempt),
  )
  if (!selected.length) throw noUnsavedFiles(found)
  // An empty variable in a script must not mean all files.
  const path = outputPathOf(given) ?? given
  const what = path === undefined ? unsavedSummary(selected) : `the unsaved files at ${plain(path)}`
  await confirmIfInteractive(
    terminal,
    `Delete ${what}, of ${found.id} (owner: ${found.owner})? There is no other copy.`,
    options.yes,
  )
  const query = { task: task?.id, attempt: options.attempt, path }
  const requested = await client.call('experiments.delete_unsaved', { params: { experiment }, query })
  const after = await untilHandled(terminal, client, requested, 'Deleting')
  print(terminal, options.output, after, () => `Deleted ${what}.\n${unsavedText(after)}`)
}

async function untilHandled(
  terminal: Terminal,
  client: Client,
  requested: Experiment,
  label: string,
): Promise<Experiment> {
  const progress = new ProgressLine(terminal, label)
  const began = performance.now()
  const wait = async (signal: AbortSignal) => {
    for (let now = requested; ; now = await findExperiment(client, now.id)) {
      const busy = unsavedIn(now).filter(({ in_progress }) => in_progress)
      if (!busy.length) return now
      progress.status(
        `${unsavedSummary(busy)}, ${formatDuration(Math.round((performance.now() - began) / 1000))} so far`,
      )
      await delay(300, undefined, { signal })
    }
  }
  return orInterrupt(wait, `The node continues. See \`submarine experiment get ${requested.id}\`.`).finally(
    () => progress.clear(),
  )
}
