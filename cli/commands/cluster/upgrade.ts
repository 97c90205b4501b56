import { openAsBlob } from 'node:fs'
import { stat } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { Command } from 'commander'
import { counted } from '../../../contract/grammar/counted.ts'
import type { CallOutput, Client } from '../../../contract/api/client.ts'
import type { Release, Upgrade } from '../../../contract/cluster/upgrade.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { Exit, exitCode, UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { ProgressLine } from '../../output/progress.ts'
import { type Column, plain, properties, table } from '../../output/table.ts'
import { withReadProgress } from '../../connection/read-progress.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { approvedRelease, type TrustOptions } from './release-trust.ts'
import { download } from './upgrade-file.ts'

type Waiting = CommonOptions & { wait?: boolean }

export function upgradeVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const upgrade = parent.command('upgrade').description('Upgrade the agents without stopping tasks')
  importVerb(upgrade, tool)
  readVerb(upgrade, 'list', 'List imported releases').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const found = await client.call('releases.list', { query: consistencyOf(options) })
      print(terminal, options.output, found, () => releaseTable(found.items))
    }),
  )
  verb(
    upgrade,
    'download <version> <file>',
    'Download a file from a release, such as the desktop app installer',
  )
    .option('--to <path>', "Destination path (default: the file's name in the working directory)")
    .action((version: string, file: string, options: CommonOptions & { to?: string }) =>
      connected(tool, options, async ({ client }) => {
        const to = path.resolve(terminal.cwd, options.to ?? path.basename(file))
        const { items } = await client.call('releases.list', {}).catch(() => ({ items: [] as Release[] }))
        const sha256 = items
          .find((one) => one.version === version)
          ?.files.find(({ name }) => name === file)?.sha256
        const params = { release: version, file }
        const written = await download(await client.raw('releases.file', { params }), to, sha256)
        print(
          terminal,
          options.output,
          written,
          () => `${to}: ${formatBytes(written.bytes)}, SHA-256 ${written.sha256}\n`,
        )
      }),
    )
  verb(
    upgrade,
    'start <version>',
    'Start a rolling upgrade\n\nAgents are upgraded one at a time. Tasks keep running.',
  )
    .option('--wait', 'Wait until all agents are upgraded')
    .action((version: string, options: Waiting) =>
      act(tool, options, (client) => client.call('upgrade.start', { body: { version } })),
    )
  readVerb(upgrade, 'status', "Show the upgrade progress and each agent's version").action(
    (options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const now = await client.call('upgrade.get', { query: consistencyOf(options) })
        print(terminal, options.output, now, () => statusText(now))
      }),
  )
  verb(upgrade, 'pause', 'Pause the upgrade after the current agent').action((options: Waiting) =>
    act(tool, options, (client) => client.call('upgrade.pause', {})),
  )
  verb(upgrade, 'resume', 'Resume a paused upgrade')
    .option('--wait', 'Wait until all agents have finished')
    .action((options: Waiting) => act(tool, options, (client) => client.call('upgrade.resume', {})))
  verb(upgrade, 'rollback', 'Roll back the agents to their previous version, one at a time')
    .option('--wait', 'Wait until all agents have finished')
    .action((options: Waiting) => act(tool, options, (client) => client.call('upgrade.rollback', {})))
  describeArguments(upgrade, {
    version: 'Version from `submarine cluster upgrade list`',
    file: 'File name from `submarine cluster upgrade list`',
  })
}

function importVerb(upgrade: Command, tool: Tool): void {
  const { terminal } = tool
  verb(upgrade, 'import', 'Import a release into the cluster')
    .argument('<file>', 'Release archive (submarine-release-VERSION.tar)')
    .option(
      '--trust <file>',
      "Trust this public key of the release's publisher, once the nodes run the release",
    )
    .option(
      '--old-key <file>',
      'Approve --trust with the private key that the nodes trust now; it is not uploaded',
    )
    .action(async (given: string, options: CommonOptions & TrustOptions) => {
      const file = path.resolve(terminal.cwd, given)
      if (!(await stat(file).catch(() => undefined))?.isFile())
        throw new UsageError(`File ${given} not found.`)
      const blob = await approvedRelease(terminal, await openAsBlob(file), options)
      await connected(tool, options, async ({ client }) => {
        const progress = new ProgressLine(terminal, 'Uploading')
        const body = withReadProgress(blob, (bytes) => progress.update(bytes, blob.size))
        const response = await client.raw('releases.import', {}, body).finally(() => progress.clear())
        const imported = (await response.json()) as CallOutput<'releases.import'>
        print(
          terminal,
          options.output,
          imported,
          () =>
            `${plain(imported.version)}: ${counted(imported.files.length, 'file')}, ${formatBytes(imported.bytes)} on ${counted(imported.copies, 'node')}\n`,
        )
        if (options.trust)
          terminal.err(
            `Each node trusts ${options.trust} instead of the old key once it is upgraded. Run: submarine cluster upgrade start ${plain(imported.version)}\n`,
          )
      })
    })
}

async function act(
  tool: Tool,
  options: Waiting,
  change: (client: Client) => Promise<Upgrade>,
): Promise<void> {
  const { terminal } = tool
  await connected(tool, options, async ({ client }) => {
    let now = await change(client)
    let lastLine = ''
    while (options.wait && now.state === 'running') {
      const line = now.message ?? ''
      if (line && line !== lastLine) terminal.err(`${plain(line)}\n`)
      lastLine = line
      await pause(1000)
      now = await client.call('upgrade.get', {})
    }
    print(terminal, options.output, now, () => statusText(now))
    if (options.wait && now.state !== 'done')
      throw new Exit(exitCode.failure, `error: The upgrade did not complete (state: ${now.state}).\n`)
  })
}

function releaseTable(items: readonly Release[]): string {
  const columns: Column<Release>[] = [
    { title: 'VERSION', cell: ({ version }) => plain(version) },
    { title: 'UPGRADES FROM', cell: ({ upgrades_from }) => `${plain(upgrades_from)} and newer` },
    { title: 'SIZE', cell: ({ bytes }) => formatBytes(bytes) },
    { title: 'REPLICAS', cell: ({ copies }) => String(copies) },
    { title: 'IMPORTED', cell: ({ imported_at, imported_by }) => `${imported_at} by ${plain(imported_by)}` },
    { title: 'FILES', cell: ({ files }) => files.map(({ name }) => plain(name)).join(', ') },
  ]
  return table(columns, items)
}

function statusText({ state, direction, version, message, no_way_back, nodes }: Upgrade): string {
  const what =
    version === null ? 'none' : `${direction === 'back' ? 'rollback from' : 'to'} ${version}: ${state}`
  const columns: Column<Upgrade['nodes'][number]>[] = [
    { title: 'NODE', cell: ({ name }) => plain(name) },
    { title: 'VERSION', cell: ({ version }) => plain(version ?? '-') },
    { title: 'PREVIOUS', cell: ({ before }) => plain(before ?? '-') },
    { title: 'UPGRADE', cell: ({ state }) => state ?? '-' },
    { title: 'SELF-UPGRADE', cell: ({ by_itself }) => (by_itself ? 'yes' : 'no') },
  ]
  const head = properties([
    ['upgrade', plain(what)],
    ...(message === null ? [] : [['message', plain(message)] as const]),
    ['can roll back', no_way_back === null ? 'yes' : `no: ${plain(no_way_back)}`],
  ])
  return `${head}\n${table(columns, nodes)}`
}
