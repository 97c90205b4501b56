import { Command } from 'commander'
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
  \`run\` and \`experiment submit --wait\` exit with the task's exit code.`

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
  program.commandsGroup('Login commands:')
  loginVerbs(program, tool)
  accountVerbs(program, tool)
  envVerb(program, tool)
  program.commandsGroup('Workload commands:')
  runVerb(program, tool)
  sweepVerb(program, tool)
  serveVerb(program, tool)
  sqlVerb(program, tool)
  shortcutVerbs(program, tool)
  cpVerb(program, tool)
  portForwardVerb(program, tool)
  sshVerb(program, tool)
  tensorBoardVerb(program, tool)
  demoVerb(program, tool)
  experimentVerbs(program, tool)
  runsVerbs(program, tool)
  imageVerbs(program, tool)
  registryVerbs(program, tool)
  runtimeVerbs(program, tool)
  kernelVerbs(program, tool)
  policyVerbs(program, tool)
  mountVerbs(program, tool)
  kerberosVerbs(program, tool)
  resourceVerbs(program, tool)
  program.commandsGroup('Scheduling commands:')
  queueVerbs(program, tool)
  quotaVerbs(program, tool)
  reservationVerbs(program, tool)
  usageVerbs(program, tool)
  program.commandsGroup('Access commands:')
  userVerbs(program, tool)
  teamVerbs(program, tool)
  tokenVerbs(program, tool)
  apiKeyVerbs(program, tool)
  identityProviderVerbs(program, tool)
  program.commandsGroup('Cluster commands:')
  nodeVerbs(program, tool)
  clusterVerbs(program, tool)
  upgradeVerbs(program, tool)
  eventVerbs(program, tool)
  auditVerbs(program, tool)
  agentVerbs(program, tool)
  bundleVerbs(program, tool)
  program.commandsGroup('Other commands:')
  completionVerb(program, tool)
  helpVerb(program)
  addHelpHints(program, program.name())
  return program
}

/** Shortens Commander's error messages, and suggests commands from other groups, which Commander does not. */
function rewordError(program: Command, text: string): string {
  const [, word] = /^error: unknown command '(.*?)'/.exec(text) ?? []
  const [first, second] = program.args
  const group = program.commands.find((command) => command.name() === (first === 'help' ? second : first))
  const meant = word && (group ? findSubcommand(group, word) : suggestCommand(program, word))
  if (meant) return `error: unknown command '${word}'\n(Did you mean ${meant}?)\n`
  return text
    .replace(/^(error: unknown option '--json')\n/, '$1\n(Did you mean -o json?)\n')
    .replace(/^error: command-argument value '(.*)' is invalid for argument '(.*?)'\./s, "error: $2 '$1':")
    .replace(/^error: option '(?:-\w, )?(--[\w-]+).*?' argument '(.*)' is invalid\./s, "error: $1 '$2':")
    .replace("': Allowed choices are ", "': expected one of ")
}

/** Maps command names from Docker, Slurm and other tools to ours. */
const synonyms: Readonly<Record<string, readonly string[]>> = {
  ls: ['list'],
  ps: ['list'],
  squeue: ['list'],
  show: ['get'],
  inspect: ['get'],
  describe: ['get'],
  rm: ['delete', 'remove', 'revoke'],
  remove: ['delete'],
  delete: ['remove', 'revoke'],
  kill: ['stop'],
  cancel: ['stop'],
  scancel: ['stop'],
  sbatch: ['submit'],
  create: ['set'],
  add: ['create', 'set'],
  update: ['edit', 'set'],
}

/** Finds the subcommand that a word stands for: `team create` means `team set`. */
function findSubcommand(group: Command, word: string): string | undefined {
  const names = group.commands.map((command) => command.name())
  const verb = [word, ...(synonyms[word] ?? [])].find((name) => names.includes(name))
  return verb && `${group.name()} ${verb}`
}

/**
 * Finds the most likely command for an unknown first word: `exp` means `experiment`, `why` means `experiment
 * why`.
 */
function suggestCommand({ commands }: Command, word: string): string | undefined {
  const begun = commands.filter((command) => word.length > 2 && command.name().startsWith(word))
  if (begun.length === 1) return begun[0]?.name()
  const verbs = commands.flatMap((command) => findSubcommand(command, word) ?? [])
  return verbs.find((verb) => verb.startsWith('experiment ')) ?? verbs[0]
}

/** Marks required options in the help, and makes every usage error point to the command's help page. */
function addHelpHints(command: Command, name: string): void {
  command.showHelpAfterError(`hint: See \`${name} --help\`.`)
  for (const option of command.options) if (option.mandatory) option.description += ' (required)'
  for (const below of command.commands) addHelpHints(below, `${name} ${below.name()}`)
}
