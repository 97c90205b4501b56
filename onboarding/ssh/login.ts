import { readFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import type { AnyAuthMethod } from 'ssh2'
import ssh2 from 'ssh2'
import { HostError } from '../host-error.ts'

/** How somebody signs in to a host. Passwords are sent to that host alone, and kept nowhere. */
export interface Login {
  /** `user@host` or `user@host:port`. */
  readonly target: string
  /** Path of a private key. Default: what the SSH agent has, and the usual files in `~/.ssh`. */
  readonly identity?: string
  readonly passphrase?: string
  readonly password?: string
  /** What sudo asks for. Default: `password`. */
  readonly sudoPassword?: string
  /** The fingerprint (`SHA256:…`) that somebody confirmed, for a host that is not known yet. */
  readonly hostKey?: string
  /** Socket of the SSH agent. Default: SSH_AUTH_SOCK; null: none. */
  readonly agentSocket?: string | null
}

const usual = ['id_ed25519', 'id_ecdsa', 'id_rsa']

/** What is tried, one after the other: what was named first, since a host gives up after some attempts. */
export async function authMethods(
  login: Login,
  user: string,
  home = os.homedir(),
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
  const agent = login.agentSocket === undefined ? process.env['SSH_AUTH_SOCK'] : login.agentSocket
  if (agent) methods.push({ type: 'agent', username: user, agent })
  if (login.identity === undefined)
    for (const name of usual) {
      const file = path.join(home, '.ssh', name)
      const key = await readKey(file, login.passphrase).catch(() => undefined)
      if (key !== undefined) add(key, file)
    }
  return { methods, locked }
}

type Key = ssh2.ParsedKey

async function namedKey(file: string, passphrase: string | undefined): Promise<Key> {
  const key = await readKey(file, passphrase).catch((cause: Error) => {
    throw new HostError('identity_unreadable', `cannot use ${file}: ${cause.message}`, { cause })
  })
  if (key !== 'locked') return key
  const message =
    passphrase === undefined ? `${file} is protected by a passphrase` : `the passphrase does not open ${file}`
  throw new HostError('passphrase_needed', message)
}

async function readKey(file: string, passphrase: string | undefined): Promise<Key | 'locked'> {
  const parsed = ssh2.utils.parseKey(await readFile(file), passphrase)
  if (!(parsed instanceof Error)) {
    if (!parsed.isPrivateKey()) throw new Error('it is a public key')
    return parsed
  }
  if (/passphrase|decrypt|integrity|bad decrypt/i.test(parsed.message)) return 'locked'
  throw parsed
}
