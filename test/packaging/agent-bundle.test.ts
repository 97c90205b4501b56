import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { packageAgent } from '../../resources/agent-package/package.ts'
import { eventually, freePorts, password } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { installCommands, Laptop } from './laptop.ts'
import { withoutLibatomic } from './minimal-system.ts'

interface CommandResult {
  readonly code: number
  readonly out: string
}

let directory: string
let tar: string
let deb: string
let agent: ChildProcess | undefined
let submarine: string

/** A clean environment, with only the system's programs on the PATH. */
const environment = () => ({ PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: directory, LANG: 'C.UTF-8' })

function run(
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
  input = '',
): Promise<CommandResult> {
  return new Promise((resolve) => {
    const child = execFile(
      command,
      args,
      { cwd: directory, env: { ...environment(), ...env } },
      (error, stdout, stderr) =>
        resolve({ code: error ? Number(error.code ?? -1) : 0, out: stdout + stderr }),
    )
    child.stdin?.on('error', () => undefined).end(input)
  })
}

beforeAll(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'submarine-bundle-'))
  const key = path.join(directory, 'key.pem')
  const { code } = await run('openssl', ['genpkey', '-algorithm', 'ed25519', '-out', key])
  expect(code).toBe(0)
  const { files } = await packageAgent(directory, key, () => undefined)
  tar = files.find((file) => file.endsWith(`linux-${process.arch}.tar.gz`)) ?? ''
  deb = files.find((file) => file.endsWith('.deb')) ?? ''
  expect((await run('tar', ['-xzf', tar])).code).toBe(0)
  const [unpacked = ''] = (await readdir(directory)).filter((name) => /^submarine-agent-[\d.]+$/.test(name))
  submarine = path.join(directory, unpacked, 'bin/submarine')
}, 400_000)

afterAll(async () => {
  if (agent && agent.exitCode === null) {
    agent.kill('SIGTERM')
    await once(agent, 'exit')
  }
  await rm(directory, { recursive: true, force: true })
})

