// A Kerberos realm for tests: Debian's krb5-kdc on loopback, with its data in a temporary directory.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'

const realm = 'LAB.TEST'

export class TestRealm {
  readonly realm = realm
  readonly #dir: string
  readonly #host: string
  readonly #port: number
  #process: ChildProcess | undefined

  private constructor(dir: string, host: string, port: number) {
    this.#host = host
    this.#dir = dir
    this.#port = port
  }

  static async start(host = '127.0.0.1'): Promise<TestRealm> {
    const dir = await mkdtemp(path.join(tmpdir(), 'submarine-realm-'))
    const instance = new TestRealm(dir, host, await freePort())
    await writeFile(
      path.join(dir, 'krb5.conf'),
      `[libdefaults]\n  default_realm = ${realm}\n  dns_lookup_kdc = false\n[realms]\n  ${realm} = {\n    kdc = ${instance.kdc}\n  }\n`,
    )
    await writeFile(path.join(dir, 'kdc.conf'), instance.#configuration())
    instance.#run('kdb5_util', ['create', '-s', '-r', realm, '-P', 'master'])
    await instance.resume()
    return instance
  }

  /** The address of the KDC. */
  get kdc(): string {
    return `${this.#host}:${this.#port}`
  }

  /** Runs a kadmin command, for example to create a principal. */
  admin(query: string): void {
    this.#run('kadmin.local', ['-r', realm, '-q', query])
  }

  /** Creates a keytab with a new key, which invalidates the principal's earlier keytabs. */
  async keytab(principal: string): Promise<Buffer> {
    const file = path.join(this.#dir, `${encodeURIComponent(principal)}.keytab`)
    await rm(file, { force: true })
    this.admin(`ktadd -k ${file} ${principal}`)
    return readFile(file)
  }

  /** Starts the KDC, with `env` added to its environment. */
  async resume(env: NodeJS.ProcessEnv = {}): Promise<void> {
    const args = ['-n', '-r', realm, '-P', path.join(this.#dir, 'pid')]
    const child = spawn('/usr/sbin/krb5kdc', args, { stdio: 'ignore', env: { ...this.#env(), ...env } })
    this.#process = child
    const deadline = performance.now() + 20_000
    while (!(await answers(this.#host, this.#port))) {
      if (child.exitCode !== null) throw new Error(`krb5kdc ended with ${child.exitCode}`)
      if (performance.now() > deadline) throw new Error('krb5kdc does not answer')
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
  }

  /** Stops the KDC but keeps its database. */
  async pause(): Promise<void> {
    const child = this.#process
    if (!child || child.exitCode !== null || child.signalCode !== null) return
    const gone = once(child, 'exit')
    child.kill()
    await gone
  }

  async stop(): Promise<void> {
    await this.pause()
    await rm(this.#dir, { recursive: true, force: true })
  }

  #run(program: string, args: readonly string[]): void {
    const { status, stderr } = spawnSync(`/usr/sbin/${program}`, args, { encoding: 'utf8', env: this.#env() })
    // kadmin.local exits with 0 even if the command fails.
    const failed = stderr.split('\n').filter((line) => /while|error/i.test(line))
    if (status !== 0 || failed.length) throw new Error(`${program} ${args.join(' ')}: ${stderr}`)
  }

  #env(): NodeJS.ProcessEnv {
    const at = (name: string) => path.join(this.#dir, name)
    return { ...process.env, KRB5_CONFIG: at('krb5.conf'), KRB5_KDC_PROFILE: at('kdc.conf') }
  }

  #configuration(): string {
    return `[kdcdefaults]
  kdc_listen = ${this.kdc}
  kdc_tcp_listen = ${this.kdc}
[realms]
  ${realm} = {
    database_name = ${this.#dir}/principal
    key_stash_file = ${this.#dir}/stash
    acl_file = ${this.#dir}/acl
    max_life = 10h
  }
[logging]
  kdc = FILE:${this.#dir}/kdc.log
`
  }
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as { port: number }
  await once(server.close(), 'close')
  return port
}

const answers = (host: string, port: number) =>
  new Promise<boolean>((resolve) => {
    const socket = connect(port, host)
    socket.once('connect', () => {
      socket.destroy()
      resolve(true)
    })
    socket.once('error', () => resolve(false))
  })
