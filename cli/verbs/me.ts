import { Argument, type Command, InvalidArgumentError } from 'commander'
import { nearest } from '../../contract/grammar/nearest.ts'
import { targetKinds } from '../../contract/api/routes/users.ts'
import { shortestPassword } from '../../contract/cluster/users.ts'
import { actions } from '../../contract/api/actions.ts'
import type { Action } from '../../contract/api/permission.ts'
import { Exit, exitCode, UsageError } from '../failure.ts'
import { print } from '../output/print.ts'
import { askPassword, readLines } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../tool.ts'
import { userDetails } from './user.ts'

/** What concerns oneself. */
export function meVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  verb(program, 'whoami', 'who you are to the cluster').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const me = await client.call('me.get', {})
      print(terminal, options.output, me, () => userDetails(me))
    }),
  )
  verb(program, 'passwd', 'choose another password; your other sign-ins end')
    .option('--password-stdin', 'read the old and the new one from the first two lines of stdin')
    .action((options: CommonOptions & { passwordStdin?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        const [old, next] = options.passwordStdin
          ? await passwordLines(terminal)
          : [await asked(terminal, 'Present password: '), await newPassword(terminal)]
        await client.call('me.set_password', { body: { old, new: next } })
        terminal.err('The password is changed; your other sign-ins have ended.\n')
      }),
    )
  verb(program, 'can-i', 'may you do that? Exit code 0: yes, 4: no')
    .addArgument(new Argument('<action>', 'such as experiment:create').choices(actions).argParser(readAction))
    .addArgument(new Argument('[kind]', 'with one').choices(targetKinds))
    .argument('[id]', 'its id')
    .action(
      (
        action: Action,
        kind: (typeof targetKinds)[number] | undefined,
        id: string | undefined,
        options: CommonOptions,
      ) =>
        connected(tool, options, async ({ client }) => {
          if (kind !== undefined && id === undefined)
            throw new UsageError(`which ${kind}?`, 'Give its id after it.')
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
  const said = text.split(/[:\s]/)[0] ?? ''
  const kind = kinds.includes(said) ? said : nearest(said, kinds)
  // `can-i create experiment`, as elsewhere: the verb comes first.
  const some = actions.filter((action) => action.startsWith(`${kind}:`) || action.endsWith(`:${said}`))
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
      `a password of ${password.length} characters is too short`,
      `Nothing was changed. Choose one of at least ${shortestPassword}.`,
    )
}

/** Asked for twice: nobody sees what is typed. */
export async function newPassword(terminal: Terminal): Promise<string> {
  const first = await asked(terminal, `New password (at least ${shortestPassword} characters): `)
  refuseShort(first)
  if ((await asked(terminal, 'The same again: ')) !== first)
    throw new UsageError('the two are not the same', 'Nothing was changed; try again.')
  return first
}

function asked(terminal: Terminal, question: string): Promise<string> {
  if (terminal.interactive) return askPassword(terminal, question)
  throw new UsageError('nobody can be asked for a password', 'Give it on stdin with --password-stdin.')
}
