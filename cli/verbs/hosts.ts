import type { Command } from 'commander'
import { render } from '../../contract/messages/hosts.ts'
import { counted } from '../../contract/grammar/counted.ts'
import type { Check, Installed } from '../../onboarding/index.ts'
import { Exit, exitCode } from '../failure.ts'
import type { CrewOptions } from '../hosts/host-batch.ts'
import { print } from '../output/print.ts'
import { plain, table } from '../output/table.ts'
import { agree, confirm } from '../prompt.ts'
import { type CommonOptions, connected, type Tool, verb, withOutput } from '../tool.ts'
import { nameOption, repeated } from './options.ts'

type HostOptions = CrewOptions & CommonOptions

/** It brings an SSH client and more, which no other verb needs. */
const load = () => import('../hosts/host-batch.ts')

/** From bare hosts to a cluster over SSH. */
export function hostVerbs(program: Command, cluster: Command, tool: Tool): void {
  installOptions(withOutput(cluster.command('create <hosts...>')))
    .description('make a cluster from bare hosts, over SSH: user@host …')
    .option('--name <name>', 'name of the cluster', nameOption)
    .option(
      '--admin-password-file <file>',
      "admin's password, on its first line (default: one is made and shown once)",
    )
    .action((targets: string[], options: HostOptions) => create(tool, targets, options))
  installOptions(
    verb(cluster, 'join <hosts...>', 'bring bare hosts into the cluster, over SSH: user@host …'),
  ).action((targets: string[], options: HostOptions) =>
    connected(tool, options, async ({ client }) => {
      const nodes = await (await load()).joinAll(tool.terminal, client, targets, options)
      print(tool.terminal, options.output, { items: nodes }, () => nodeLines(nodes))
    }),
  )
  const host = program.command('host').description('machines that are no nodes yet, over SSH')
  enterOptions(withOutput(host.command('check <hosts...>')))
    .description('what would keep them from being nodes, and what mends it')
    .action((targets: string[], options: HostOptions) => checkHosts(tool, targets, options))
  enterOptions(host.command('clean <host>'))
    .description('take the agent off a host, with its settings and what it has of its cluster')
    .option('--yes', 'do not ask')
    .option('--keep-data', 'keep its data, for an agent that is installed later')
    .action((target: string, options: HostOptions & { keepData?: boolean }) => clean(tool, target, options))
}

const enterOptions = (command: Command): Command =>
  command
    .option(
      '-i, --identity <file>',
      'private key to sign in with (default: the SSH agent, the usual files, a password)',
    )
    .option('--password-file <file>', "the user's password, on the first line")
    .option('--sudo-password-file <file>', 'what sudo asks for there (default: the same)')
    .option(
      '--host-key <fingerprint>',
      'SHA256:… that a host not known yet must show; may be repeated',
      repeated,
    )

const installOptions = (command: Command): Command =>
  enterOptions(command)
    .option(
      '--bundle <file>',
      'the agent to install; once for each kind of machine (default: found beside this program, or made)',
      repeated,
    )
    .option('--key <file>', 'public key that its signature must be of (default: that of this program)')
    .option('--fix', 'repair what can be repaired without ending anything')
    .option('--ignore <check>', 'go on although this check fails; may be repeated', repeated)
    .option('--yes', 'do not ask')

async function create({ terminal }: Tool, targets: string[], options: HostOptions): Promise<void> {
  const made = await (await load()).createAll(terminal, targets, options)
  print(terminal, options.output, made, () => nodeLines(made.nodes))
  const name = plain(made.cluster.name)
  const more =
    made.nodes.length < 3 ? ' From three hosts on, any one may fail: submarine cluster join user@host' : ''
  terminal.err(
    `The cluster ${name} has ${counted(made.nodes.length, 'node')}, and you are signed in to it as admin.${more}\n`,
  )
  terminal.err(`Console: ${made.origin}\nTry it:  submarine run --image debian:stable-slim -- echo hello\n`)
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
  if (failed.length) throw new Exit(exitCode.failure, `error: ${counted(failed.length, 'check')} failed\n`)
}

async function clean(
  { terminal }: Tool,
  target: string,
  options: HostOptions & { keepData?: boolean },
): Promise<void> {
  const crew = await load()
  const question = async () => {
    const { what } = await crew.presence(terminal, target, options)
    return confirm(
      terminal,
      `${plain(target)}: ${plain(render(what))}. Tasks that run there go on and keep their GPUs: stop them first. Take all of it away?`,
    )
  }
  await agree(terminal, 'host clean', { yes: options.yes, question })
  await crew.cleanHost(terminal, target, options, !options.keepData)
  terminal.err(
    `Nothing of submarine is left on ${plain(target)}${options.keepData ? ' but its data' : ''}.\n`,
  )
}
