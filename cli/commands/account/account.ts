import { Argument, type Command, InvalidArgumentError } from 'commander'
import { nearest } from '../../../contract/grammar/nearest.ts'
import { targetKinds } from '../../../contract/api/routes/users.ts'
import { shortestPassword } from '../../../contract/cluster/users.ts'
import { actions } from '../../../contract/api/actions.ts'
import type { Action } from '../../../contract/api/permission.ts'
import { refreshMembers } from '../../connection/refresh-members.ts'
import { Exit, exitCode, UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { readLines, readPassword } from '../../prompt.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { userDetails } from '../access/user.ts'

/** Adds the commands for the user's own account: `whoami`, `passwd` and `can-i`. */
export function accountVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  const account = program.command('account').description('Manage your password, API tokens and notifications')
  verb(account, 'whoami', 'Show the current user').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const me = await client.call('me.get', {})
      print(terminal, options.output, me, () => userDetails(me))
    }),
  )
  verb(account, 'passwd', 'Change your password\n\nYour other logins are revoked.')
    .option('--password-stdin', 'Read the current and the new password from the first two lines of stdin')
    .action((options: CommonOptions & { passwordStdin?: boolean }) =>
      connected(tool, options, async (connection) => {
        const [old, next] = options.passwordStdin
          ? await passwordLines(terminal)
          : [await readPassword(terminal, 'Current password: '), await newPassword(terminal)]
        await connection.client.call('me.set_password', { body: { old, new: next } })
        terminal.err('Password changed. Your other logins were revoked.\n')
        // A login with a one-time password could not list the other nodes for failover.
        await refreshMembers(terminal, connection).catch(() => undefined)
      }),
    )
  verb(
    account,
    'can-i',
    'Check whether you have a permission\n\nExits with code 0 if the action is allowed, and 4 if it is not.',
  )
    .addArgument(
      new Argument('<action>', 'Action to check, such as experiment:create')
        .choices(actions)
        .argParser(readAction),
    )
    .addArgument(new Argument('[kind]', 'Kind of the object to check the action on').choices(targetKinds))
    .argument('[id]', 'ID of that object')
    .action(
      (
        action: Action,
        kind: (typeof targetKinds)[number] | undefined,
        id: string | undefined,
        options: CommonOptions,
      ) =>
        connected(tool, options, async ({ client }) => {
          if (kind !== undefined && id === undefined)
            throw new UsageError(`No ${kind} ID specified.`, `Add the ID after "${kind}".`)
          const body = { action, ...(kind && id ? { object: { kind, id } } : {}) }
          const { allowed } = await client.call('auth.can_i', { body })
          print(terminal, options.output, { action, ...body.object, allowed }, () =>
            allowed ? 'yes\n' : 'no\n',
          )
          return allowed
        }).then((allowed) => {
          if (!allowed) throw new Exit(exitCode.auth)
        }),
    )
}

/** There are too many actions to name them all. */
function readAction(text: string): Action {
  const known = actions.find((action) => action === text)
  if (known) return known
  const meant = nearest(text, actions)
  if (meant) throw new InvalidArgumentError(`did you mean ${meant}?`)
  const kinds = [...new Set(actions.map((action) => action.split(':')[0] ?? ''))]
  const firstWord = text.split(/[:\s]/)[0] ?? ''
  const kind = kinds.includes(firstWord) ? firstWord : nearest(firstWord, kinds)
  // Users of kubectl type the verb first: `account can-i create experiment`.
  const some = actions.filter((action) => action.startsWith(`${kind}:`) || action.endsWith(`:${firstWord}`))
  throw new InvalidArgumentError(
    some.length
      ? `expected one of ${some.join(', ')}.`
      : `expected KIND:ACTION such as experiment:create; kinds: ${kinds.join(', ')}.`,
  )
}

async function passwordLines(terminal: Terminal): Promise<[string, string]> {
  const lines = await readLines(terminal, 2)
  refuseShort(lines[1])
  return lines
}

function refuseShort(password: string): void {
  if (password.length < shortestPassword)
    throw new UsageError(
      `The password is too short (${password.length} characters).`,
      `Nothing was changed. Use at least ${shortestPassword} characters.`,
    )
}

/** Prompts twice for a new password. Throws UsageError if it is too short or the entries differ. */
export async function newPassword(terminal: Terminal): Promise<string> {
  const first = await readPassword(terminal, `New password (at least ${shortestPassword} characters): `)
  refuseShort(first)
  if ((await readPassword(terminal, 'Confirm new password: ')) !== first)
    throw new UsageError('The passwords do not match.', 'Nothing was changed. Try again.')
  return first
}
