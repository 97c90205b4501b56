import { mkdtemp, readFile, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { message, verbatim } from '../../../contract/messages/hosts.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import {
  type Check,
  type CheckOptions,
  type Host,
  HostError,
  type Installation,
  type Login,
  type Progress,
  type InstallMode,
} from '../../../onboarding/index.ts'
import type { HostView } from '../../bridge/hosts.ts'
import { Hosts } from './hosts.ts'
import { unfinishedIn } from './unfinished.ts'

const good: Check = {
  id: 'docker',
  title: 'Docker Engine',
  state: 'ok',
  what: verbatim('Docker 27'),
  why: null,
  command: null,
  fixable: false,
}
const bad: Check = {
  ...good,
  state: 'failed',
  what: message('docker.stopped'),
  command: 'service docker start',
  fixable: true,
}

/** A fake of onboarding/, with scripted login prompts and instant installations. */
class DoubleHosts {
  readonly logins: Login[] = []
  readonly installed: string[] = []
  /** Returns the error for a login that lacks something the host requires. */
  wants: (login: Login) => HostError | undefined = () => undefined
  broken = new Set<string>()
  /** The hosts that were uninstalled together with their data. */
  readonly cleaned: string[] = []
  fails = new Set<string>()
  /** Uploads wait for this promise. */
  sending = Promise.resolve()
  /** The join tokens that the hosts used. */
  readonly tokens: string[] = []

  readonly engine = {
    connect: async (login: Login): Promise<Host> => {
      this.logins.push(login)
      const error = this.wants(login)
      if (error) throw error
      return { target: login.target, close: () => undefined } as Host
    },
    preflight: async ({ target }: Host, _: unknown, show: (check: Check) => void = () => undefined) => {
      const found = this.broken.has(target) ? bad : good
      show(found)
      return [found]
    },
    check: async ({ target }: Host) => (this.broken.has(target) ? bad : good),
    repair: async ({ target }: Host) => {
      this.broken.delete(target)
      return good
    },
    uninstall: async ({ target }: Host, { data }: { data: boolean }) => {
      if (data) this.cleaned.push(target)
    },
    install: async (
      { target }: Host,
      { mode }: { mode: InstallMode },
      show: (event: Progress) => void = () => undefined,
    ) => {
      show({ type: 'step', step: 'upload', state: 'running', detail: null })
      if (this.fails.has(target)) throw new HostError('connection_lost', message('ssh.lost'))
      await this.sending
      if (mode.kind === 'join') this.tokens.push(await mode.token())
      const cluster = { id: 'c1', name: mode.kind === 'create' ? mode.clusterName : 'lab' }
      if (mode.kind === 'create')
        await mode.logIn({
          cluster,
          origin: 'https://10.0.0.1:7460',
          ca: '',
          user: 'admin',
          password: 'once',
        })
      this.installed.push(`${target} ${mode.kind}`)
      return { node: 'node-1', name: target.slice(4), cluster, address: '' }
    },
  }
}

let folder: string
let double: DoubleHosts
let shown: { id: string; name: string } | undefined
/** The current password of the first admin. */
let password: string
const file = () => path.join(folder, 'hosts.json')
const open = () =>
  new Hosts({
    knownHosts: '',
    engine: double.engine,
    unfinished: unfinishedIn(file()),
    agents: { platforms: async () => undefined, use: (_, work) => work(new Map()) },
    membership: {
      selected: () => shown,
      logIn: async (created) => {
        if (created.password !== password) throw new ProblemError('bad_credentials')
        shown = created.cluster
      },
      joinMode: (cluster) => ({
        kind: 'join',
        cluster,
        token: async () => `token of ${cluster}`,
        freeName: async (name) => name,
        ready: async () => true,
      }),
      ask: () => Promise.reject(new ProblemError('no_leader')),
      saveAddress: async () => undefined,
    },
  })
const phases = (hosts: Hosts) => hosts.list.view.hosts.map(({ phase }: HostView) => phase)
const settle = (hosts: Hosts, ...wanted: HostView['phase'][]) =>
  expect.poll(() => phases(hosts)).toEqual(wanted)

beforeEach(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-hosts-'))
  double = new DoubleHosts()
  shown = undefined
  password = 'once'
})
afterEach(() => rm(folder, { recursive: true, force: true }))

