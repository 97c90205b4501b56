import { Argument, type Command } from 'commander'
import {
  ContainerPolicy,
  imageActions,
  imageSubjects,
  infinibandDirectory,
} from '../../../contract/cluster/policy.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain, properties } from '../../output/table.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { checkSettings, readYaml } from '../../spec/read.ts'

export function policyVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const policy = parent
    .command('policy')
    .description('Manage container access to host paths, devices, privileges and the network')
  readVerb(
    policy,
    'get',
    'Show the container policy\n\nBy default, containers have no access to the host.',
  ).action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const now = await client.call('policy.get', { query: consistencyOf(options) })
      print(terminal, options.output, now, () => policyText(now))
    }),
  )
  verb(policy, 'set', 'Replace the container policy')
    .option(
      '-f, --file <file>',
      'YAML or JSON file in the format of `admin policy get -o yaml` (- for stdin)',
    )
    .argument('[file]', 'Same as --file')
    .action(
      async (given: string | undefined, { file = given, ...options }: CommonOptions & { file?: string }) => {
        if (!file) throw new UsageError('No policy specified.', 'Use --file.')
        const body = checkSettings(ContainerPolicy, (await readYaml(terminal, file)).input, file)
        await connected(tool, options, async ({ client }) => {
          const now = await client.call('policy.set', { body })
          print(terminal, options.output, now, () => policyText(now))
        })
      },
    )
  verb(policy, 'allow', 'Allow the host network, InfiniBand, system packages, Dockerfiles or image pushes')
    .addArgument(
      new Argument('<access>', 'Access to allow').choices(['host-network', 'infiniband', ...imageActions]),
    )
    .argument('<subject>', 'user:NAME, team:NAME, or "*" for all users')
    .action((access: string, subject: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const before = await client.call('policy.get', { query: { consistency: 'strong' } })
        const now = await client.call('policy.set', { body: allowing(before, access, subject) })
        print(terminal, options.output, now, () => policyText(now))
      }),
    )
}

function allowing(policy: ContainerPolicy, access: string, subject: string): ContainerPolicy {
  const added = (subjects: readonly string[]) => [...new Set([...subjects, subject])]
  if (access === 'host-network') return { ...policy, host_network: added(policy.host_network) }
  const action = imageActions.find((one) => one === access)
  if (action) return { ...policy, [action]: added(imageSubjects(policy, action)) }
  const rules = policy.devices.filter(({ path }) => path === infinibandDirectory)
  const rule = { path: infinibandDirectory, for: added(rules.flatMap((one) => one.for)) }
  return { ...policy, devices: [...policy.devices.filter((one) => !rules.includes(one)), rule] }
}

function policyText({
  mounts,
  devices,
  capabilities,
  host_network,
  root,
  network,
  ...images
}: ContainerPolicy): string {
  const whose = (subjects: readonly string[]) => subjects.map(plain).join(', ') || 'no users'
  const lines = (rules: readonly { readonly what: string; readonly for: readonly string[] }[]) =>
    rules.map((rule) => `${plain(rule.what)} for ${whose(rule.for)}`).join('; ') || 'none'
  return properties([
    [
      'host paths',
      lines(mounts.map((rule) => ({ ...rule, what: rule.path + (rule.read_only ? '' : ' (read-write)') }))),
    ],
    ['devices', lines(devices.map((rule) => ({ ...rule, what: rule.path })))],
    ['capabilities', lines(capabilities.map((rule) => ({ ...rule, what: rule.name })))],
    ['host network', whose(host_network)],
    ['run as root', whose(root)],
    ...imageActions.map((action): [string, string] => [
      action,
      whose(['admins', ...imageSubjects(images, action)]),
    ]),
    [
      'denied destinations',
      ['NFS ports', 'link-local addresses', ...(network?.deny ?? [])].map(plain).join(', '),
    ],
    ['allowed destinations', [...(network?.allow ?? []), 'all that are not denied'].map(plain).join(', ')],
  ])
}
