import { Argument, type Command } from 'commander'
import type { Tool } from '../../tool.ts'
import { summaryOf } from './help.ts'

export const shells = ['bash', 'zsh', 'fish'] as const
type Shell = (typeof shells)[number]

/** The words that can follow one command. */
interface Completions {
  /** The command, such as `node list`, or "" for the top level. */
  path: string
  words: { text: string; about: string }[]
  /** Choices of options that take one of a few values. */
  values: { flags: string[]; choices: string[] }[]
}

export function completionVerb(program: Command, tool: Tool): void {
  program
    .command('completion')
    .description('Generate a shell completion script')
    .addArgument(new Argument('<shell>', 'Shell to generate the script for').choices(shells))
    .addHelpText(
      'after',
      '\nExamples:\n  source <(submarine completion bash)\n  source <(submarine completion zsh)\n  submarine completion fish | source',
    )
    .action((shell: Shell) => tool.terminal.out(completionScript(program, shell)))
}

export function completionScript(program: Command, shell: Shell): string {
  const commands = completionsOf(program, '')
  if (shell === 'fish') return fishScript(commands)
  return shell === 'bash' ? bashScript(commands) : zshScript(commands)
}

function completionsOf(command: Command, path: string): Completions[] {
  const options = [...command.options.filter((o) => !o.hidden), { flags: '-h, --help', long: '--help' }]
  const words = [
    ...command.commands.map((c) => ({ text: c.name(), about: summaryOf(c) })),
    ...command.registeredArguments.flatMap((a) => (a.argChoices ?? []).map((text) => ({ text, about: '' }))),
    ...options.flatMap((o) =>
      o.long ? [{ text: o.long, about: 'description' in o ? o.description : '' }] : [],
    ),
  ]
  const values = command.options.flatMap((o) =>
    o.argChoices ? [{ flags: [o.short, o.long].filter((f) => f !== undefined), choices: o.argChoices }] : [],
  )
  const below = command.commands.flatMap((c) => completionsOf(c, path ? `${path} ${c.name()}` : c.name()))
  return [{ path, words, values }, ...below]
}

/** The script finds the command before the cursor and offers its words. It falls back to file names. */
function bashScript(commands: Completions[]): string {
  const cases = commands.map((p) => `    '${p.path}') words='${p.words.map((w) => w.text).join(' ')}' ;;`)
  const values = commands.flatMap((p) =>
    p.values.flatMap((v) =>
      v.flags.map((flag) => `    '${p.path}:${flag}') words='${v.choices.join(' ')}' ;;`),
    ),
  )
  return `# submarine completion for bash
_submarine() {
  local current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]} path= words= word try i
  for ((i = 1; i < COMP_CWORD; i++)); do
    word=\${COMP_WORDS[i]}
    [[ $word == -- ]] && return
    [[ $word == -* ]] && continue
    try=\${path:+$path }$word
    case $try in ${commands
      .filter((p) => p.path)
      .map((p) => `'${p.path}'`)
      .join('|')}) path=$try ;; esac
  done
  case $path:$previous in
${values.join('\n')}
  esac
  [[ $words ]] || case $path in
${cases.join('\n')}
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _submarine submarine
`
}

const zshScript = (commands: Completions[]) =>
  `#compdef submarine\nautoload -U +X bashcompinit && bashcompinit\n${bashScript(commands).replace('for bash', 'for zsh')}`

function fishScript(commands: Completions[]): string {
  const quote = (text: string) => `'${text.replaceAll(/[\\']/g, '\\$&')}'`
  const lines = commands.flatMap((p) => {
    const at = p.path ? `__submarine_at ${p.path}` : '__submarine_at'
    const words = p.words.map(({ text, about }) => {
      const word = text.startsWith('--') ? `-l ${text.slice(2)}` : `-f -a ${text}`
      return `complete -c submarine -n ${quote(at)} ${word} -d ${quote(about)}`
    })
    const values = p.values.flatMap((v) =>
      v.flags
        .filter((flag) => flag.startsWith('--'))
        .map(
          (flag) =>
            `complete -c submarine -n ${quote(at)} -x -l ${flag.slice(2)} -a ${quote(v.choices.join(' '))}`,
        ),
    )
    return [...words, ...values]
  })
  const groups = [...new Set(commands.map(({ path }) => quote(path.replace(/ ?\S+$/, ''))))]
  return `# submarine completion for fish
function __submarine_at
  set -l typed (commandline -opc)
  set -e typed[1]
  set typed (string match -v -- '-*' $typed)
  test "$typed[1..(count $argv)]" = "$argv"
  and begin; not contains -- "$argv" ${groups.join(' ')}; or test (count $typed) -eq (count $argv); end
end
${lines.join('\n')}
`
}
