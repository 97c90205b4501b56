// The CLI's one deletion path: show the plan, ask, and apply exactly that plan. See docs/guide/deleting.md.
import type { Command } from 'commander'
import type { CallInput, Client } from '../../contract/api/client.ts'
import { failedWith, ProblemError } from '../../contract/api/problem.ts'
import type { DeletionPlan, DeletionTarget } from '../../contract/data/deletion.ts'
import { formatDuration } from '../../contract/grammar/duration.ts'
import { listed } from '../../contract/messages/format.ts'
import { UsageError } from '../failure.ts'
import { kindText, planText } from '../output/deletion-plan.ts'
import { print } from '../output/print.ts'
import { ProgressLine } from '../output/progress.ts'
import { plain } from '../output/table.ts'
import { confirm, confirmIfInteractive, requireConfirmation, yesOption } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import type { CommonOptions } from '../tool.ts'

export interface DeletionOptions extends CommonOptions {
  dryRun?: boolean
  force?: boolean
  permanent?: boolean
  yes?: boolean
}

/** Adds --dry-run, --force, --permanent and --yes. `without` names those that mean nothing for the command. */
export function deletionOptions(command: Command, without: readonly ('force' | 'permanent')[] = []): Command {
  command.option('--dry-run', 'Show the plan, and delete nothing')
  if (!without.includes('force'))
    command.option('--force', 'Delete even if pinned or in use, so that dependent work fails')
  if (!without.includes('permanent')) command.option('--permanent', 'Bypass the trash')
  return command.option(...yesOption)
}

interface Customization {
  /** Names the targets in the question and the result, such as `3 files of train`. The default is their kinds and names. */
  describe?: (plan: DeletionPlan) => string
}

/**
 * Prints the plan, asks on a terminal, deletes, and says how to undo it. Returns the plan if it was applied. Throws
 * Exit if the user declines, UsageError if --yes is needed, and ProblemError if the plan is blocked or has changed.
 */
export async function deleteWithPlan(
  terminal: Terminal,
  client: Client,
  targets: DeletionTarget[],
  options: DeletionOptions,
  { describe = () => listed(targets.map(targetText)) }: Customization = {},
): Promise<DeletionPlan | undefined> {
  const { force = false, permanent = false, output } = options
  if (targets.some(({ ref }) => !ref)) throw new UsageError('Nothing was deleted, because a name is empty.')
  const send = (label: string, fields: Partial<CallInput<'deletions.create'>['body']>) =>
    withProgress(
      terminal,
      label,
      client.call('deletions.create', { body: { targets, force, permanent, ...fields } }),
    )

  const plan = await send('Planning', { dry_run: true })
  // The trash can be empty, and a run can be in it already.
  if (plan.objects.every(({ action }) => action === 'keep'))
    return void print(terminal, output, plan, () => 'Nothing to delete.\n')
  if (options.dryRun)
    return void print(terminal, output, plan, () => `${planText(plan, force)}Dry run: nothing was deleted.\n`)

  terminal.err(planText(plan, force))
  const what = plain(describe(plan))
  // The digest covers the dependants, so the agent is certain to refuse a blocked plan, and gives the reason.
  const isBlocked = plan.dependants.some(({ blocks, can_force }) => blocks && !(force && can_force))
  if (!isBlocked && !options.yes) await confirmPlan(terminal, client, plan, what)
  const done = await send('Deleting', { digest: plan.digest }).catch(explainMissing)
  print(terminal, output, done, () => `Deleted ${what}.\n`)
  if (done.trash.length > 10) terminal.err('To undo this, see `submarine trash list`.\n')
  else if (done.trash.length)
    terminal.err(`To undo this, run: submarine trash restore ${plain(done.trash.join(' '))}\n`)
  return done
}

const targetText = ({ kind, ref }: DeletionTarget) => `${kindText(kind)} ${ref}`

async function confirmPlan(
  terminal: Terminal,
  client: Client,
  plan: DeletionPlan,
  what: string,
): Promise<void> {
  const me = await client.call('me.get', {})
  const owners = plan.objects.flatMap(({ owner, action }) =>
    owner === null || owner === me.name || action === 'keep' ? [] : [owner],
  )
  if (!owners.length) return confirmIfInteractive(terminal, `Delete ${what}?`, false)
  const others = plain(listed([...new Set(owners)]))
  await requireConfirmation(terminal, `Deleting work of ${others}`, {
    yes: false,
    question: () => confirm(terminal, `This affects work of ${others}. Delete ${what}?`),
  })
}

/** Shows the elapsed time of a slow request. */
async function withProgress<T>(terminal: Terminal, label: string, request: Promise<T>): Promise<T> {
  const line = new ProgressLine(terminal, label)
  const began = performance.now()
  const timer = setInterval(() => line.status(formatDuration((performance.now() - began) / 1000)), 1000)
  try {
    return await request
  } finally {
    clearInterval(timer)
    line.clear()
  }
}

/** A request is sent again if its response is lost, and then no longer finds its targets. */
function explainMissing(error: unknown): never {
  if (!failedWith(error, 'not_found')) throw error
  throw new ProblemError('not_found', (error as Error).message, {
    hint: 'It was deleted after the plan was shown, by another command or by an interrupted try of this one. See `submarine trash list`.',
  })
}
