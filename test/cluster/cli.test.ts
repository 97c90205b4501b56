import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findNode } from '../../cli/pinned-node.js'
import { runCli } from '../../cli/testing/run-cli.ts'
import { needs } from '../setup/needs.ts'
import { cliEntry } from '../setup/cli-entry.ts'
import { type Agent, eventually, Lab, password } from './lab.ts'

describe('the submarine command on a real cluster', () => {
  let lab: Lab
  let directory: string
  beforeAll(async () => {
    lab = await Lab.start()
    directory = join(lab.folder, 'project')
    await mkdir(join(directory, 'data'), { recursive: true })
    await writeFile(join(directory, 'main.sh'), 'cat data/words.txt\ncat secret.txt\n')
    await writeFile(join(directory, 'data', 'words.txt'), 'from a subfolder\n')
    await writeFile(join(directory, 'secret.txt'), 'not for the cluster\n')
    await writeFile(join(directory, '.submarineignore'), 'secret.txt\n')
  })
  afterAll(() => lab.stop())

  function start(args: string[]): ChildProcess {
    const env = {
      ...process.env,
      SUBMARINE_CONFIG: join(lab.folder, 'config.json'),
      XDG_CACHE_HOME: lab.folder,
      NO_COLOR: '1',
    }
    return spawn(findNode(), [cliEntry, ...args], { cwd: directory, env, stdio: ['pipe', 'pipe', 'pipe'] })
  }

  async function run(...args: string[]): Promise<{ code: number | null; out: string; err: string }> {
    const child = start(args)
    child.stdin?.end(`${password}\n`)
    const [out, err] = await Promise.all([
      child.stdout ? text(child.stdout) : '',
      child.stderr ? text(child.stderr) : '',
      once(child, 'close'),
    ])
    return { code: child.exitCode, out, err }
  }

  async function login(agent: Agent): Promise<void> {
    const { code, err } = await run('login', agent.url, '--user', 'admin', '--password-stdin')
    expect(code, err).toBe(0)
  }

  it("`run` uploads the code without ignored files, prints the job's log and returns its exit code", async () => {
    await login(await lab.leader())
    const { code, out } = await run('run', '--cpu', '0.5', '--memory', '64Mi', '--', 'sh', 'main.sh')
    expect(out).toBe('from a subfolder\n')
    expect(code).toBe(1)
  })

  it('the CLI uploads --code with a spec file, and shows how to read the logs if the job fails', async () => {
    await writeFile(
      join(directory, 'filed.yaml'),
      'name: filed\ncommand: sh main.sh\nresources: cpu=0.5, memory=64Mi\n',
    )
    const { code, err } = await run('experiment', 'submit', '-f', 'filed.yaml', '--code', '.', '--wait')
    expect(code).toBe(1)
    const [, id = ''] = /To see the logs, run: submarine experiment logs (\S+)/.exec(err) ?? []
    expect((await run('experiment', 'logs', id)).out).toBe('from a subfolder\n')
    const missing = await run('experiment', 'submit', '-f', 'filed.yaml', '--code', 'nowhere')
    expect(missing).toMatchObject({ code: 2, out: '' })
    expect(missing.err).toMatch(/Directory .*nowhere not found/)
  })

  it("the CLI follows a job's log through another agent without a gap when the leader is killed", async () => {
    const leader = await lab.leader()
    await login(leader)
    // The first node with free capacity gets the task. Keep it off the leader, or the kill would stall the
    // log.
    if (leader === lab.agents[0]) {
      const filler = await lab.submit({
        name: 'filler',
        command: 'sleep 600',
        resources: 'cpu=2, memory=64Mi',
      })
      await lab.until(filler.id, ({ state }) => state === 'Running')
    }
    const script = 'i=1; while [ $i -le 80 ]; do echo $i; i=$((i+1)); sleep 0.1; done; exit 4'
    const child = start([
      'run',
      '--no-upload',
      '--name',
      'followed',
      '--cpu',
      '0.5',
      '--memory',
      '64Mi',
      '--',
      'sh',
      '-c',
      script,
    ])
    let out = ''
    child.stdout?.on('data', (chunk: Buffer) => (out += chunk.toString()))
    await eventually('some lines', () => out.split('\n').length > 5)
    const waited = run('wait', 'followed')
    await eventually('more lines', () => out.split('\n').length > 20)
    const closed = once(child, 'close')
    await leader.kill()
    const [code] = (await closed) as [number]
    expect(out).toBe(Array.from({ length: 80 }, (_, at) => `${at + 1}\n`).join(''))
    expect([code, (await waited).code]).toEqual([4, 4])
    await leader.start()
    expect((await lab.client().call('experiments.list', { query: { name: 'followed' } })).items).toHaveLength(
      1,
    )
  })

  it(
    'the CLI uploads only changed code files, records the git diff and downloads the same code',
    needs.git,
    async () => {
      const cwd = join(lab.folder, 'round-trip')
      await mkdir(cwd)
      const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd, encoding: 'latin1' })
      const env = {
        SUBMARINE_ADDRESS: lab.agents[0]?.url ?? '',
        SUBMARINE_TOKEN: lab.token,
        XDG_CACHE_HOME: lab.folder,
      }
      const cli = (...args: string[]) => runCli(args, { cwd, env })
      const submit = () =>
        cli('run', '-d', '--cpu', '0.5', '--memory', '64Mi', '--', 'cp -a src "$SUBMARINE_OUTPUT"')
      sh(`echo 'lr = 1' > train.py; git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm first
      mkdir -p src/empty src/a; cd src; head -c 35000000 /dev/urandom > weights; echo x > "$(printf 'a/caf\\351\\n%%0A')"
      ln -s a latest; ln -s /datasets/x data; echo true > run.sh; chmod 750 run.sh a`)
      await lab.ended((await submit()).stdout.trim())
      sh(`echo 'lr = 2' > train.py`)
      const second = await submit()
      const id = (await lab.ended(second.stdout.trim())).id
      expect(second.stderr).toMatch(/Uploaded 4 files, 33.4 MiB \(\d+ B sent\)/)
      expect((await cli('experiment', 'diff', id)).stdout).toContain('-lr = 1\n+lr = 2\n')

      expect((await cli('experiment', 'download', id, '--to', '../downloaded')).code).toBe(0)
      expect((await cli('experiment', 'download', id, '--archive', '../unpacked/all.tar')).code).toBe(0)
      sh('cd ../unpacked; tar xf all.tar')
      const listing = (at: string) =>
        sh(`cd ${at}/src; find . -mindepth 1 -printf '%p %y %m %Ts %l\\n' | sort`)
      expect(listing('../downloaded')).toBe(listing('.'))
      sh('for copy in downloaded unpacked; do diff -r --no-dereference src ../$copy/src; done')
    },
  )

  it('downloads an output file whose name contains spaces and a percent sign', async () => {
    const { id } = await lab.submit({
      name: 'files',
      command: 'mkdir -p $SUBMARINE_OUTPUT/a; echo one > "$SUBMARINE_OUTPUT/a/with space %41.txt"',
      resources: 'cpu=0.5, memory=64Mi',
    })
    await lab.ended(id)
    const { code, err } = await run('experiment', 'download', id, '--to', 'results')
    expect(code, err).toBe(0)
    const found = await readFile(join(directory, 'results', 'a', 'with space %41.txt'), 'utf8')
    expect(found).toBe('one\n')
    await rm(join(directory, 'results'), { recursive: true })
  })
})
