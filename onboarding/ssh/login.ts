import { readFile } from 'node:fs/promises'
import type { AnyAuthMethod } from 'ssh2'
import ssh2 from 'ssh2'
import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'
import type { Target } from './config.ts'

/** The credentials for a host. Passwords are sent only to that host, and are never stored. */
export interface Login {
  /** `[user@]host[:port]`. The host may be an alias from `~/.ssh/config`. */
  readonly target: string
  /** The path of a private key. Default: the SSH agent's keys and the files that `ssh` would use. */
  readonly identity?: string
  readonly passphrase?: string
  readonly password?: string
  /** The sudo password. Default: `password`. */
  readonly sudoPassword?: string
  /** The fingerprint (`SHA256:…`) that the user confirmed for an unknown host. */
  readonly hostKey?: string
  /** Socket of the SSH agent. Default: the one that `ssh` would use; null: none. */
  readonly agentSocket?: string | null
}

/**
 * Returns the authentication methods in the order to try them, and the key files that need a passphrase. Explicit
 * credentials come first, because hosts limit the number of attempts.
 */
export async function authMethods(
  login: Login,
  { user, identities, identitiesOnly, agent: configuredAgent }: Target,
): Promise<{ methods: AnyAuthMethod[]; locked: readonly string[] }> {
  const methods: AnyAuthMethod[] = []
  const locked: string[] = []
  const add = (key: Key | 'locked', file: string): void => {
    if (key === 'locked') locked.push(file)
    else methods.push({ type: 'publickey', username: user, key })
  }
  if (login.identity !== undefined) add(await namedKey(login.identity, login.passphrase), login.identity)
  const { password } = login
  if (password !== undefined)
    methods.push(
      { type: 'password', username: user, password },
      {
        type: 'keyboard-interactive',
        username: user,
        prompt: (_name, _instructions, _lang, prompts, finish) => finish(prompts.map(() => password)),
      },
    )
  const agent = login.agentSocket === undefined ? configuredAgent : login.agentSocket
  // ssh2 cannot choose among an agent's keys. If the configured key is only there, the `ssh` program takes over.
  if (agent && !identitiesOnly) methods.push({ type: 'agent', username: user, agent })
  if (login.identity === undefined)
    for (const file of identities) {
      const key = await readKey(file, login.passphrase).catch(() => undefined)
      if (key !== undefined) add(key, file)
    }
  return { methods, locked }
}

type Key = ssh2.ParsedKey

async function namedKey(file: string, passphrase: string | undefined): Promise<Key> {
  const key = await readKey(file, passphrase).catch((cause: Error) => {
    throw new HostError('identity_unreadable', message('key.unreadable', { file, reason: cause.message }), {
      cause,
    })
  })
  if (key !== 'locked') return key
  throw new HostError(
    'passphrase_needed',
    message(passphrase === undefined ? 'key.locked' : 'key.wrongPassphrase', { file }),
  )
}

async function readKey(file: string, passphrase: string | undefined): Promise<Key | 'locked'> {
  const parsed = ssh2.utils.parseKey(await readFile(file), passphrase)
  if (!(parsed instanceof Error)) {
    if (!parsed.isPrivateKey()) throw new Error('expected a private key, got a public key')
    return parsed
  }
  if (/passphrase|decrypt|integrity|bad decrypt/i.test(parsed.message)) return 'locked'
  throw parsed
}
