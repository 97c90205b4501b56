// `npm run demo` as a newcomer runs it: one command, an experiment and a pipeline on three agents, nothing left behind.
import { type ChildProcess, execSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, readFile, readlink, rm, symlink } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { findNode } from '../../cli/pinned-node.js'
import { createClient } from '../../contract/index.ts'
import { eventually } from '../cluster/lab.ts'
import { type Engine, startEngine } from '../docker/engine.ts'
import { needs } from '../setup/needs.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const data = path.join(root, '.submarine/demo')
const noEngine = 'unix:///nonexistent.sock'

/** A running demo process and its output. */
class Demo {
  stdout = ''
  stderr = ''
  readonly #child: ChildProcess
  readonly #gone: Promise<unknown>

  constructor(args: readonly string[], dockerHost: string, PATH = process.env.PATH) {
    const child = spawn(findNode(), ['resources/demo/start.js', ...args], {
      cwd: root,
      env: { ...process.env, DOCKER_HOST: dockerHost, PATH },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    child.stdout.setEncoding('utf8').on('data', (text: string) => (this.stdout += text))
    child.stderr.setEncoding('utf8').on('data', (text: string) => (this.stderr += text))
    this.#child = child
    // "close" fires only after all processes that share the output pipes have exited.
    this.#gone = once(child, 'close')
    // A demo that a failed test left running would fail all later tests.
    onTestFinished(async () => {
      this.interrupt()
      await this.#gone
    })
  }

  async says(what: RegExp): Promise<string> {
    await eventually(
      `the demo says ${String(what)}`,
      () => {
        if (this.#child.exitCode !== null)
          throw new Error(`it ended without saying ${String(what)}:\n${this.stderr}`)
        return what.test(this.stderr)
      },
      150,
    )
    return what.exec(this.stderr)?.[1] ?? ''
  }

  interrupt(): void {
    this.#child.kill('SIGINT')
  }

  async ended(): Promise<number | null> {
    await this.#gone
    return this.#child.exitCode
  }
}

/** Returns the processes that use the demo's data directory. */
async function processes(): Promise<{ pid: number; line: string }[]> {
  const found: { pid: number; line: string }[] = []
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const read = (file: string) => readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => '')
    const [line, env] = await Promise.all([read('cmdline'), read('environ')])
    const cwd = await readlink(`/proc/${pid}/cwd`).catch(() => '')
    if ([line, env, cwd].some((text) => text.includes(data)))
      found.push({ pid: Number(pid), line: line.replaceAll('\0', ' ') })
  }
  return found
}
const leftovers = async () => (await processes()).map(({ line }) => line)

/** Kills an agent with SIGKILL while it runs a task, which leaves the task orphaned. */
async function killUnderTask(address: string, token: string): Promise<void> {
  const submitted = await fetch(`${address}/api/v2/experiments`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
    body: JSON.stringify({ name: 'long', command: 'sleep 1000', resources: 'cpu=0.1, memory=64Mi' }),
  })
  expect(submitted.ok, await submitted.clone().text()).toBe(true)
  const { id } = (await submitted.json()) as { id: string }
  let agent: number | undefined
  await eventually('the task runs', async () => {
    const all = await processes()
    const name = all.map(({ line }) => new RegExp(`(sub-\\d)/processes/${id}`).exec(line)?.[1]).find(Boolean)
    agent = all.find(({ line }) => line.includes(` --name ${name} `))?.pid
    return agent !== undefined && all.some(({ line }) => line.includes('sleep 1000'))
  })
  const pid = agent!
  process.kill(pid, 'SIGKILL')
  // Once the process has left /proc, the demo has seen it exit too.
  await eventually('the agent is gone', () =>
    readdir(`/proc/${pid}`).then(
      () => false,
      () => true,
    ),
  )
}

/** Waits until the timeline has ended jobs of every member, with different outcomes, and bars on every node. */
async function expectTimeline(demo: Demo): Promise<void> {
  const address = await demo.says(/Console +(\S+)/)
  const body = { user: 'admin', password: await demo.says(/Login +admin \/ (\S+)/) }
  const { token } = await createClient((url, init) => fetch(address + url, init)).call('login.create', {
    body,
  })
  const client = createClient((url) =>
    fetch(address + url, { headers: { authorization: `Bearer ${token}` } }),
  )
  const outcomes = async () => {
    const { items } = await client.call('experiments.list', {})
    return Object.fromEntries(items.map(({ name, state }) => [name, state]))
  }
  await expect.poll(outcomes, { timeout: 120_000, interval: 500 }).toMatchObject({
    'warm-up': 'Succeeded',
    'seed-check': 'Succeeded',
    typo: 'Failed',
    'too-slow': 'Failed',
  })
  const { users, nodes } = await client.call('usage.timeline', {})
  expect(new Set(users.map(({ user }) => user))).toEqual(new Set(['ana', 'bo', 'chen']))
  expect(nodes.filter(({ gpus }) => gpus.some(({ bars }) => bars.length))).toHaveLength(3)
}

