import { readFile } from 'node:fs/promises'
import { type Command, Option } from 'commander'
import { createOnly } from '../../../contract/api/resource-client.ts'
import { formatDuration, parseDuration } from '../../../contract/grammar/duration.ts'
import type { Compute, ComputeCheck } from '../../../contract/kinds/compute.ts'
import { Exit, UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain } from '../../output/table.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { repeated } from '../options.ts'
import type { KindCommand } from '../kind-command.ts'

const nameArgument = ['<name>', 'Name of the compute cluster'] as const

interface SetOptions extends CommonOptions {
  kubeconfig?: string
  kubeContext?: string
  namespace?: string
  yarn?: string
  webhdfs?: string
  user?: string
  principal?: string
  keytab?: string
  submitter?: string
  set?: string[]
  credential?: string[]
  agentUrl?: string[]
  startDeadline?: string
  description?: string
}

export const computeCommand: KindCommand<'compute'> = {
  summary: 'Manage Kubernetes and YARN clusters that run jobs',
  columns: [
    { title: 'SUBMITTER', cell: ({ submitter }) => plain(submitter) },
    { title: 'LOCATION', cell: ({ settings }) => plain(settings.namespace ?? settings.url ?? '-') },
  ],
  omitted: ['VERSION', 'TEAM'],
  uniqueNames: true,
  listFooter: (client) => client.call('computeDefault.get', {}).then(defaultText, () => ''),
  addVerbs(group, tool, show) {
    setOptions(verb(group, 'add', 'Register a compute cluster (admins only)')).action(
      (compute: string, options: SetOptions) =>
        connected(tool, options, async ({ client }) => {
          const body = await bodyOf(options)
          show(await client.call('computes.put', { params: { compute }, body, headers: createOnly }), options)
          tool.terminal.err(
            `Next, run \`submarine cluster compute check ${compute}\`, then share it with its users.\n`,
          )
        }),
    )
    setOptions(
      verb(
        group,
        'edit',
        'Update a compute cluster (admins only)\n\nOptions that you omit stay as they are.',
      ),
    ).action((compute: string, options: SetOptions) =>
      connected(tool, options, async ({ client }) => {
        const params = { compute }
        const before = await client.call('computes.get', { params })
        const headers = { 'if-match': `"${before.resource_version}"` }
        show(
          await client.call('computes.put', { params, body: await bodyOf(options, before), headers }),
          options,
        )
      }),
    )
    readVerb(group, 'get', 'Show a compute cluster')
      .argument(...nameArgument)
      .action((compute: string, options: CommonOptions) =>
        connected(tool, options, async ({ client }) => {
          const found = await client.call('computes.get', {
            params: { compute },
            query: consistencyOf(options),
          })
          print(tool.terminal, options.output, found, () => describe(found))
        }),
      )
    checkVerb(group, tool)
    defaultVerb(group, tool)
  },
}

const setOptions = (command: Command) =>
  command
    .argument(...nameArgument)
    .addOption(new Option('--kubeconfig <file>', 'Kubernetes: kubeconfig file').conflicts('yarn'))
    .option('--kube-context <name>', 'Kubernetes: context (default: the current one)')
    .option('--namespace <name>', 'Kubernetes: namespace for jobs')
    .option('--yarn <url>', 'YARN: URL of the ResourceManager')
    .option('--webhdfs <url>', 'YARN: URL of WebHDFS')
    .option('--user <name>', 'YARN: user, without Kerberos')
    .option('--principal <name>', 'YARN: Kerberos principal')
    .option('--keytab <file>', 'YARN: keytab of the principal')
    .option('--submitter <name>', 'Submitter: k8s, yarn or a plug-in')
    .option('--set <key=value>', 'Change a setting; an empty value removes it (repeatable)', repeated)
    .option('--credential <key=file>', "Read a plug-in's credential from a text file (repeatable)", repeated)
    .option(
      '--agent-url <url>',
      'URL at which jobs reach an agent; "" resets the list (repeatable)',
      repeated,
    )
    .option('--start-deadline <duration>', 'Time for all tasks of a job to start (default: 15m)')
    .option('--description <text>', 'Description')

