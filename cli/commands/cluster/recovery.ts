import type { Command } from 'commander'
import path from 'node:path'
import { categoryLabel } from '../../../contract/cluster/data.ts'
import { counted } from '../../../contract/grammar/counted.ts'
import type { Recovered, RecoveryPlan, Restored } from '../../../contract/cluster/recovery.ts'
import { print } from '../../output/print.ts'
import { plain, properties, table } from '../../output/table.ts'
import { requireConfirmation, confirmByTyping, confirmationRequired, yesOption } from '../../prompt.ts'
import { type CommonOptions, type Tool, withOutput } from '../../tool.ts'
import { knownPassphrase, type PassphraseOptions, passphraseOption } from './backup.ts'
import { readingBackup, type SourceOptions, withBackupSource } from './full-backup.ts'
import { hostPortOption } from '../options.ts'
import { nameOption } from '../schema-options.ts'

/** The data directory of the installed service. */
const serviceData = '/var/lib/submarine'

interface RestoreOptions extends SourceOptions, PassphraseOptions {
  data: string
  storeDir?: string
  name?: string
  advertise?: string
  newCluster?: boolean
}

interface RecoverOptions extends Pick<CommonOptions, 'output'> {
  fromData: string
  yes?: boolean
}

/**
 * Adds `cluster restore` and `cluster recover`, which run offline on a host after the cluster or its quorum is
 * lost.
 */
export function recoveryVerbs(cluster: Command, tool: Tool): void {
  passphraseOption(withOutput(withBackupSource(cluster.command('restore'))))
    .description(
      "Restore a cluster from a backup (offline)\n\nRun this on the host that will be the first node. It creates that node's data directory.",
    )
    .option('--data <dir>', 'Data directory to create', serviceData)
    .option(
      '--store-dir <dir>',
      'Directory for stored files, working directories, volumes and caches (default: the data directory)',
    )
    .option('--name <name>', 'Node name (default: the hostname)', nameOption)
    .option('--advertise <host:port>', 'Address that other nodes will use to reach this one', hostPortOption)
    .option(
      '--new-cluster',
      'Restore as a separate cluster that can run alongside the original, with a new CA and no logins',
    )
    .addHelpText('after', restoreHelp)
    .action((file: string, options: RestoreOptions) => restore(tool, file, options))
  withOutput(cluster.command('recover'))
    .description('Recover a cluster from one surviving node after losing quorum (offline)')
    .requiredOption('--from-data <dir>', 'Data directory of the surviving node (stop its agent first)')
    .option(...yesOption)
    .addHelpText('after', recoverHelp)
    .action((options: RecoverOptions) => recover(tool, options))
}

const restoreHelp = `
If a node still has its data, use \`cluster recover\` instead, which keeps the
work since the backup.

Users, experiments and events are restored. Tasks that were running are marked
as failed, and the other nodes must join again. Only a full
backup restores stored data, such as logs, outputs, images and models.

Never start the old nodes with their old data directories again, unless you
used --new-cluster.`

const recoverHelp = `
Use this only if a majority of voters is permanently lost, for example because
their disks failed. If they might come back, wait for them.

Changes that had not reached this node are lost. Uncommitted changes in this
node's log take effect. Never start the lost nodes with their old data
directories again: they would continue as the old cluster.`

async function restore(tool: Tool, file: string, options: RestoreOptions): Promise<void> {
  const { terminal } = tool
  const { name, advertise, newCluster = false } = options
  const passphrase = await knownPassphrase(terminal, options)
  const agent = await tool.loadAgent()
  const restored = await readingBackup(tool, file, options, (at, how) =>
    agent.restoreBackup({
      ...how,
      file: at,
      passphrase,
      data: path.resolve(terminal.cwd, options.data),
      ...(options.storeDir && { storeDir: path.resolve(terminal.cwd, options.storeDir) }),
      newCluster,
      ...(name ? { name } : {}),
      ...(advertise ? { advertise } : {}),
    }),
  )
  print(terminal, options.output, restored, () => restoredText(restored))
  terminal.err(
    (Object.keys(restored.missing).length
      ? 'Data that the backup could not provide is marked as missing. Import or upload it again.\n'
      : '') +
      nextSteps(options.data, restored.same_authority) +
      'Retention rules and scheduled backups are off. Set them when you have checked the data.\n' +
      (newCluster
        ? 'The original cluster is not affected, and its nodes can keep running.\n'
        : 'Never start the old nodes with their old data directories again.\n'),
  )
}

const nextSteps = (data: string, sameCa: boolean) =>
  (path.resolve(data) === serviceData
    ? 'Next, start the agent:\n  sudo systemctl enable --now submarine\n'
    : `Next, start the agent with your usual options:\n  submarine agent start --data ${data}\n`) +
  'Then log in as an admin, and add each other host again:\n' +
  "  submarine cluster host clean USER@HOST   # deletes the old node's data\n" +
  '  submarine cluster join USER@HOST --fix\n' +
  (sameCa ? '' : 'The cluster has a new CA. Log in again in the console and with `submarine login HOST`.\n')

