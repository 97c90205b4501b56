import path from 'node:path'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Hosts } from '../training/hosts.ts'

/** The CLI as one user. */
export class User {
  readonly #env: Record<string, string>

  constructor(env: Record<string, string>) {
    this.#env = env
  }

  /** Creates a member, who logs in to a node with an API token. */
  static async member(hosts: Hosts, name: string, node = 'gpu-1'): Promise<User> {
    const password = 'a long enough password'
    const { one_time_password: first } = await hosts.json<{ one_time_password: string }>(
      'user',
      'create',
      name,
    )
    const user = new User({ ...hosts.env, SUBMARINE_CONFIG: path.join(hosts.directory, `${name}.json`) })
    const ca = path.join(hosts.directory, 'gpu-1/agent/tls/ca.pem')
    await user.ok(
      ['login', `${hosts.machine(node).host.address}:7460`, '--ca', ca, '--user', name, '--password-stdin'],
      first,
    )
    await user.ok(['account', 'passwd', '--password-stdin'], `${first}\n${password}\n`)
    return user
  }

  /** Runs a command, and returns its stdout. Throws if it fails. */
  async ok(args: readonly string[], input = ''): Promise<string> {
    const { code, stdout, stderr } = await runCli(args, { env: this.#env, input })
    if (code !== 0) throw new Error(`submarine ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`)
    return stdout
  }

  /** Runs a command, and returns all of its output. Throws if it succeeds. */
  async fails(args: readonly string[], input = ''): Promise<string> {
    const { code, stdout, stderr } = await runCli(args, { env: this.#env, input })
    if (code === 0) throw new Error(`submarine ${args.join(' ')} succeeded:\n${stdout}${stderr}`)
    return stdout + stderr
  }

  async json<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.ok([...args, '-o', 'json'])) as T
  }
}

/** Returns the arguments of `submarine run` for a shell script. */
export const sh = (script: string, ...options: string[]): string[] => [
  ...['run', '--no-upload', '--cpu', '0.5', '--memory', '400Mi', ...options],
  ...['--', 'sh', '-c', script],
]