describe('the agent bundle', () => {
  it("every file in the agent's install bundle matches its checksum", async () => {
    const sums = await run('sh', [
      '-c',
      `cd "${path.dirname(submarine)}/.." && sha256sum --check --quiet SHA256SUMS`,
    ])
    expect(sums).toEqual({ code: 0, out: '' })
  })

  it("the agent's install bundle has a static uv and its licences", async () => {
    const { out } = await run(path.join(submarine, '../../lib/uv'), ['--version'])
    expect(out).toMatch(/^uv .*-linux-musl/)
    expect(await readdir(path.join(submarine, '../../docs/uv-licences'))).toContain('LICENSE-MIT')
  })

  it('runs on a system without libatomic, and installs it only for the agent', needs.root, async () => {
    const node = path.join(submarine, '../node')
    const script = `"$0" --version; "$1" --version || echo missing; "$0" agent start --help >/dev/null; env -i "$1" -p 6*7`
    const [program = '', ...args] = await withoutLibatomic(directory)
    const { out } = await run(program, [...args, 'sh', '-c', script, submarine, node])
    expect(out).toMatch(/^[\d.]+\nmissing\n42\n.*Installed \S+libatomic.so.1, which Node.js needs/s)
  })

  it("the signature check of the agent's install bundle detects one changed byte", async () => {
    const key = path.join(directory, 'submarine-release.pub')
    const good = await run(submarine, ['admin', 'bundle', 'verify', tar, '--key', key])
    expect(good).toMatchObject({ code: 0, out: expect.stringContaining('signature verified with') })
    const content = await readFile(tar)
    content[1000] = (content[1000] ?? 0) ^ 1
    const bad = path.join(directory, 'changed.tar.gz')
    await writeFile(bad, content)
    const refused = await run(submarine, [
      'admin',
      'bundle',
      'verify',
      bad,
      '--key',
      key,
      '--signature',
      `${tar}.sig`,
    ])
    expect(refused).toMatchObject({ code: 1, out: expect.stringContaining('Do not install it') })
  })

  it("creates a cluster and runs an experiment using only the agent's install bundle", async () => {
    const [tls, http] = await freePorts(2)
    const data = path.join(directory, 'data')
    const args = [
      'agent',
      'start',
      '--data',
      data,
      '--create',
      '--cluster-name',
      'lab',
      '--bind',
      `127.0.0.1:${tls}`,
    ]
    args.push(
      '--advertise',
      `127.0.0.1:${tls}`,
      '--gateway-port',
      '0',
      '--http-loopback',
      String(http),
      '--no-docker',
      '--process-runtime',
    )
    const env = { ...environment(), SUBMARINE_ADMIN_PASSWORD: password }
    agent = spawn(submarine, [...args, '--log-level', 'warn'], { cwd: directory, env, stdio: 'ignore' })
    const url = `http://127.0.0.1:${http}`
    const login = ['login', url, '--password-stdin']
    await eventually('signed in', async () => (await run(submarine, login, {}, `${password}\n`)).code === 0)
    const compute = (line: string) => run(submarine, ['cluster', 'compute', ...line.split(' ')])
    const nowhere = 'http://127.0.0.1:2'
    expect(await compute(`add a --yarn ${nowhere} --webhdfs ${nowhere} --user ml`)).toMatchObject({ code: 0 })
    expect((await compute('add b --submitter k8s --namespace ml')).out).toContain('kubeconfig')
    const code = path.join(directory, 'code')
    await mkdir(code)
    await writeFile(
      path.join(code, 'say.sh'),
      'test -f "$PYTHONPATH/submarine/__init__.py" && echo "from the bundle"\nexit 7\n',
    )
    const ended = await run('sh', [
      '-c',
      `cd "${code}" && exec "${submarine}" run --cpu 0.1 --memory 64Mi -- sh say.sh`,
    ])
    expect(ended).toMatchObject({ code: 7, out: expect.stringContaining('from the bundle') })
    // The run database has worker threads, which load a file of their own.
    expect(await run(submarine, ['runs', 'list'])).toMatchObject({ code: 0 })
    // So does the gateway.
    expect((await fetch(`${url}/gateway/v1/models`)).status).toBe(401)
    const page = await fetch(url)
    expect(page.status).toBe(200)
    expect(await page.text()).toContain('<script type="module"')

    const laptop = await Laptop.create()
    onTestFinished(() => laptop.remove())
    const { unix } = await installCommands(`https://127.0.0.1:${tls}`)
    const logIn = `echo '${password}' | ~/.local/bin/submarine login --user admin --password-stdin`
    expect(await laptop.run(`${unix} && ${logIn}`)).toMatchObject({ code: 0 })
  })

  it.runIf(existsSync('/usr/bin/dpkg'))(
    'installs, upgrades, removes and purges the agent package with dpkg',
    async () => {
      const root = path.join(directory, 'root')
      await mkdir(path.join(root, 'var/lib/dpkg/updates'), { recursive: true })
      await mkdir(path.join(root, 'var/lib/dpkg/info'))
      await writeFile(path.join(root, 'var/lib/dpkg/status'), '')
      const dpkg = (...args: string[]) =>
        run('dpkg', [`--root=${root}`, '--force-script-chrootless,depends,not-root', ...args])
      const at = (name: string) => path.join(root, name)
      expect(await dpkg('--install', deb)).toMatchObject({
        code: 0,
        out: expect.stringContaining('the agent has not been started'),
      })
      const version = await run(at('usr/bin/submarine'), ['--version'])
      expect(version.code).toBe(0)
      // A node from this package gives new hosts the same agent as one from the archive.
      const packed = (tree: string) => run('bash', ['-o', 'pipefail', '-c', `"${tree}/pack.sh" | sha256sum`])
      expect(await packed(at('usr/lib/submarine'))).toEqual({
        ...(await packed(path.join(submarine, '../..'))),
        code: 0,
      })
      const settings = `${await readFile(at('etc/submarine/agent.env'), 'utf8')}# of this host\n`
      await writeFile(at('etc/submarine/agent.env'), settings)
      await mkdir(at('var/lib/submarine'), { recursive: true })
      const newer = path.join(directory, 'newer.deb')
      await run('dpkg-deb', ['--raw-extract', deb, path.join(directory, 'newer')])
      const control = path.join(directory, 'newer/DEBIAN/control')
      await writeFile(control, (await readFile(control, 'utf8')).replace(/^Version: .*$/m, 'Version: 90.0.0'))
      expect(
        await run('dpkg-deb', [
          '-Znone',
          '--root-owner-group',
          '--build',
          path.join(directory, 'newer'),
          newer,
        ]),
      ).toMatchObject({ code: 0 })
      expect(await dpkg('--install', newer)).toMatchObject({ code: 0 })
      expect(await dpkg('--status', 'submarine-agent')).toMatchObject({
        out: expect.stringContaining('Version: 90.0.0'),
      })
      expect(await readFile(at('etc/submarine/agent.env'), 'utf8')).toBe(settings)
      expect(await dpkg('--remove', 'submarine-agent')).toMatchObject({ code: 0 })
      expect([existsSync(at('usr/lib/submarine')), existsSync(at('etc/submarine/agent.env'))]).toEqual([
        false,
        true,
      ])
      expect(await dpkg('--purge', 'submarine-agent')).toMatchObject({
        code: 0,
        out: expect.stringContaining('was NOT deleted'),
      })
      expect([existsSync(at('etc/submarine')), existsSync(at('var/lib/submarine'))]).toEqual([false, true])
    },
  )
})