function restoredText(restored: Restored): string {
  const { cluster } = restored
  return properties([
    ['cluster', `${plain(cluster.name)} (${cluster.id})`],
    ['node', `${plain(restored.name)} (${restored.node})`],
    ['backup created', plain(restored.taken_at)],
    ['contents', `${counted(restored.users, 'user')}, ${counted(restored.experiments, 'experiment')}`],
    [
      'missing data',
      Object.entries(restored.missing)
        .map(([category, count]) => `${categoryLabel(category)}: ${count}`)
        .join(', ') || 'none',
    ],
    ['must rejoin', plain(restored.lost_nodes.join(', ')) || 'none'],
    ['failed tasks', taskList(restored.failed_tasks)],
  ])
}

const taskList = (tasks: readonly string[]) => plain(tasks.join(', ')) || 'none'

async function recover(tool: Tool, options: RecoverOptions): Promise<void> {
  const { terminal } = tool
  if (!options.yes && !terminal.interactive) throw confirmationRequired('cluster recover')
  const agent = await tool.loadAgent()
  const opened = await agent.openRecovery(path.resolve(terminal.cwd, options.fromData))
  if ('finished' in opened) {
    terminal.err(`Completed an interrupted recovery. The previous data is saved in ${opened.finished}\n`)
    return terminal.err(nextSteps(options.fromData, true))
  }
  try {
    terminal.err(planText(opened.plan))
    const { name } = opened.plan.cluster
    const question = () => confirmByTyping(terminal, `To continue, type the cluster name (${name}):`, name)
    await requireConfirmation(terminal, 'cluster recover', { yes: options.yes, question })
    const recovered = await opened.carryOut()
    print(terminal, options.output, recovered, () => recoveredText(recovered))
    const lost = lostCredentialsText(opened.plan)
    terminal.err(nextSteps(options.fromData, opened.plan.same_authority) + (lost && `${lost}\n`))
  } finally {
    await opened.close()
  }
}

/** Printed both before and after the recovery. */
const lostCredentialsText = ({ set_again: lost }: RecoveryPlan): string =>
  lost.length
    ? `These were encrypted with the lost cluster key and must be set again: ${plain(lost.join(', '))}.`
    : ''

function planText(plan: RecoveryPlan): string {
  const { cluster, members, uncertain } = plan
  const head = properties([
    ['cluster', `${plain(cluster.name)} (${plain(cluster.id)})`],
    ['this node', `${plain(plan.name)} (${plain(plan.node)}), ${plan.role}`],
    ['last write', plan.last_written],
    ['log', `ends at entry ${plan.index} of term ${plan.term}`],
    ['contents', `${counted(plan.users, 'user')}, ${counted(plan.experiments, 'experiment')}`],
    ['tasks that continue', taskList(plan.running_here)],
    ['tasks that will fail', taskList(plan.running_elsewhere)],
  ])
  const list = table(
    [
      { title: 'MEMBER', cell: (m) => plain(m.name) + (m.here ? ' (this node)' : '') },
      { title: 'ID', cell: (m) => plain(m.node) },
      { title: 'ROLE', cell: (m) => plain(m.role) },
      { title: 'ADDRESS', cell: (m) => plain(m.address) },
    ],
    members,
  )
  const others = members.filter((m) => !m.here).map((m) => plain(m.name))
  return [
    head,
    '',
    list,
    'This node will become the only member, and the cluster will get a new ID.',
    others.length ? `Nodes to be removed: ${others.join(', ')}.` : '',
    `Possible data loss: all changes committed after ${plan.last_written}, and any that had not reached this node.`,
    uncertain > 0 ? `Log entries that may never have been committed but will take effect: ${uncertain}.` : '',
    plan.same_authority
      ? ''
      : 'This node was not a voter and does not have the cluster key. The cluster will get a new CA, and users must log in again.',
    lostCredentialsText(plan),
    'Never start the lost nodes with their old data directories again.',
    '',
  ]
    .filter((line, at, all) => line !== '' || all[at - 1] !== '')
    .join('\n')
}

function recoveredText(recovered: Recovered): string {
  const { cluster } = recovered
  return properties([
    ['cluster', `${plain(cluster.name)} (${cluster.id})`],
    ['only member', `${plain(recovered.name)} (${recovered.node})`],
    ['removed nodes', plain(recovered.lost_nodes.join(', ')) || 'none'],
    ['failed tasks', taskList(recovered.failed_tasks)],
    ['previous data', plain(recovered.aside)],
  ])
}
