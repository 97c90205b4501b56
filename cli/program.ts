import { Command, Option } from 'commander'
import { agentVerbs } from './verbs/agent.ts'
import { apiKeyVerbs } from './verbs/api-key.ts'
import { auditVerbs } from './verbs/audit.ts'
import { bundleVerbs } from './verbs/bundle.ts'
import { clusterVerbs, eventVerbs, nodeVerbs } from './verbs/cluster.ts'
import { completionVerb } from './verbs/completion.ts'
import { cpVerb } from './verbs/cp.ts'
import { envVerb } from './verbs/env.ts'
import { sweepVerb } from './verbs/flows.ts'
import { kernelVerbs } from './verbs/kernel.ts'
import { tensorBoardVerb } from './verbs/tensorboard.ts'
import { portForwardVerb } from './verbs/port-forward.ts'
import { experimentVerbs, shortcutVerbs } from './verbs/experiment.ts'
import { helpVerb, summaryOf } from './verbs/help.ts'
import { identityProviderVerbs } from './verbs/identity-provider.ts'
import { imageVerbs } from './verbs/image.ts'
import { loginVerbs } from './verbs/login.ts'
import { accountVerbs } from './verbs/account.ts'
import { kerberosVerbs } from './verbs/kerberos.ts'
import { mountVerbs } from './verbs/mount.ts'
import { policyVerbs } from './verbs/policy.ts'
import { resourceVerbs } from './verbs/resources.ts'
import { registryVerbs } from './verbs/registry.ts'
import { runsVerbs } from './verbs/runs.ts'
import { runtimeVerbs } from './verbs/runtime.ts'
import { queueVerbs } from './verbs/queue.ts'
import { quotaVerbs } from './verbs/quota.ts'
import { reservationVerbs } from './verbs/reservation.ts'
import { serveVerb } from './verbs/serve.ts'
import { sshVerb } from './verbs/ssh.ts'
import { sqlVerb } from './verbs/sql.ts'
import { teamVerbs } from './verbs/team.ts'
import { tokenVerbs } from './verbs/token.ts'
import { upgradeVerbs } from './verbs/upgrade.ts'
import { userVerbs } from './verbs/user.ts'
import { demoVerb, runVerb } from './verbs/run.ts'
import { usageVerbs } from './verbs/usage.ts'
import type { Tool } from './tool.ts'
import { findSubcommand } from './synonyms.ts'
import type { KindName } from '../contract/kinds/index.ts'

const help = `
Examples:
  submarine login gpu-1:7460
  submarine run --gpu 1 --image pytorch/pytorch -- python train.py
  submarine ps
  submarine notebook start --gpu 1
  submarine serve ./model.gguf --gpu 1

Environment variables:
  SUBMARINE_ADDRESS           Agent addresses to use instead of a saved login
  SUBMARINE_TOKEN             API token to use instead of a saved login
  SUBMARINE_CA                Path of the cluster's CA certificate
  SUBMARINE_CONFIG            File that stores logins
                              (default: ~/.config/submarine/config.json)
  SUBMARINE_PATIENCE_SECONDS  Seconds to wait for an agent or a leader
                              (default: 15, or 300 while following or waiting)
  NO_COLOR                    Disable coloured output

Exit codes:
  0    Success
  1    Failure
  2    Invalid usage or spec
  3    Not found
  4    Not logged in, or permission denied
  5    Conflict
  6    Cluster or node unreachable
  124  Timed out while waiting
  130  Interrupted
  141  Output closed early, such as by \`| head\`
  \`run\` and \`experiment submit --wait\` exit with the task's exit code.`

type AddCommands = (program: Command, tool: Tool) => void

