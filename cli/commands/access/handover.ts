import { Argument, type Command } from 'commander'
import type { CallInput, Client } from '../../../contract/api/client.ts'
import { handoverKinds, type HandoverObject, type HandoverPlan } from '../../../contract/data/handover.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { askText, confirm, confirmationRequired, requireConfirmation, yesOption } from '../../prompt.ts'
import type { Terminal } from '../../terminal.ts'
import { connected, type Tool, verb } from '../../tool.ts'
import { deleteWithPlan, type DeletionOptions, deletionOptions } from '../deletion.ts'

type Request = CallInput<'handovers.create'>['body']
type AccountKind = 'user' | 'team'

export function handoverVerb(admin: Command, tool: Tool): void {
  verb(
    admin,
    'hand-over',
    "Give work to another user or team\n\nGives one resource or experiment, or all of a user's or team's work. A project takes its owner's runs and jobs along. IDs, shares and endpoint addresses keep working. Secrets, home volumes and gated models stay.",
  )
    .addArgument(new Argument('<kind>', 'Kind of object').choices(handoverKinds))
    .argument('<name>', 'Name or ID of the object')
    .requiredOption('--to <receiver>', 'Receiver, as user:NAME or team:NAME')
    .option('--owner <user>', 'Member of the receiving team who becomes the owner (default: a team admin)')
    .option('--force', 'Also hand over resources whose names the receiver already uses')
    .option('--dry-run', 'Show the plan, and change nothing')
    .option(...yesOption)
    .action((kind: Request['kind'], ref: string, options: DeletionOptions & { to: string; owner?: string }) =>
      connected(tool, options, async ({ client }) => {
        const { to, owner, force } = options
        const { plan, text } = await handOver(tool.terminal, client, { kind, ref, to, owner, force }, options)
        print(tool.terminal, options.output, plan, () => text)
      }),
    )
}

function handOver(terminal: Terminal, client: Client, request: Request, options: DeletionOptions) {
  const body = { ...request, to: request.to.includes(':') ? request.to : `user:${request.to}` }
  return confirmPlan(terminal, options, {
    send: (step) => client.call('handovers.create', { body: { ...body, ...step } }),
    question: `Hand this over to ${body.to}?`,
    success: `Handed over to ${body.to}.`,
  })
}

interface PlannedRequest {
  readonly send: (step: { dry_run: true } | { digest: string }) => Promise<HandoverPlan>
  readonly question: string
  readonly success: string
}

/** Shows the plan, asks, and applies exactly that plan. Returns the result for the caller to print. */
export async function confirmPlan(
  terminal: Terminal,
  { dryRun, yes }: DeletionOptions,
  request: PlannedRequest,
) {
  const plan = await request.send({ dry_run: true })
  if (!plan.objects.some(({ to }) => to)) return { plan, text: `${planText(plan)}Nothing to hand over.\n` }
  if (dryRun)
    return { plan, text: `${planText(plan)}${commandsText(plan)}Dry run: nothing was handed over.\n` }
  terminal.err(planText(plan))
  const question = () => confirm(terminal, request.question)
  await requireConfirmation(terminal, 'Handing over work', { yes, question })
  const done = await request.send({ digest: plan.digest })
  return { plan: done, text: `${request.success}\n${commandsText(done)}` }
}

const columns: Column<HandoverObject>[] = [
  { title: 'KIND', cell: ({ kind }) => plain(kind) },
  { title: 'NAME', cell: ({ name }) => plain(name ?? '-') },
  { title: 'COUNT', cell: ({ count }) => String(count) },
  { title: 'SIZE', cell: ({ bytes }) => (bytes ? formatBytes(bytes) : '-') },
  {
    title: 'NEW OWNER',
    cell: ({ to }) => plain(to?.team ? `${to.owner} (team ${to.team})` : (to?.owner ?? '(stays)')),
  },
  { title: 'NOTE', cell: ({ notes }) => plain(notes.map(({ message }) => message).join(' ')) },
]

const planText = ({ objects, charged }: HandoverPlan): string =>
  (objects.length ? table(columns, objects) : '') +
  charged
    .map(({ subject, bytes }) => `Adds up to ${formatBytes(bytes)} to the storage of ${plain(subject)}.\n`)
    .join('')

const commandsText = ({ commands }: HandoverPlan): string =>
  commands.length
    ? `The new owner can mount the volumes after you run this as root on the file server:\n${commands.map((line) => `  ${plain(line)}\n`).join('')}`
    : ''

/** Adds `user delete` or `team delete`, which offer to hand over the work first. */
export function deleteAccountVerb(parent: Command, tool: Tool, kind: AccountKind, note: string): void {
  const { terminal } = tool
  const command = verb(parent, 'delete', `Delete ${kind}s\n\n${note}`)
    .argument('<names...>', `Names of the ${kind}s`)
    .option('--hand-over-to <receiver>', 'First give their work to user:NAME or team:NAME')
  deletionOptions(command, kind === 'user' ? ['force', 'permanent'] : ['permanent']).action(
    (names: string[], options: DeletionOptions & { handOverTo?: string }) =>
      connected(tool, options, async ({ client }) => {
        const asks = !options.yes && !options.dryRun
        if (asks && !terminal.interactive) throw confirmationRequired(`Deleting a ${kind}`)
        const targets = names.map((ref) => ({ kind, ref }))
        // The work must not move if the deletion is certain to be refused.
        const plan = () => client.call('deletions.create', { body: { targets, dry_run: true } })
        let to = options.handOverTo
        if (to) await plan()
        else if (
          asks &&
          (await plan().catch(() => undefined))?.objects.some(({ action }) => action === 'keep')
        )
          to = await askText(
            terminal,
            'Who should get their work? Enter user:NAME or team:NAME, or nothing to skip: ',
          )
        if (names.some((name) => to === `${kind}:${name}` || (kind === 'user' && to === name)))
          throw new UsageError(`Cannot hand over work to ${to}, because this command deletes that ${kind}.`)
        for (const target of targets)
          if (to) terminal.err((await handOver(terminal, client, { ...target, to }, options)).text)
        if (to && options.dryRun) terminal.err('The following plan does not include the handover.\n')
        const done = await deleteWithPlan(terminal, client, targets, options)
        if (!to && kind === 'user' && done?.objects.some(({ action }) => action === 'keep'))
          terminal.err(
            'To give their work a new owner, run: submarine admin hand-over user NAME --to RECEIVER\n',
          )
      }),
  )
}
