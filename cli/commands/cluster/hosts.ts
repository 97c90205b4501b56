import type { Command } from 'commander'
import { render } from '../../../contract/messages/hosts.ts'
import { counted } from '../../../contract/grammar/counted.ts'
import type { Check, Installed } from '../../../onboarding/index.ts'
import { Exit, exitCode } from '../../failure.ts'
import type { HostBatchOptions } from '../../hosts/host-batch.ts'
import { readStoreDir } from '../../hosts/store-dir.ts'
import { createdSummary } from '../../hosts/summary.ts'
import { print } from '../../output/print.ts'
import { plain, table } from '../../output/table.ts'
import { requireConfirmation, confirm, yesOption } from '../../prompt.ts'
import { type CommonOptions, connected, type Tool, verb, withOutput } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { repeated } from '../options.ts'
import { nameOption } from '../schema-options.ts'

type HostOptions = HostBatchOptions & CommonOptions

/** Loaded on demand, because no other command needs the SSH client. */
const load = () => import('../../hosts/host-batch.ts')

/** Adds the commands that work on hosts: `cluster create`, `cluster join` and `cluster host`. */
export function hostVerbs(cluster: Command, tool: Tool): void {
  installOptions(withOutput(cluster.command('create [hosts...]')))
    .description(
      'Create a cluster on this machine, or on hosts over SSH\n\nWithout hosts, the agent is installed on this machine. Otherwise the first host creates the cluster and the others join it. After a failure, run the command again to resume, or `cluster host clean` to undo.',
    )
    .option(...advertiseOption)
    .option('--name <name>', 'Cluster name (default: lab)', nameOption)
    .option(
      '--admin-password-file <file>',
      'Read the admin password from the first line of this file (default: generate one and show it)',
    )
    .addHelpText(
      'after',
      '\nExamples:\n  sudo submarine cluster create --fix\n  submarine cluster create ana@gpu-1 ana@gpu-2 ana@gpu-3',
    )
    .action((targets: string[], options: HostOptions) => create(tool, targets, options))
  installOptions(
    verb(cluster, 'join <hosts...>', 'Add hosts to the cluster by installing its agent over SSH'),
  )
    .option(
      '--tie-breaker',
      'Add a small machine that only votes, so that two servers tolerate the failure of either',
    )
    .action((targets: string[], options: HostOptions) =>
      connected(tool, options, async (connection) => {
        const nodes = await (await load()).joinAll(tool.terminal, connection, targets, options)
        print(tool.terminal, options.output, { items: nodes }, () => nodeLines(nodes))
      }),
    )
  const host = cluster.command('host').description('Check and clean up this machine, or hosts over SSH')
  sshOptions(withOutput(host.command('check [hosts...]')))
    .description('Check that hosts meet the requirements for a node, and suggest fixes')
    .option(...advertiseOption)
    .option(...fixOption)
    .option(...storeOption)
    .option('--tie-breaker', 'Check only the requirements for a tie-breaker')
    .action((targets: string[], options: HostOptions) => checkHosts(tool, targets, options))
  sshOptions(host.command('clean [hosts...]'))
    .description('Uninstall the agent from hosts, and delete its settings, data and firewall rules')
    .option(...yesOption)
    .option('--keep-data', 'Keep the data and store directories for a later installation')
    .action((targets: string[], options: HostOptions) => clean(tool, targets, options))
  const hosts = 'SSH destinations, such as user@host or an alias from ~/.ssh/config'
  describeArguments(cluster, { hosts })
  describeArguments(host, { hosts: `${hosts} (default: this machine)` })
}

const fixOption = ['--fix', 'Fix failed checks automatically where this does not interrupt anything'] as const

const advertiseOption = [
  '--advertise <ip>',
  'Without hosts: the address at which users and other nodes reach this machine (default: its only one)',
] as const

const storeOption = [
  '--store-dir <dir>',
  "Directory for stored files, working directories, volumes and caches (default: on each host's largest suitable file system)",
  readStoreDir,
] as const

const sshOptions = (command: Command): Command =>
  command
    .option(
      '-i, --identity <file>',
      'SSH private key (default: try ssh-agent and the keys that ssh uses, then a password)',
    )
    .option('--password-file <file>', 'Read the SSH password from the first line of this file')
    .option(
      '--sudo-password-file <file>',
      'Read the sudo password from the first line of this file (default: the SSH password)',
    )
    .option(
      '--host-key <fingerprint>',
      'Trust a new host whose key has this SHA256:… fingerprint (repeatable)',
      repeated,
    )

const installOptions = (command: Command): Command =>
  sshOptions(command)
    .option(
      '--bundle <file>',
      "Agent package to install, one per platform (repeatable; default: the cluster's agent, or for a new cluster this program's)",
      repeated,
    )
    .option(
      '--key <file>',
      "Public key that verifies --bundle, such as submarine-release.pub (default: this program's release key)",
    )
    .option(...storeOption)
    .option(...fixOption)
    .option('--ignore <check>', 'Continue even if this check fails (repeatable)', repeated)
    .option(...yesOption)

async function create(tool: Tool, targets: string[], options: HostOptions): Promise<void> {
  const { shareLogin, withOwnConfig } = await import('../../hosts/sudo-user.ts')
  const terminal = withOwnConfig(tool.terminal)
  const made = await (await load()).createAll(terminal, targets, options)
  await shareLogin(terminal, made.cluster.id)
  print(terminal, options.output, made, () => nodeLines(made.nodes))
  const { checkNewCluster, offerPytorch } = await import('../../doctor/checks.ts')
  const results = await checkNewCluster(terminal, made.cluster.id)
  // The password comes first, so that interrupting the long test does not lose it.
  terminal.err(createdSummary(made, options.adminPasswordFile))
  if (await offerPytorch(terminal, results, options.yes))
    await checkNewCluster(terminal, made.cluster.id, { pytorch: true })
}

const nodeLines = (nodes: readonly Installed[]): string =>
  table<Installed>(
    [
      { title: 'NODE', cell: (node) => plain(node.name) },
      { title: 'ID', cell: (node) => node.node },
      { title: 'ADDRESS', cell: (node) => node.address },
    ],
    nodes,
  )

async function checkHosts({ terminal }: Tool, targets: string[], options: HostOptions): Promise<void> {
  const items = await (await load()).checkAll(terminal, targets, options)
  const inEnglish = (check: Check) => ({
    ...check,
    what: render(check.what),
    why: check.why && render(check.why),
  })
  const rendered = items.map(({ host, checks }) => ({ host, checks: checks.map(inEnglish) }))
  if (options.output !== 'table') print(terminal, options.output, { items: rendered }, () => '')
  const failed = items.flatMap(({ checks }) => checks).filter(({ state }: Check) => state === 'failed')
  if (!failed.length) return
  const hint = (await import('../../hosts/preflight.ts')).failureHint(failed, options.fix)
  throw new Exit(exitCode.failure, `error: ${counted(failed.length, 'check')} failed.\nhint: ${hint}\n`)
}

async function clean(
  { terminal }: Tool,
  targets: string[],
  options: HostOptions & { keepData?: boolean },
): Promise<void> {
  const question = `Uninstall the agent${options.keepData ? '' : ' and delete all its data'}?`
  const warning = `Stop all tasks first, or they keep running and hold their GPUs. ${question}`
  await (
    await load()
  ).cleanAll(terminal, targets, options, (agents) =>
    requireConfirmation(terminal, 'cluster host clean', {
      yes: options.yes,
      question: () => confirm(terminal, `${agents} ${warning}`),
    }),
  )
}