function pairOf(text: string): [string, string] {
  const [key, value] = text.split(/=(.*)/s)
  if (!key || value === undefined) throw new UsageError(`Expected KEY=VALUE, but got ${plain(text)}.`)
  return [key, value]
}

async function credentialsOf({ kubeconfig, keytab, credential = [] }: SetOptions) {
  const credentials: Record<string, string> = {}
  for (const [key, file] of [...Object.entries({ kubeconfig, keytab }), ...credential.map(pairOf)])
    if (file)
      credentials[key] = await readFile(file, key === 'keytab' ? 'base64' : 'utf8').catch((error: Error) => {
        throw new UsageError(`Cannot read the ${key}: ${error.message}.`)
      })
  return Object.keys(credentials).length ? credentials : undefined
}

async function bodyOf(options: SetOptions, before?: Compute) {
  const { kubeContext: context, namespace, yarn: url, webhdfs, user, principal, startDeadline } = options
  const submitter = options.submitter ?? before?.submitter ?? (options.kubeconfig ? 'k8s' : url && 'yarn')
  if (!submitter) throw new UsageError('A new compute cluster needs --kubeconfig, --yarn or --submitter.')
  const settings = { ...before?.settings }
  const named = Object.entries({ context, namespace, url, webhdfs, user, principal })
  for (const [key, value] of [...named, ...(options.set ?? []).map(pairOf)])
    if (value !== undefined) settings[key] = value
  const start_deadline = startDeadline ? parseDuration(startDeadline) : before?.start_deadline
  if (typeof start_deadline === 'object')
    throw new UsageError('Invalid --start-deadline.', 'Use a duration such as 90s or 15m.')
  return {
    submitter,
    settings: Object.fromEntries(Object.entries(settings).filter(([, value]) => value)),
    credentials: await credentialsOf(options),
    agent_urls: options.agentUrl?.filter(Boolean) ?? before?.agent_urls,
    start_deadline,
    description: options.description,
  }
}

const describe = (compute: Compute) =>
  [
    `Name: ${compute.name}`,
    `Submitter: ${compute.submitter}`,
    `Credentials: ${compute.credential_names.join(', ') || 'none'}`,
    `Agent URLs: ${compute.agent_urls.join(', ') || "the nodes' addresses"}`,
    `Start deadline: ${formatDuration(compute.start_deadline)}`,
    'Settings:',
    ...Object.entries(compute.settings).map(([key, value]) => `  ${key}: ${value}`),
  ]
    .map((line) => `${plain(line)}\n`)
    .join('')

function checkVerb(group: Command, tool: Tool): void {
  verb(group, 'check', 'Check the permissions, network and GPUs of a compute cluster (admins only)')
    .argument(...nameArgument)
    .action((compute: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        let check: ComputeCheck = { step: '', findings: null }
        while (!check.findings) {
          const shown = check.step
          check = await client.call('computes.check', { params: { compute } })
          if (!check.findings && check.step !== shown) tool.terminal.err(`${plain(check.step)}...\n`)
        }
        const { findings } = check
        print(tool.terminal, options.output, { findings }, () =>
          findings
            .map(({ status, name, detail }) => `${status.padEnd(8)} ${plain(`${name}: ${detail}`)}\n`)
            .join(''),
        )
        if (findings.some(({ status }) => status === 'failed')) throw new Exit(1)
      }),
    )
}

const defaultText = ({ cluster }: { cluster: string }) => `Default compute cluster: ${plain(cluster)}\n`

function defaultVerb(group: Command, tool: Tool): void {
  verb(group, 'default', 'Show or set your default compute cluster')
    .argument('[name]', 'Name of the compute cluster, or "local"')
    .action((cluster: string | undefined, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const chosen = await (cluster
          ? client.call('computeDefault.set', { body: { cluster } })
          : client.call('computeDefault.get', {}))
        print(tool.terminal, options.output, chosen, () => defaultText(chosen))
      }),
    )
}