const outcomeOf = ({ stdout }: Demo) => JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as object
const expectedOutcome = (runtime: string) => ({
  experiment: expect.stringMatching(/^\w[\w-]+$/),
  state: 'Succeeded',
  node: expect.stringMatching(/^sub-[123]$/),
  runtime,
  accuracy: expect.toSatisfy((accuracy: number) => accuracy > 0.9 && accuracy <= 1),
  artifacts: expect.arrayContaining(['model.json']),
  runs: 7,
  pipeline: expect.stringMatching(/^exp-/),
  sweep: expect.stringMatching(/^exp-/),
  model: { name: 'admin/penguins@1', params: { learning_rate: '0.002', epochs: '40' }, accuracy: 1 },
  predictions: ['Adelie', 'Gentoo'],
  seconds: expect.toSatisfy((seconds: number) => seconds > 0 && seconds < 180),
})

describe('the demo', { timeout: 360_000 }, () => {
  beforeEach(async () => {
    expect(await leftovers(), 'no demo may run in this folder meanwhile').toEqual([])
  })

  describe('a machine without Docker', () => {
    it('runs the demo with --once without Docker or Python, and leaves no process behind', async () => {
      const bin = await mkdtemp('/tmp/no-python-')
      onTestFinished(() => rm(bin, { recursive: true }))
      await symlink('/bin/false', path.join(bin, 'python3'))
      const demo = new Demo(['--once'], noEngine, `${bin}:${process.env.PATH}`)
      await demo.says(/(sub-1, sub-2, sub-3)/)
      expect((await leftovers()).length).toBeGreaterThanOrEqual(3)
      expect(await demo.ended(), demo.stderr).toBe(0)
      expect(outcomeOf(demo)).toEqual(expectedOutcome('process'))
      expect(demo.stderr).toMatch(
        /^(Building the console …\n)?Docker Engine is not running.*\n.*without isolation/,
      )
      expect(demo.stderr).not.toMatch(/warn/i)
      expect(demo.stderr.match(/Trial \d/g)).toHaveLength(6)
      expect(await leftovers()).toEqual([])
    })

    it('`demo` refuses to run twice at once, and stops even its orphaned tasks on Ctrl-C', async () => {
      const first = new Demo([], noEngine)
      const address = await first.says(/Console +(http:\/\/localhost:\d+)/)
      const login = await first.says(/Login +(admin \/ \S+)/)
      const second = new Demo(['--once'], noEngine)
      expect(await second.ended()).toBe(1)
      expect(second.stdout).toBe('')
      expect(second.stderr).toContain('already running')
      expect(second.stderr).toContain(address)
      expect(second.stderr).toContain(login)

      const [, password = ''] = login.split(' / ')
      const session = await fetch(`${address}/api/v2/login`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', origin: address },
        body: JSON.stringify({ user: 'admin', password }),
      })
      expect(session.ok).toBe(true)
      expect(await (await fetch(`${address}/`)).text()).toContain('<script type="module"')

      await first.says(/(Press Ctrl-C to stop it)/)
      const curl = await first.says(/^ +(curl .*)$/m)
      const answer = execSync(curl, { encoding: 'utf8', stdio: 'pipe', env: { PATH: process.env.PATH } })
      expect(JSON.parse(answer)).toEqual({ predictions: ['Adelie', 'Gentoo'] })
      const { token } = (await session.json()) as { token: string }
      await expectTimeline(first)
      await killUnderTask(address, token)
      first.interrupt()
      expect(await first.ended(), first.stderr).toBe(0)
      expect(await leftovers()).toEqual([])
      await expect(fetch(address)).rejects.toThrow()
    })

    it('stops all demo processes on Ctrl-C during the experiment', async () => {
      const demo = new Demo(['--once'], noEngine)
      await demo.says(/(epoch)/)
      demo.interrupt()
      expect(await demo.ended(), demo.stderr).toBe(130)
      expect(demo.stderr).toContain('Stopped before the demo finished.')
      expect(demo.stdout).toBe('')
      expect(await leftovers()).toEqual([])
    })
  })

  describe('a machine with Docker', needs.engine, () => {
    let engine: Engine
    let directory: string
    beforeAll(async () => {
      directory = await mkdtemp('/tmp/engine-')
      engine = await startEngine({ root: directory })
    })
    afterAll(async () => {
      await engine?.stop()
      await rm(directory, { recursive: true, force: true, maxRetries: 10 })
    })
    afterEach(async () => {
      expect(await leftovers()).toEqual([])
      expect(await engine.docker.listContainers()).toEqual([])
    })

    it('runs the demo experiment in a container', async () => {
      const demo = new Demo(['--once'], `unix://${engine.socket}`)
      await demo.says(/(epoch)/)
      const [container] = await engine.docker.listContainers()
      const image = await engine.docker.getImage(container?.ImageID ?? '').inspect()
      expect(image.RepoTags.join()).toContain('submarine-demo')
      expect(await demo.ended(), demo.stderr).toBe(0)
      expect(outcomeOf(demo)).toEqual(expectedOutcome('docker'))
    })

    it("runs the members' jobs in containers, and stops them on Ctrl-C", async () => {
      const demo = new Demo([], `unix://${engine.socket}`)
      await expectTimeline(demo)
      expect(await engine.docker.listContainers()).not.toEqual([])
      demo.interrupt()
      await demo.ended()
    })
  })
})