describe('host installation', () => {
  it('installs with the proposed store directory, unless the user chose another', async () => {
    const { install } = double.engine
    const used: unknown[] = []
    Object.assign(double.engine, {
      preflight: async (_: Host, __: CheckOptions, show: (check: Check) => void) =>
        show({ ...good, id: 'storage', storeDir: '/raid/submarine' }),
      install: (host: Host, how: Installation) => (used.push(how.storeDir), install(host, how)),
    })
    shown = { id: 'c1', name: 'lab' }
    const hosts = open()
    hosts.begin('join')
    hosts.add({ target: 'lab@10.0.0.5' })
    hosts.add({ target: 'lab@10.0.0.6' }, { storeDir: '/data/store' })
    await settle(hosts, 'ready', 'ready')
    hosts.install()
    await settle(hosts, 'done', 'done')
    expect(used).toEqual(['/raid/submarine', '/data/store'])
  })

  it('checks a firewall again when another host is added, so that the fix admits that host', async () => {
    const firewall = async (_: Host, { nodes = [] }: CheckOptions = {}): Promise<Check> => ({
      ...bad,
      id: 'firewall',
      command: nodes.join(' '),
    })
    Object.assign(double.engine, {
      connect: async ({ target }: Login) => ({ target, address: target.slice(4), close: () => undefined }),
      preflight: async (host: Host, wanted: CheckOptions, show: (check: Check) => void) =>
        show(await firewall(host, wanted)),
      check: (host: Host, _: string, wanted: CheckOptions) => firewall(host, wanted),
    })
    const hosts = open()
    hosts.add({ target: 'lab@10.0.0.5' })
    await settle(hosts, 'ready')
    hosts.add({ target: 'lab@10.0.0.6' })
    await expect.poll(() => hosts.list.host('lab@10.0.0.5')?.checks[0]?.command).toBe('10.0.0.5 10.0.0.6')
  })

  it('adds hosts to a new cluster without waiting for the user to save the admin password', async () => {
    const hosts = open()
    for (const target of ['lab@a', 'lab@b', 'lab@c']) hosts.add({ target })
    await settle(hosts, 'ready', 'ready', 'ready')
    hosts.install('penguins')
    await settle(hosts, 'installing', 'done', 'done')
    expect(double.installed).toEqual(['lab@b join', 'lab@c join'])
    expect(hosts.list.view).toMatchObject({
      founder: 'lab@a',
      created: { name: 'penguins', passwordSaved: false },
    })
    expect(hosts.password?.password).toBe('once')
    hosts.confirmPasswordSaved()
    await settle(hosts, 'done', 'done', 'done')
    expect(hosts.password).toBeUndefined()
    await expect(readFile(file())).rejects.toThrow('ENOENT')
  })

  it('host setup asks for the sudo password once, but confirms each SSH host key separately', async () => {
    double.wants = ({ hostKey, sudoPassword }) =>
      hostKey === undefined
        ? new HostError('host_key_unknown', verbatim('new'), {
            hostKey: { host: 'a', algorithm: 'x', fingerprint: 'SHA256:a' },
          })
        : sudoPassword === undefined
          ? new HostError('sudo_password_needed', verbatim('sudo asks'))
          : undefined
    const hosts = open()
    hosts.add({ target: 'lab@a' })
    hosts.add({ target: 'lab@b' })
    await settle(hosts, 'asking', 'asking')
    expect(hosts.list.host('lab@a')?.question).toMatchObject({ kind: 'host_key', fingerprint: 'SHA256:a' })
    hosts.answer({ target: 'lab@a', hostKey: 'SHA256:a' })
    await expect.poll(() => hosts.list.host('lab@a')?.question?.kind).toBe('sudo')
    hosts.answer({ target: 'lab@a', sudoPassword: 'secret' })
    await settle(hosts, 'ready', 'asking')
    hosts.answer({ target: 'lab@b', hostKey: 'SHA256:a' })
    await settle(hosts, 'ready', 'ready')
    expect(JSON.stringify(hosts.list.view)).not.toContain('secret')
  })

  it('host setup skips a host that fails a preflight check until the host is fixed', async () => {
    double.broken.add('lab@b')
    const hosts = open()
    hosts.add({ target: 'lab@a' })
    hosts.add({ target: 'lab@b' })
    await settle(hosts, 'ready', 'ready')
    hosts.install()
    await settle(hosts, 'installing', 'ready')
    hosts.confirmPasswordSaved()
    await hosts.checks.repair('lab@b', 'docker')
    expect(hosts.list.host('lab@b')).toMatchObject({ checks: [{ state: 'ok' }], busy: [] })
    hosts.install()
    await settle(hosts, 'done', 'done')
  })

  it('remembers after an app restart that the user ignored a failed host check', async () => {
    double.broken.add('lab@a')
    double.fails.add('lab@a')
    const hosts = open()
    hosts.add({ target: 'lab@a' })
    await settle(hosts, 'ready')
    hosts.checks.ignore('lab@a', 'docker', true)
    hosts.install()
    await settle(hosts, 'stopped')
    double.fails.clear()
    await settle(open(), 'installing')
  })

  it('a new host joins the intended cluster even if the user switches clusters during setup', async () => {
    const sent = Promise.withResolvers<void>()
    double.sending = sent.promise
    shown = { id: 'a', name: 'lab-a' }
    const hosts = open()
    hosts.begin('join')
    hosts.add({ target: 'lab@a' })
    await settle(hosts, 'ready')
    hosts.install()
    await settle(hosts, 'installing')
    shown = { id: 'b', name: 'lab-b' }
    // The app is closed and opened again meanwhile.
    const after = open()
    sent.resolve()
    await settle(after, 'done')
    await settle(hosts, 'done')
    expect(double.tokens).toEqual(['token of a', 'token of a'])
    expect(after.list.host('lab@a')?.cluster?.name).toBe('lab-a')
  })

  it('cleans up a host after a failed agent installation', async () => {
    for (const target of ['lab@a', 'lab@b']) double.fails.add(target)
    const hosts = open()
    for (const target of ['lab@a', 'lab@b']) hosts.add({ target })
    await settle(hosts, 'ready', 'ready')
    hosts.install()
    await settle(hosts, 'stopped', 'waiting')
    await hosts.clean('lab@a', true)
    await settle(hosts, 'stopped')
    await hosts.clean('lab@b', false)
    expect(double.cleaned).toEqual(['lab@a', 'lab@b'])
    expect(hosts.list.host('lab@b')).toMatchObject({ phase: 'ready', steps: [], failure: null })
    await expect(readFile(file())).rejects.toThrow('ENOENT')
  })

  it('the desktop app resumes a failed host setup after a restart, without saving passwords', async () => {
    double.fails.add('lab@a')
    const before = open()
    before.add({ target: 'lab@a', password: 'secret', identity: '/key' })
    before.add({ target: 'lab@b', password: 'secret' })
    await settle(before, 'ready', 'ready')
    before.install('penguins')
    await settle(before, 'stopped', 'waiting')
    expect(before.list.host('lab@a')?.failure?.code).toBe('connection_lost')
    const written = await readFile(file(), 'utf8')
    expect(written).not.toContain('secret')
    expect(JSON.parse(written)).toMatchObject({ mode: 'create', founder: 'lab@a' })

    double.fails.clear()
    const after = open()
    expect(after.isCreating).toBe(true)
    await settle(after, 'installing', 'done')
    expect(after.list.view.created?.name).toBe('penguins')
    expect(double.logins.at(-2)).toEqual({ target: 'lab@a', identity: '/key' })
  })

  it('setup creates the cluster on the second host when the user removes the failed first host', async () => {
    double.fails.add('lab@a')
    const hosts = open()
    hosts.add({ target: 'lab@a' })
    hosts.add({ target: 'lab@b' })
    await settle(hosts, 'ready', 'ready')
    hosts.install()
    await settle(hosts, 'stopped', 'waiting')
    hosts.remove('lab@a')
    await settle(hosts, 'installing')
    expect(hosts.list.view.founder).toBe('lab@b')
  })

  describe('an app restart after cluster creation', () => {
    beforeEach(async () => {
      const before = open()
      before.add({ target: 'lab@a' })
      await settle(before, 'ready')
      before.install()
      await settle(before, 'installing')
    })

    it('a resumed cluster setup finishes even if the initial admin password was already changed', async () => {
      password = 'of her own'
      const after = open()
      await settle(after, 'done')
      expect(after.list.view.created?.passwordSaved).toBe(true)
      expect(after.password).toBeUndefined()
      expect(open().isCreating).toBe(false)
    })

    it('setup creates no second cluster when the user removes the host that created the first', async () => {
      double.fails.add('lab@a')
      const after = open()
      after.add({ target: 'lab@b' })
      await settle(after, 'stopped', 'ready')
      expect(after.list.view).toMatchObject({ founder: 'lab@a', hosts: [{ cluster: { id: 'c1' } }, {}] })
      after.remove('lab@a')
      shown = { id: 'c1', name: 'lab' }
      after.install()
      await settle(after, 'done')
      expect(double.installed).toEqual(['lab@b join'])
    })
  })

  it('cluster setup stops when it cannot log in with the initial admin password', async () => {
    password = 'another'
    const hosts = open()
    hosts.add({ target: 'lab@a' })
    await settle(hosts, 'ready')
    hosts.install()
    await settle(hosts, 'stopped')
    expect(hosts.list.host('lab@a')?.failure?.code).toBe('bad_credentials')
  })
})
