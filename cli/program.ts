import { Command } from 'commander'
import { agentVerbs } from './verbs/agent.ts'
import { auditVerbs } from './verbs/audit.ts'
import { bundleVerbs } from './verbs/bundle.ts'
import { clusterVerbs, eventVerbs, nodeVerbs } from './verbs/cluster.ts'
import { completionVerb } from './verbs/completion.ts'
import { experimentVerbs } from './verbs/experiment.ts'
import { helpVerb } from './verbs/help.ts'
import { identityProviderVerbs } from './verbs/identity-provider.ts'
import { imageVerbs } from './verbs/image.ts'
import { loginVerbs } from './verbs/login.ts'
import { meVerbs } from './verbs/me.ts'
import { kerberosVerbs } from './verbs/kerberos.ts'
import { policyVerbs } from './verbs/policy.ts'
import { resourceVerbs } from './verbs/resources.ts'
import { registryVerbs } from './verbs/registry.ts'
import { queueVerbs } from './verbs/queue.ts'
import { quotaVerbs } from './verbs/quota.ts'
import { reservationVerbs } from './verbs/reservation.ts'
import { teamVerbs } from './verbs/team.ts'
import { tokenVerbs } from './verbs/token.ts'
import { upgradeVerbs } from './verbs/upgrade.ts'
import { userVerbs } from './verbs/user.ts'
import { demoVerb, runVerb } from './verbs/run.ts'
import { usageVerbs } from './verbs/usage.ts'
import type { Tool } from './tool.ts'

const help = `
Exit codes: 0 done, 1 failed, 2 wrong usage or spec, 3 not found, 4 not signed in or not allowed, 5 conflict,
6 no agent reachable, 124 wait timed out, 130 interrupted. \`run\` and \`submit --wait\` end with the task's own code.

Environment: SUBMARINE_ADDRESS, SUBMARINE_TOKEN, SUBMARINE_CA stand in for a sign-in; SUBMARINE_CONFIG names the file
that keeps sign-ins; NO_COLOR switches colour off. SUBMARINE_PATIENCE_SECONDS: how long an
agent or a leader is waited for (default: 15; where something is followed to its end, 300).`

/** The whole command tree; completion and help are made from it. */
export function createProgram(tool: Tool, version: string): Command {
  const program = new Command('submarine')
    .description('experiments on a cluster of your own hosts')
    .version(version)
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({
      writeOut: tool.terminal.out,
      writeErr: tool.terminal.err,
      outputError: (text, write) => write(inOurWords(program, text)),
    })
    .addHelpText('after', help)
  loginVerbs(program, tool)
  meVerbs(program, tool)
  runVerb(program, tool)
  demoVerb(program, tool)
  experimentVerbs(program, tool)
  nodeVerbs(program, tool)
  imageVerbs(program, tool)
  registryVerbs(program, tool)
  policyVerbs(program, tool)
  kerberosVerbs(program, tool)
  resourceVerbs(program, tool)
  queueVerbs(program, tool)
  quotaVerbs(program, tool)
  reservationVerbs(program, tool)
  usageVerbs(program, tool)
  userVerbs(program, tool)
  teamVerbs(program, tool)
  tokenVerbs(program, tool)
  identityProviderVerbs(program, tool)
  clusterVerbs(program, tool)
  upgradeVerbs(program, tool)
  eventVerbs(program, tool)
  auditVerbs(program, tool)
  agentVerbs(program, tool)
  bundleVerbs(program, tool)
  completionVerb(program, tool)
  helpVerb(program)
  tellHelp(program, program.name())
  return program
}

/** Commander calls what stands behind a command a command-argument, and knows a command only at its own place. */
function inOurWords(program: Command, text: string): string {
  const [, word] = /^error: unknown command '(.*?)'/.exec(text) ?? []
  const [first, second] = program.args
  const group = program.commands.find((command) => command.name() === (first === 'help' ? second : first))
  const meant = word && (group ? verbOf(group, word) : placeOf(program, word))
  if (meant) return `error: unknown command '${word}'\n(Did you mean ${meant}?)\n`
  return text
    .replace(/^(error: unknown option '--json')\n/, '$1\n(Did you mean -o json?)\n')
    .replace(/^error: command-argument value '(.*)' is invalid for argument '(.*?)'\./s, "error: $2 '$1':")
    .replace(/^error: option '(?:-\w, )?(--[\w-]+).*?' argument '(.*)' is invalid\./s, "error: $1 '$2':")
    .replace("': Allowed choices are ", "': expected one of ")
}

/** What Docker, Slurm and others call it. */
const otherWords: Readonly<Record<string, readonly string[]>> = {
  ls: ['list'],
  ps: ['list'],
  squeue: ['list'],
  show: ['get'],
  inspect: ['get'],
  describe: ['get'],
  rm: ['delete', 'remove'],
  remove: ['delete'],
  delete: ['remove'],
  kill: ['stop'],
  cancel: ['stop'],
  scancel: ['stop'],
  sbatch: ['submit'],
  create: ['put', 'set'],
  add: ['create', 'put', 'set'],
  update: ['edit', 'set'],
}

/** `team create` is team put. */
function verbOf(group: Command, word: string): string | undefined {
  const names = group.commands.map((command) => command.name())
  const verb = [word, ...(otherWords[word] ?? [])].find((name) => names.includes(name))
  return verb && `${group.name()} ${verb}`
}

/** `exp` is experiment, `logs` experiment logs: of the commands that have such a verb, what most people mean. */
function placeOf({ commands }: Command, word: string): string | undefined {
  const begun = commands.filter((command) => word.length > 2 && command.name().startsWith(word))
  if (begun.length === 1) return begun[0]?.name()
  const verbs = commands.flatMap((command) => verbOf(command, word) ?? [])
  return verbs.find((verb) => verb.startsWith('experiment ')) ?? verbs[0]
}

/** Whoever calls a command wrongly is told where it is explained. */
function tellHelp(command: Command, name: string): void {
  command.showHelpAfterError(`hint: See \`${name} --help\`.`)
  for (const below of command.commands) tellHelp(below, `${name} ${below.name()}`)
}
