import path from 'node:path'
import { verbatim } from '../../contract/messages/hosts.ts'
import { connect, type Host, HostError, type HostKey, type Login } from '../../onboarding/index.ts'
import { configPath } from '../connection/config.ts'
import { UsageError } from '../failure.ts'
import { readGiven } from '../given-file.ts'
import { plain } from '../output/table.ts'
import { askPassword, confirm } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'

export interface EnterOptions {
  readonly identity?: string
  readonly passwordFile?: string
  readonly sudoPasswordFile?: string
  readonly hostKey?: readonly string[]
}

/** What was answered for one host counts for the next as well: a lab's hosts often have one user. */
export type Answers = Pick<Login, 'passphrase' | 'password' | 'sudoPassword'>

export async function answersFrom(terminal: Terminal, options: EnterOptions): Promise<Answers> {
  const { passwordFile, sudoPasswordFile } = options
  return {
    ...(passwordFile === undefined ? {} : { password: await firstLine(terminal, passwordFile) }),
    ...(sudoPasswordFile === undefined ? {} : { sudoPassword: await firstLine(terminal, sudoPasswordFile) }),
  }
}

export async function firstLine(terminal: Terminal, file: string): Promise<string> {
  const text = String(await readGiven(terminal, file))
  return text.split(/\r?\n/)[0] ?? ''
}

const questions = {
  login_refused: 'password',
  passphrase_needed: 'passphrase',
  sudo_password_needed: 'sudoPassword',
} as const

/** Signs in to a host; what it lacks is asked for, at most three times each. Throws HostError. */
export async function enter(
  terminal: Terminal,
  target: string,
  options: EnterOptions,
  answers: { current: Answers },
): Promise<Host> {
  const knownHosts = path.join(path.dirname(configPath(terminal.env)), 'known_hosts')
  const identity =
    options.identity === undefined ? {} : { identity: path.resolve(terminal.cwd, options.identity) }
  let hostKey: string | undefined
  for (let tries = 0; ;) {
    try {
      return await connect(
        { target, ...identity, ...answers.current, ...(hostKey ? { hostKey } : {}) },
        knownHosts,
      )
    } catch (error) {
      if (!(error instanceof HostError)) throw error
      if (error.code === 'host_key_unknown' && error.hostKey && hostKey === undefined)
        hostKey = await confirmed(terminal, error, error.hostKey, options.hostKey ?? [])
      else if (error.code in questions && terminal.interactive && tries++ < 3) {
        terminal.err(`${plain(error.message)}\n`)
        const field = questions[error.code as keyof typeof questions]
        answers.current = {
          ...answers.current,
          [field]: await askPassword(terminal, questionFor(error, target)),
        }
      } else throw error
    }
  }
}

const questionFor = (error: HostError, target: string): string =>
  ({ passphrase_needed: 'Passphrase: ', sudo_password_needed: `Password for sudo, as ${target}: ` })[
    error.code as 'passphrase_needed'
  ] ?? `Password of ${target}: `

/** Trust comes from an option, or from a person who compares. */
async function confirmed(
  terminal: Terminal,
  error: HostError,
  key: HostKey,
  given: readonly string[],
): Promise<string> {
  if (given.includes(key.fingerprint)) return key.fingerprint
  if (!terminal.interactive)
    throw new HostError(error.code, error.texts.message, {
      hint: verbatim(
        `If that is the host's key (on the host: ssh-keygen -l -f /etc/ssh/ssh_host_ed25519_key.pub), add --host-key ${key.fingerprint}`,
      ),
      hostKey: key,
    })
  terminal.err(
    `${plain(key.host)} is not known yet. Its ${plain(key.algorithm)} key has the fingerprint\n  ${key.fingerprint}\n`,
  )
  if (await confirm(terminal, 'Is that the host you mean?')) return key.fingerprint
  throw new UsageError('not trusted; nothing was sent')
}
