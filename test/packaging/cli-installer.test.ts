// The install command that the console shows, against a real agent that runs from source.
import { execFile } from 'node:child_process'
import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { buildCli } from '../../resources/cli-installer/build.ts'
import { Lab, password } from '../cluster/lab.ts'
import { startInTerminal } from '../docker/terminal.ts'
import { commands, needs } from '../setup/needs.ts'
import { installCommands, Laptop } from './laptop.ts'
import { withoutLibatomic } from './minimal-system.ts'

describe('CLI installation from a cluster', commands('curl'), () => {
  let lab: Lab
  let laptop: Laptop
  let line: string

  beforeAll(async () => {
    await buildCli()
    lab = await Lab.start({ agents: 1 })
    line = (await installCommands(`https://127.0.0.1:${lab.agents[0]?.tls}`)).unix
  })
  afterAll(() => lab?.stop())
  beforeEach(async () => void (laptop = await Laptop.create()))
  afterEach(() => laptop.remove())

  it('installs a preconfigured CLI without root or Node.js, and retains the login on update', async () => {
    const installed = await laptop.run(line)
    expect(installed).toMatchObject({
      code: 0,
      out: expect.stringContaining('To log in, run: submarine login'),
    })
    const advice = /is not on your PATH. To add it, run:\n(.*)\n(.*)\n/.exec(installed.out) ?? []
    expect(await laptop.run(`${advice[1]} && . ~/.zshrc && submarine --version`)).toMatchObject({ code: 0 })

    const submarine = path.join(laptop.home, '.local/bin/submarine')
    const env = {
      PATH: process.env['PATH'],
      SUBMARINE_CONFIG: `${laptop.home}/.config/submarine/config.json`,
    }
    const login = await startInTerminal(lab.folder, [...laptop.asUser, submarine, 'login'], env)
    await login.sees('User name:')
    login.type('admin\r')
    await login.sees('Password for admin:')
    login.type(`${password}\r`)
    expect(await login.ended, login.shown()).toBe(0)

    const updated = await laptop.run(`${advice[2]}; ${line} && submarine node list`)
    expect(updated).toMatchObject({ code: 0, out: expect.stringContaining('host-1') })
    expect(updated.out).not.toMatch(/Downloading|PATH|log in/)
    expect(await readdir(path.join(laptop.home, '.local/share/submarine'))).toEqual(['node', 'submarine.mjs'])
    expect((await laptop.run('~/.local/bin/submarine agent start --data data')).out).toContain(
      'This command needs the agent',
    )
  })

  it('installs the CLI without root on a system that lacks libatomic', needs.root, async () => {
    const [program = '', ...args] = [...(await withoutLibatomic(lab.folder)), ...laptop.asUser]
    const script = `${line} && ${line} && ~/.local/bin/submarine --version`
    const { stdout } = await promisify(execFile)(program, [...args, 'sh', '-c', script], {
      env: laptop.env,
      cwd: '/',
    })
    expect(stdout.match(/Downloading/g)).toHaveLength(1)
    expect(await readdir(path.join(laptop.home, '.local/share/submarine/lib'))).toEqual(['libatomic.so.1'])
  })

  it('aborts the CLI installation when the server has an unexpected public key', async () => {
    const forAnotherKey = line.replace(/sha256\/\/[^']+/, `sha256//${Buffer.alloc(32).toString('base64')}`)
    expect((await laptop.run(forAnotherKey)).out).toContain('does not match pinned public key')
    expect(await readdir(laptop.home)).toEqual([])
  })

  it("the CLI installer verifies the server's pinned public key on every download", async () => {
    await laptop.script('curl', 'echo "$*" >> ~/curl.log; exec /usr/bin/curl "$@"')
    await laptop.run(line)
    const pin = /--pinnedpubkey '(.+?)'/.exec(line)?.[1] ?? 'no pin'
    expect((await laptop.run('cat curl.log')).out.trim().split('\n')).toEqual(
      Array(3).fill(expect.stringContaining(pin)),
    )
  })

  it('the CLI installer aborts and names the required Node.js version if none is available', async () => {
    await laptop.pretendToBeMac()
    expect(await laptop.run(line)).toMatchObject({
      code: 1,
      out: expect.stringMatching(/needs Node.js 26.\d+ or newer, but node is not on your PATH/),
    })
    await laptop.script('node', '[ "$1" = --version ] && echo v18.19.0')
    expect(await laptop.run(line)).toMatchObject({
      code: 1,
      out: expect.stringContaining('node is v18.19.0'),
    })
    expect(await readdir(path.join(laptop.home, '.local'), { recursive: true })).toEqual([
      'bin',
      'share',
      'share/submarine',
    ])
  })

  it("installs the CLI through the demo cluster's plain HTTP port", async () => {
    const { unix } = await installCommands(lab.agents[0]?.url ?? '')
    const login = `echo '${password}' | ~/.local/bin/submarine login --user admin --password-stdin`
    expect(await laptop.run(`${unix} && ${login}`)).toMatchObject({ code: 0 })
  })
})
