import { type Command, Option } from 'commander'
import {
  newSigningKey,
  type NotificationEvent,
  notificationEvents,
  type NotificationSettings,
} from '../../../contract/kinds/notification.ts'
import { Exit, UsageError, ifMissing } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain } from '../../output/table.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { repeated } from '../options.ts'
import type { KindCommand } from '../kind-command.ts'
import { readValue } from '../data/secret.ts'

const nameArgument = ['<name>', 'Name of the notification (NAME or OWNER/NAME)'] as const

interface SetOptions extends CommonOptions {
  webhook?: string
  email?: boolean
  on?: NotificationEvent[]
  team?: string
  description?: string
}

interface SettingsOptions extends CommonOptions {
  allowHost?: string[]
  removeHost?: string[]
  smtp?: string | false
  from?: string
  user?: string
  passwordStdin?: boolean
}

export const notificationCommand: KindCommand<'notification'> = {
  summary: 'Manage webhook and email notifications',
  columns: [
    { title: 'DESTINATION', cell: ({ type, host }) => plain(host ?? type) },
    { title: 'EVENTS', cell: ({ events }) => events.join(',') },
    { title: 'LAST DELIVERY', cell: ({ last_delivery: last }) => plain(last?.error ?? last?.at ?? '-') },
  ],
  omitted: ['VERSION'],
  addVerbs(group, tool, show) {
    const { terminal } = tool
    verb(group, 'set', 'Create or update a notification\n\nOptions that you omit stay as they are.')
      .argument(...nameArgument)
      .option('--webhook <url>', 'Post to this URL, with a new signing key; - reads standard input')
      .addOption(new Option('--email', "Send email to your account's address").conflicts('webhook'))
      .addOption(
        new Option('--on <events...>', 'Events to report; cluster is for admins (default: end)').choices(
          notificationEvents,
        ),
      )
      .option('--team <name>', 'Let the members of a team see the new notification')
      .option('--description <text>', 'Description')
      .action((notification: string, options: SetOptions) =>
        connected(tool, options, async ({ client }) => {
          const params = { notification }
          const before = await client.call('notifications.get', { params }).catch(ifMissing)
          const { webhook, email, on: events = before?.events, team, description } = options
          const type = webhook ? 'webhook' : email ? 'email' : before?.type
          if (!type) throw new UsageError('A new notification needs --webhook or --email.')
          const url = webhook === '-' ? await readValue(terminal.stdin) : webhook
          const signing_key = url && newSigningKey()
          show(
            await client.call('notifications.put', {
              params,
              body: { type, events, url, signing_key, team, description },
            }),
            options,
          )
          if (signing_key) terminal.err(`Signing key (shown only once): ${signing_key}\n`)
          if (email)
            terminal.err(`Check that email arrives: submarine account notification test ${notification}\n`)
        }),
      )
    verb(group, 'test', 'Send a test message')
      .argument(...nameArgument)
      .action((notification: string, options: CommonOptions) =>
        connected(tool, options, async ({ client }) => {
          const result = await client.call('notifications.test', { params: { notification } })
          print(terminal, options.output, result, () =>
            result.error ? `Delivery failed: ${plain(result.error)}\n` : 'Delivered.\n',
          )
          if (result.error) throw new Exit(1)
        }),
      )
    settingsVerb(group, tool)
  },
}

const schemes = [
  { scheme: 'smtp:', security: 'starttls', port: 587 },
  { scheme: 'smtps:', security: 'tls', port: 465 },
  { scheme: 'smtp+insecure:', security: 'none', port: 25 },
] as const

function smtpOf({ smtp, from, user }: SettingsOptions, before: NotificationSettings['smtp']) {
  if (smtp === false) return null
  if (!smtp && !from && !user) return before
  const url = URL.parse(smtp ?? '')
  const known = schemes.find(({ scheme }) => scheme === url?.protocol)
  if (!url || url.username || !known || !from)
    throw new UsageError(
      'Invalid SMTP server.',
      'Use --smtp smtp://HOST[:PORT] --from ADDRESS [--user NAME].',
    )
  return { host: url.hostname, port: Number(url.port || known.port), security: known.security, from, user }
}

const settingsText = ({ webhook_hosts, smtp }: NotificationSettings) =>
  `Webhook hosts: ${webhook_hosts.join(', ') || 'none'}\n` +
  `SMTP server: ${smtp ? `${smtp.host}:${smtp.port} (encryption: ${smtp.security}), from ${smtp.from}` : 'none'}\n`

function settingsVerb(group: Command, tool: Tool): void {
  verb(group, 'settings', 'Show or set the SMTP server and the allowed webhook hosts (admins only)')
    .option('--allow-host <host>', 'Allow webhooks to HOST, HOST:PORT or *.DOMAIN (repeatable)', repeated)
    .option('--remove-host <host>', 'Remove an allowed host (repeatable)', repeated)
    .option('--smtp <url>', 'SMTP server: smtp://HOST[:PORT] (STARTTLS), smtps:// or smtp+insecure://')
    .option('--no-smtp', 'Remove the SMTP server')
    .option('--from <address>', 'Sender address')
    .option('--user <name>', 'SMTP user')
    .option('--password-stdin', 'Read the SMTP password from standard input')
    .action((options: SettingsOptions) =>
      connected(tool, options, async ({ client }) => {
        const { allowHost = [], removeHost = [], passwordStdin } = options
        const before = await client.call('notificationSettings.get', {})
        const body = {
          webhook_hosts: [...new Set([...before.webhook_hosts, ...allowHost])].filter(
            (host) => !removeHost.includes(host),
          ),
          smtp: smtpOf(options, before.smtp),
          smtp_password: passwordStdin ? await readValue(tool.terminal.stdin) : undefined,
        }
        const now =
          JSON.stringify(body) === JSON.stringify(before)
            ? before
            : await client.call('notificationSettings.set', { body })
        print(tool.terminal, options.output, now, () => settingsText(now))
      }),
    )
}