/** The sections of the top-level help. A string stands for the command of that kind of resource. */
const sections: Record<string, (AddCommands | KindName)[]> = {
  'Get started': [loginVerbs, demoVerb],
  'Run jobs': [runVerb, shortcutVerbs, cpVerb, sshVerb, portForwardVerb, experimentVerbs, 'notebook'],
  Automate: [sweepVerb, 'template', 'schedule', 'notification'],
  'Track results': [runsVerbs, 'project', tensorBoardVerb, envVerb],
  'Serve models': [serveVerb, 'model', 'endpoint', apiKeyVerbs, runtimeVerbs],
  Data: ['dataset', 'volume', 'storage', 'secret', mountVerbs, sqlVerb],
  Software: ['environment', kernelVerbs, imageVerbs, registryVerbs],
  'Your account': [accountVerbs, tokenVerbs],
  Scheduling: [queueVerbs, quotaVerbs, reservationVerbs, usageVerbs, 'compute'],
  'Users and security': [userVerbs, teamVerbs, identityProviderVerbs, kerberosVerbs, policyVerbs, auditVerbs],
  Cluster: [nodeVerbs, clusterVerbs, upgradeVerbs, eventVerbs, agentVerbs, bundleVerbs],
  Other: [completionVerb, helpVerb],
}

/** Builds the command tree, from which help and shell completion are generated. */
export function createProgram(tool: Tool, version: string): Command {
  const program = new Command('submarine')
    .description('Run machine learning experiments on a cluster of your own servers')
    .version(version, '-V, --version', 'Show the version')
    .helpOption('-h, --help', 'Show help')
    .helpCommand('help [command]', 'Show help for a command')
    .configureHelp({ subcommandDescription: summaryOf })
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({
      writeOut: tool.terminal.out,
      writeErr: tool.terminal.err,
      outputError: (text, write) => write(rewordError(program, text)),
    })
    .addHelpText('after', help)
  for (const [title, entries] of Object.entries(sections)) {
    program.commandsGroup(`${title}:`)
    for (const entry of entries)
      if (typeof entry === 'string') resourceVerbs(program, tool, entry)
      else entry(program, tool)
  }
  applyConventions(program, program.name())
  return program
}

/** Shortens Commander's error messages, and suggests commands from other groups, which Commander does not. */
function rewordError(program: Command, text: string): string {
  const [, word] = /^error: unknown command '(.*?)'/.exec(text) ?? []
  const [first, second] = program.args
  const isFirstWord = word === (first === 'help' ? second : first)
  const meant = word && isFirstWord && suggestCommand(program, word)
  if (meant) return `error: unknown command '${word}'\n(Did you mean ${meant}?)\n`
  return text
    .replace(/^(error: unknown option '--json')\n/, '$1\n(Did you mean -o json?)\n')
    .replace(/^error: command-argument value '(.*)' is invalid for argument '(.*?)'\./s, "error: $2 '$1':")
    .replace(/^error: option '(?:-\w, )?(--[\w-]+).*?' argument '(.*)' is invalid\./s, "error: $1 '$2':")
    .replace("': Allowed choices are ", "': expected one of ")
}

/**
 * Finds the most likely command for an unknown first word: `exp` means `experiment`, `why` means `experiment
 * why`.
 */
function suggestCommand({ commands }: Command, word: string): string | undefined {
  const begun = commands.filter((command) => word.length > 2 && command.name().startsWith(word))
  if (begun.length === 1) return begun[0]?.name()
  const verbs = commands.flatMap((group) => {
    const verb = findSubcommand(group, word)
    return verb ? `${group.name()} ${verb.name()}` : []
  })
  return verbs.find((verb) => verb.startsWith('experiment ')) ?? verbs[0]
}

/** Marks required options in the help, and makes every usage error point to the command's help page. */
function applyConventions(command: Command, name: string): void {
  command.showHelpAfterError(`hint: See \`${name} --help\`.`)
  for (const option of command.options) if (option.mandatory) option.description += ' (required)'
  const has = (flag: string) => command.options.some(({ long }) => long === flag)
  // Accept the flag that names the default, so that users need not remember which commands wait.
  if (has('--detach')) command.addOption(new Option('--wait').conflicts('detach').hideHelp())
  else if (has('--wait')) command.addOption(new Option('-d, --detach').conflicts('wait').hideHelp())
  for (const below of command.commands) applyConventions(below, `${name} ${below.name()}`)
}
