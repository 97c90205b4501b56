import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import path from 'node:path'
import { buffer, text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findNode } from '../../cli/node24.js'
import type { Experiment } from '../../contract/index.ts'
import { loadBaseImage } from '../../agent/api/images/base-image.ts'
import { eventually, Lab, password } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { type Engine, startEngine } from './engine.ts'
import { submarine } from './secrets.ts'
import { type Screen, startInTerminal } from './terminal.ts'

const entry = fileURLToPath(new URL('../../cli/index.ts', import.meta.url))
const ctrlC = '\u0003'

describe('a shell in a running task', needs.engine, () => {
  let root: string
  let engine: Engine
  let lab: Lab
  let experiment: Experiment
  const config = (user: string) => path.join(root, `${user}.json`)
  const env = (user = 'admin') => ({ ...process.env, SUBMARINE_CONFIG: config(user), NO_COLOR: '1' })
  const submit = async (name: string) => {
    const { id } = await lab.submit({ name, command: 'sleep 600', resources: 'cpu=0.5, memory=64Mi' })
    return lab.until(id, ({ state }) => state === 'Running')
  }

  beforeAll(async () => {
    root = await mkdtemp('/tmp/e-')
    engine = await startEngine({ root })
    const { tag } = await loadBaseImage(engine.docker)
    lab = await Lab.start({ docker: { socket: engine.socket, image: tag } })
    experiment = await submit('train')
    // Another agent than the one that runs the task, so that all goes over the wire between them.
    const other = lab.agents.find(({ node }) => node !== experiment.tasks[0]?.node)
    await submarine(
      config('admin'),
      ['login', other?.url ?? '', '--user', 'admin', '--password-stdin'],
      password,
    )
  })
  afterAll(async () => {
    await lab?.stop()
    await engine?.stop()
    await rm(root, { recursive: true, force: true, maxRetries: 10 })
  })

  const start = (command: readonly string[], name = 'train'): ChildProcessWithoutNullStreams =>
    spawn(findNode(), [entry, 'experiment', 'exec', name, '--', ...command], { env: env() })
  const run = async (command: readonly string[], input: string | Buffer = '', name?: string) => {
    const child = start(command, name)
    child.stdin.end(input)
    const [out, err, [code]] = await Promise.all([
      buffer(child.stdout),
      text(child.stderr),
      once(child, 'close'),
    ])
    return { code: code as number, out, err }
  }
  const open = (name = 'train', user = 'admin', command: string[] = []): Promise<Screen> =>
    startInTerminal(
      root,
      [findNode(), entry, 'experiment', 'exec', name, ...(command.length ? ['--', ...command] : [])],
      env(user),
    )
  const processes = async ({ tasks }: Experiment) => {
    const label = [`submarine.task=${tasks[0]?.id}`]
    const [found] = await engine.docker.listContainers({ filters: { label } })
    const { Processes } = (await engine.docker.getContainer(found?.Id ?? '').top()) as {
      Processes: string[][]
    }
    return Processes.map((columns) => columns.at(-1) ?? '')
  }

  it('runs a command as its user within its limits: stdout and stderr apart, exit code and all', async () => {
    const { code, out, err } = await run([
      'sh',
      '-c',
      'id -u; pwd; grep -E "CapEff|NoNewPrivs" /proc/self/status; echo oops >&2; exit 7',
    ])
    expect(err).toBe('oops\n')
    const [uid, folder, ...status] = out.toString().trim().split('\n')
    expect(Number(uid)).toBeGreaterThanOrEqual(20_000)
    expect(folder).toBe('/code')
    expect(status.map((line) => line.split('\t')[1])).toEqual(['0000000000000000', '1'])
    expect(code).toBe(7)
  })

  it('takes and gives files byte for byte', async () => {
    const bytes = randomBytes(5 * 1024 ** 2)
    const { out, err } = await run(['sh', '-c', 'cat > /output/blob; cat /output/blob'], bytes)
    expect(err).toBe('')
    expect(hash('sha256', out)).toBe(hash('sha256', bytes))
  })

  it('is a terminal: keys, window size, Ctrl-C, its exit code', async () => {
    const screen = await open()
    await screen.sees(/[$#] $/)
    screen.type('stty size\r')
    await screen.sees('30 100')
    await screen.resize(120, 40)
    screen.type('stty size; echo "kind: $TERM"\r')
    await screen.sees('40 120')
    await screen.sees('kind: xterm-256color')
    screen.type('sleep 500; echo not reached\r')
    await eventually('it sleeps', async () => (await processes(experiment)).includes('sleep 500'))
    screen.type(ctrlC)
    await eventually('it sleeps no more', async () => !(await processes(experiment)).includes('sleep 500'))
    screen.type('exit 9\r')
    expect(await screen.ended).toBe(9)
    expect(screen.shown()).not.toMatch(/^not reached/m)
  })

  it('leaves nothing running when its caller is interrupted', async () => {
    const child = start(['sh', '-c', 'echo up; sleep 501 & sleep 502'])
    await once(child.stdout, 'data')
    child.kill('SIGINT')
    const [code] = (await once(child, 'close')) as [number]
    expect(code).toBe(130)
    await eventually('all has ended', async () => {
      const left = await processes(experiment)
      return !left.some((command) => /sleep 50[12]/.test(command))
    })
  })

  it('ends with its task, and says so', async () => {
    const name = `short-${randomBytes(3).toString('hex')}`
    const short = await submit(name)
    const screen = await open(name)
    await screen.sees(/[$#] $/)
    await lab.client().call('experiments.stop', { params: { experiment: short.id } })
    await screen.sees('The shell in worker-0 was closed: The task has ended')
    expect(await screen.ended).toBeGreaterThan(0)
    const { err, code } = await run(['true'], '', name)
    expect(err).toContain(`Experiment ${name} has no running task (state: Stopped)`)
    expect(code).toBe(2)
  })

  it('ends with the share that allowed it; the audit log knows who, where and how long, and nothing of what was typed', async () => {
    const client = lab.client()
    await client.call('users.create', { body: { name: 'mia', password: 'a password of mia' } })
    await submarine(
      config('mia'),
      ['login', lab.agents[0]?.url ?? '', '--user', 'mia', '--password-stdin'],
      'a password of mia',
    )
    const share = (level?: 'read' | 'write') =>
      client.call('experiments.share', {
        params: { experiment: experiment.id },
        body: { visibility: 'private', shares: level ? [{ with: 'user:mia', level }] : [] },
      })
    await share('read')
    const refused = await open('train', 'mia')
    expect(await refused.ended).toBe(4)
    expect(refused.shown()).toContain(
      'Permission denied: user:mia does not have the permission experiment:exec.',
    )
    await share('write')
    const screen = await open('train', 'mia')
    await screen.sees(/[$#] $/)
    screen.type('echo my-secret-word\r')
    await screen.sees(/^my-secret-word/m)
    await share()
    await screen.sees('You no longer have permission to run commands')
    await screen.ended
    const records = async () => {
      const { items } = await client.call('audit.list', { query: { actor: 'mia' } })
      return items.filter(({ action }) => action.startsWith('experiment.exec')).toReversed()
    }
    await eventually('its end is told', async () => (await records()).length === 3)
    expect(await records()).toMatchObject([
      { action: 'experiment.exec', decision: 'refused', code: 'forbidden' },
      {
        action: 'experiment.exec',
        decision: 'allowed',
        message: 'Opened a shell in worker-0',
        object: { id: experiment.id },
      },
      {
        action: 'experiment.exec_end',
        message: expect.stringMatching(/in worker-0 ended after \d+ s: forbidden/) as string,
      },
    ])
    const logs = await Promise.all(lab.agents.map((agent) => agent.log()))
    expect(logs.join('')).not.toContain('my-secret-word')
  })

  it('says that a program is not in the image', async () => {
    const missing = await run(['no-such-program'])
    // Engines differ: shells say 127.
    expect([126, 127]).toContain(missing.code)
    expect(missing.err + missing.out.toString()).toMatch(/no-such-program.*not found/)
  })
})
