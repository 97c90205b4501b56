import { execFile } from 'node:child_process'
import os from 'node:os'
import { promisify } from 'node:util'
import { message, verbatim } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'
import { parseTarget, sshArguments } from '../../client/ssh-target.ts'

/** A destination with the user's OpenSSH configuration applied. See ssh_config(5). */
export interface Target {
  readonly user: string
  readonly host: string
  readonly port: number
  /** The host's name in known_hosts. */
  readonly knownName: string
  readonly knownHosts: readonly string[]
  readonly identities: readonly string[]
  readonly identitiesOnly: boolean
  readonly agent: string | undefined
  readonly proxyJump: string | undefined
  readonly proxyCommand: string | undefined
}

const withoutOpenSsh = `identityfile ~/.ssh/id_ed25519
identityfile ~/.ssh/id_ecdsa
identityfile ~/.ssh/id_rsa
userknownhostsfile ~/.ssh/known_hosts`

/** Resolves a destination with `ssh -G`, or with defaults if OpenSSH is not installed. Throws HostError. */
export async function resolveTarget(text: string): Promise<Target> {
  const given = parseTarget(text)
  const { stdout } = await promisify(execFile)('ssh', ['-G', '-T', ...sshArguments(text)], {
    timeout: 60_000,
    windowsHide: true,
  }).catch((error: NodeJS.ErrnoException & { stderr?: string }) => {
    if (error.code === 'ENOENT') return { stdout: withoutOpenSsh }
    const hint = verbatim(error.stderr?.trim() || error.message)
    throw new HostError('bad_target', message('ssh.badConfig', { host: text }), { hint })
  })
  const all = (key: string) =>
    stdout.split(/\r?\n/).flatMap((line) => (line.startsWith(`${key} `) ? line.slice(key.length + 1) : []))
  const user = all('user')[0] ?? given.user ?? os.userInfo().username
  const host = all('hostname')[0] ?? given.host
  const port = Number(all('port')[0] ?? given.port ?? 22)
  const [alias] = all('hostkeyalias')
  const tokens: Record<string, string> = {
    '~': os.homedir(),
    '%d': os.homedir(),
    '%h': host,
    '%k': alias ?? given.host,
    '%n': given.host,
    '%p': String(port),
    '%r': user,
    '%%': '%',
  }
  const expand = (value: string) => value.replace(/^~(?=\/)|%./g, (token) => tokens[token] ?? token)
  const values = (key: string) => all(key).flatMap((value) => (value === 'none' ? [] : expand(value)))
  const [agent = 'SSH_AUTH_SOCK'] = all('identityagent')
  return {
    user,
    host,
    port,
    knownName: alias ?? (port === 22 ? host : `[${host}]:${port}`),
    // The paths are separated by spaces, and may also contain spaces.
    knownHosts: [...all('userknownhostsfile'), ...all('globalknownhostsfile')]
      .flatMap((files) => files.split(/ (?=[~/]|\w:)/))
      .map(expand),
    identities: values('identityfile'),
    identitiesOnly: all('identitiesonly')[0] === 'yes',
    agent: /^(\$|SSH_AUTH_SOCK$)/.test(agent)
      ? process.env[agent.replace('$', '')]
      : values('identityagent')[0],
    proxyJump: values('proxyjump')[0],
    proxyCommand: values('proxycommand')[0],
  }
}
