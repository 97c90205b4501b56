import { readFile, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Experiment } from '../contract/api/objects.ts'
import { ProblemError } from '../contract/api/problem.ts'
import { makeAuthority } from './testing/certificates.ts'
import { formatFingerprint } from '../client/trust.ts'
import { followCli, runCli, signedInCluster, startCli } from './testing/run-cli.ts'

const spec = { name: 'train', command: 'true' }
type LoggedInCluster = Awaited<ReturnType<typeof signedInCluster>>
let at: LoggedInCluster

beforeEach(async () => {
  at = await signedInCluster(2)
})
afterEach(() => at.remove())
const cli = (...args: string[]) => runCli(args, { env: at.env, cwd: at.folder })
const first = () => {
  const [agent] = at.cluster.agents
  if (!agent) throw new Error('no agent')
  return agent
}

describe('cluster backup', () => {
  it('`cluster backup` fails when the destination directory or the passphrase file is missing', async () => {
    const nowhere = await cli('cluster', 'backup', 'none/lab.backup', '--passphrase-file', 'pass')
    expect(nowhere).toMatchObject({ code: 2 })
    expect(nowhere.stderr).toContain(`Directory ${path.join(at.folder, 'none')} not found.\n`)
    const noPass = await cli('cluster', 'backup', 'lab.backup', '--passphrase-file', 'pass')
    expect(noPass).toMatchObject({ code: 2 })
    expect(noPass.stderr).toContain('Passphrase file pass not found.\n')
  })
})

describe('logging in', () => {
  const login = (args: string[], input = 'right\n') =>
    runCli(['login', first().origin, '--password-stdin', ...args], {
      env: { SUBMARINE_CONFIG: path.join(at.folder, 'new/config.json') },
      input,
    })
  const sha256 = () => at.cluster.authority?.sha256 ?? ''

  it('`login` saves the agent addresses, the CA and the token in a file with mode 0600', async () => {
    const done = await login(['--trust-fingerprint', formatFingerprint(sha256()), '-o', 'json'])
    expect(done).toMatchObject({ code: 0 })
    expect(JSON.parse(done.stdout)).toMatchObject({ name: 'lab', user: 'admin' })
    expect(done.stdout).not.toContain('token')
    const file = path.join(at.folder, 'new/config.json')
    expect((await stat(file)).mode & 0o777).toBe(0o600)
    const saved = JSON.parse(await readFile(file, 'utf8')) as { contexts: object[] }
    expect(saved.contexts[0]).toMatchObject({
      addresses: at.cluster.agents.map((a) => a.origin),
      ca: expect.stringContaining('BEGIN CERTIFICATE') as string,
      token: expect.any(String) as string,
    })
  })

  it('the CLI saves the logins of two users side by side', async () => {
    const trust = ['--trust-fingerprint', formatFingerprint(sha256())]
    await login(trust)
    const ana = await login([...trust, '--user', 'ana'])
    expect(ana.stderr).toContain('Saved as context ana@lab')
    const saved = await readFile(path.join(at.folder, 'new/config.json'), 'utf8')
    const { current, contexts } = JSON.parse(saved) as { current: string; contexts: { name: string }[] }
    expect([current, contexts.map(({ name }) => name)]).toEqual(['ana@lab', ['lab', 'ana@lab']])
  })

  it('`login` sends no password to a cluster with the wrong CA fingerprint', async () => {
    const done = await login(['--trust-fingerprint', 'ab'.repeat(32)])
    expect(done.code).toBe(4)
    expect(done.stderr).toContain('Fingerprint mismatch')
    expect(first().requests.map((r) => r.id)).toEqual(['ca.get'])
  })

  it('a non-interactive `login` prints the CA fingerprint and suggests --trust-fingerprint', async () => {
    const done = await login([])
    expect(done.code).toBe(2)
    expect(done.stderr).toContain(formatFingerprint(sha256()))
    expect(done.stderr).toContain('--trust-fingerprint')
  })

  it('`login --ca` succeeds with the right password and exits with code 4 for a wrong one', async () => {
    const ca = path.join(at.folder, 'ca.pem')
    await writeFile(ca, at.cluster.authority?.ca ?? '')
    expect(await login(['--ca', ca])).toMatchObject({ code: 0 })
    const wrong = await login(['--ca', ca], 'wrong\n')
    expect(wrong).toMatchObject({ code: 4 })
    expect(wrong.stderr).toContain('hint: Check your user name and password')
  })

  it('the CLI refuses plain HTTP to another machine', async () => {
    const done = await cli('login', 'http://192.0.2.1:80', '--password-stdin')
    expect(done).toMatchObject({ code: 2 })
    expect(done.stderr).toContain('only allowed for localhost')
  })

  it('`login` without an address reuses the user and CA of the current CLI context', async () => {
    await cli('logout')
    first().kill()
    const again = await runCli(['login', '--password-stdin'], { env: at.env, input: 'right\n' })
    expect(again).toMatchObject({ code: 0, stderr: 'Logged in to lab as admin.\n' })
    expect((await cli('node', 'list')).code).toBe(0)
    const nowhere = await runCli(['login'], { env: { SUBMARINE_CONFIG: path.join(at.folder, 'none.json') } })
    expect(nowhere).toMatchObject({ code: 2 })
    expect(nowhere.stderr).toContain('submarine login gpu-1:7460')
  })

  it('`context add` reuses a saved login token only if the cluster has the same CA', async () => {
    const add = () => cli('context', 'add', first().origin, '--trust-fingerprint', sha256())
    const saved = async () => JSON.parse(await readFile(at.config, 'utf8')) as unknown
    expect((await add()).stderr).not.toContain('submarine login')
    expect(await saved()).toMatchObject({ current: 'lab', contexts: [{ token: 'known-token' }] })

    const other = { ...at.context, addresses: ['https://elsewhere:7460'], ca: (await makeAuthority()).ca }
    await writeFile(at.config, JSON.stringify({ version: 1, current: 'lab', contexts: [other] }))
    expect((await add()).stderr).toContain('To log in, run: submarine login')
    expect((await cli('node', 'list')).code).toBe(4)
    const logIn = (...args: string[]) =>
      runCli(['login', '--password-stdin', ...args], { env: at.env, input: 'right\n' })
    expect(await logIn()).toMatchObject({ code: 2, stderr: expect.stringContaining('Use --user.') })
    expect(await logIn('--user', 'ana')).toMatchObject({ code: 0, stderr: 'Logged in to lab as ana.\n' })
    expect(await saved()).toMatchObject({
      current: 'lab-2',
      contexts: [other, { name: 'lab-2', user: 'ana' }],
    })
  })

  it('deletes the saved token on logout', async () => {
    expect((await cli('logout')).code).toBe(0)
    expect((await readFile(at.config, 'utf8')).includes('known-token')).toBe(false)
    expect((await cli('node', 'list')).code).toBe(4)
  })

  it('deletes the saved token but reports an error when logout cannot revoke it', async () => {
    for (const agent of at.cluster.agents) agent.kill()
    const done = await runCli(['logout'], { env: { ...at.env, SUBMARINE_PATIENCE_SECONDS: '0.1' } })
    expect([done.code, done.stderr]).toEqual([6, expect.stringContaining('could not be revoked')])
    expect(await readFile(at.config, 'utf8')).not.toContain('known-token')
  })

  it('the CLI lists and switches between saved clusters without printing their tokens', async () => {
    const listed = await cli('context', 'list', '-o', 'yaml')
    expect(listed.stdout).toContain('name: lab')
    expect(listed.stdout).not.toContain('known-token')
    expect((await cli('context', 'use', 'lab')).code).toBe(0)
    expect((await cli('context', 'use', 'other')).code).toBe(2)
  })
})

describe('exit codes and output', () => {
  it('the CLI keeps data on stdout and messages on stderr', async () => {
    at.cluster.add(spec)
    const got = await cli('experiment', 'get', 'exp-1', '-o', 'json')
    expect(got).toMatchObject({ code: 0, stderr: '' })
    expect(JSON.parse(got.stdout)).toEqual(at.cluster.find('exp-1'))
    const missing = await cli('experiment', 'get', 'nothing')
    expect(missing).toMatchObject({ code: 3, stdout: '' })
    expect(missing.stderr).toMatch(/^error: .*nothing.*\nhint: /)
  })

  it.each([
    [['experiment', 'frobnicate'], 2],
    [['run', '--cpu', 'many', '--', 'true'], 2],
    [['port-forward', 'train', '80:65536'], 2],
    [['run', '--env', 'SUBMARINE_X=1', '--', 'true'], 2],
    [['experiment', 'logs', 'x', '--since', 'yesterday'], 2],
    [['agent', 'start'], 2],
    [['agent', 'start', '--data', 'd', '--advertise', 'nohost'], 2],
    [['agent', 'set-peer', '--data', 'd', 'node-1'], 2],
    [['--help'], 0],
    [['help'], 0],
    [['help', 'experiment', 'rm'], 0],
    [['nodes', 'ls'], 0],
    [['help', 'nothing'], 2],
    [['--version'], 0],
  ])('the CLI with the arguments %j exits with code %i', async (args, code) => {
    expect(await cli(...args)).toMatchObject({ code })
  })

  it.each([
    [['run', '--memory', '8', '--', 'true'], 'such as 8Gi or 8Mi (8 alone means bytes).'],
    [['run', '--timeout', '5', '--', 'true'], 'such as 5m or 5s'],
    [['run', '--grace', '2', '--', 'true'], 'such as 2m or 2s'],
    [['run', '--idle-stop', '2.5', '--', 'true'], 'such as 2.5m or 2.5s'],
    [['run', '--loss-policy', 'lease 10', '--', 'true'], 'such as 10m or 10s'],
    [['run', '--gpu-memory', 'much', '--', 'true'], '\n  --gpu-memory  expected'],
    [['experiment', 'extend', 'x', '2'], "error: duration '2': expected a unit, such as 2m"],
    [
      ['account', 'can-i', 'experiment:creat'],
      "error: action 'experiment:creat': did you mean experiment:create?",
    ],
    [['node', 'rename', 'node-1', 'gpu 2'], "new-name 'gpu 2': expected letters"],
    [['why', 'x'], '(Did you mean experiment why?)'],
    [['exp', 'list'], '(Did you mean experiment?)'],
    [['sbatch'], '(Did you mean experiment submit?)'],
    [['help', 'exp'], "error: unknown command 'exp'\n(Did you mean experiment?)"],
    [['node', 'list', '-o', 'xml'], "error: --output 'xml': expected one of table"],
    [['run', '--mount', '/data:rw', '--', 'true'], 'such as /data:/data:rw'],
    [['account', 'can-i', 'secret:borrow'], 'expected one of secret:use, secret:read'],
    [['account', 'can-i', 'submit'], 'such as experiment:create; kinds: self, cluster, node'],
    [['account', 'can-i', 'create', 'experiment'], 'expected one of experiment:create, '],
    [
      [
        'cluster',
        'reservation',
        'create',
        'x',
        '--for',
        'user:ana',
        '--node',
        'a',
        '--from',
        '2026-01-31',
        '--duration',
        '4h',
      ],
      'is in the past',
    ],
    [['experiment', 'submit', '-f', '/'], 'Cannot read /: is a directory'],
    [['experiment', 'submit', '-f', 'none.yaml'], 'Cannot read none.yaml: no such file'],
    [['experiment', 'submit', '-f', '/dev/null'], '/dev/null is empty'],
  ])('the CLI explains what is wrong with the arguments %j', async (args, message) => {
    const result = await cli(...args)
    expect(result.code).toBe(2)
    expect(result.stderr).toContain(message)
  })

  it('suggests `experiment list` when an experiment is not found', async () => {
    const { code, stderr } = await cli('experiment', 'stop', 'none')
    expect([code, stderr]).toEqual([3, 'error: Not found\nhint: See `submarine experiment list`.\n'])
  })

  it('`experiment spec` prints YAML that can be submitted again', async () => {
    const { id } = at.cluster.add(spec)
    const written = await cli('experiment', 'spec', id)
    expect(written.stdout).toMatch(/^name: train\ncommand: /)
    await writeFile(path.join(at.folder, 'again.yaml'), written.stdout)
    expect(await cli('experiment', 'submit', '-f', 'again.yaml')).toMatchObject({ code: 0 })
  })

  it('the CLI resolves a name to the newest experiment with that name', async () => {
    at.cluster.add(spec)
    const { id } = at.cluster.add(spec)
    const got = await cli('experiment', 'get', 'train', '-o', 'json')
    expect(JSON.parse(got.stdout)).toMatchObject({ id })
  })

  it('the CLI exits with code 6 and lists the agents it tried when none responds', async () => {
    at.cluster.agents.forEach((agent) => agent.kill())
    const env = { ...at.env, SUBMARINE_PATIENCE_SECONDS: '0.5' }
    const done = await runCli(['node', 'list'], { env })
    expect(done.code).toBe(6)
    expect(done.stderr).toContain(at.context.addresses[1])
  })

  it('the CLI refuses an agent of another cluster', async () => {
    const other = await signedInCluster()
    const env = {
      ...at.env,
      SUBMARINE_ADDRESS: other.context.addresses[0] ?? '',
      SUBMARINE_TOKEN: 'known-token',
    }
    const ca = path.join(at.folder, 'ca.pem')
    await writeFile(ca, at.context.ca ?? '')
    const done = await runCli(['node', 'list'], { env: { ...env, SUBMARINE_CA: ca } })
    await other.remove()
    expect(done.code).toBe(6)
    expect(done.stderr).toContain("not signed by this cluster's CA")
    expect(other.cluster.agents[0]?.requests).toEqual([])
  })

  it('explains why an experiment has no output files', async () => {
    at.cluster.add(spec)
    const waiting = await cli('experiment', 'files', 'exp-1')
    expect(waiting).toMatchObject({ code: 0, stdout: '' })
    expect(waiting.stderr).toContain('no artifacts yet')
    at.cluster.finish('exp-1', 'Succeeded')
    expect((await cli('experiment', 'files', 'exp-1')).stderr).toContain('$SUBMARINE_OUTPUT')
  })

  it('warns that the outputs of a running task may be incomplete', async () => {
    at.cluster.add(spec)
    expect((await cli('experiment', 'files', 'exp-1')).stderr).toContain('may be missing or out of date')
    at.cluster.finish('exp-1', 'Succeeded')
    expect((await cli('experiment', 'files', 'exp-1')).stderr).not.toContain('may be missing')
  })

  it('`cp` rejects a destination in a task that starts with ~, which is not expanded', async () => {
    const refused = { code: 2, stderr: expect.stringContaining('"~" is not expanded') }
    expect(await cli('cp', '.', 'exp-1:~/')).toMatchObject(refused)
  })

  it('the CLI prints tables without colour into a pipe', async () => {
    at.cluster.add(spec)
    const { stdout } = await cli('experiment', 'list')
    expect(stdout).toMatch(/^ID +NAME +STATE/)
    expect(stdout).toContain('process (no isolation)')
    expect(stdout).not.toContain('\u001b')
  })
})

describe('submit', () => {
  const submit = (text: string, ...more: string[]) =>
    runCli(['experiment', 'submit', '-f', '-', ...more], { env: at.env, input: text })

  it('reports every invalid spec field with its line and column', async () => {
    const done = await submit('name: train\ncommand: true\nresources:\n  memory: lots\n  speed: 9\n')
    expect(done.code).toBe(2)
    expect(done.stderr).toContain('stdin:4:11  resources.memory')
    expect(done.stderr).toContain('stdin:5:10  resources.speed')
    expect(first().requests).toEqual([])
  })

  it('rejects YAML that does not contain an experiment spec', async () => {
    const list = await submit('- a\n- b\n')
    const words = await submit('python train.py\n')
    for (const done of [list, words])
      expect(done).toMatchObject({
        code: 2,
        stderr: expect.stringContaining('stdin does not contain an experiment spec'),
      })
  })

  it('reports invalid YAML with its line and column', async () => {
    const done = await submit('name: [train\ncommand: true\n')
    expect(done.code).toBe(2)
    expect(done.stderr).toMatch(/stdin:2:\d+/)
  })

  it("`experiment submit --wait` prints the experiment ID and returns the task's exit code", async () => {
    expect(await submit('name: a\ncommand: "true"\n')).toMatchObject({ code: 0, stdout: 'exp-1\n' })
    const waiting = followCli(['experiment', 'submit', '-f', '-', '--wait', '-o', 'json'], {
      env: at.env,
      input: 'name: b\ncommand: "exit 9"\n',
    })
    await waiting.saw('exp-2: Running')
    at.cluster.finish('exp-2', 'Failed', 9)
    const done = await waiting.ended
    expect(done.code).toBe(9)
    expect((JSON.parse(done.stdout) as Experiment).state).toBe('Failed')
  })

  it('reruns an experiment with the same spec', async () => {
    await submit('name: a\ncommand: "true"\nresources: cpu=2\ntimeout: 90\n')
    const again = await runCli(['experiment', 'rerun', 'a', '-o', 'json'], { env: at.env })
    expect(again.code, again.stderr).toBe(0)
    const { id, spec } = JSON.parse(again.stdout) as Experiment
    expect([id, spec]).toEqual(['exp-2', at.cluster.find('exp-1').spec])
    const followed = followCli(['experiment', 'rerun', 'a', '--wait'], { env: at.env })
    await followed.saw('exp-3 (a) submitted')
    at.cluster.finish('exp-3', 'Failed', 3)
    expect(await followed.ended).toMatchObject({ code: 3 })
  })

  it('the CLI exits with code 124 after --wait-timeout and leaves the experiment running', async () => {
    const done = await submit('name: a\ncommand: "true"\n', '--wait-timeout', '1s')
    expect(done.code).toBe(124)
    expect(done.stderr).toContain('submarine stop exp-1')
    expect(at.cluster.find('exp-1').state).toBe('Running')
  })

  it('the CLI creates no duplicate experiment when an agent dies during submission', async () => {
    first().beforeAnswer = (request, agent) => request.id === 'experiments.create' && agent.kill()
    expect(await submit('name: a\ncommand: "true"\n')).toMatchObject({ code: 0, stdout: 'exp-1\n' })
    expect(at.cluster.experiments.size).toBe(1)
  })
})

describe('edit', () => {
  it("the CLI edits an experiment's tags and description", async () => {
    at.cluster.add({ ...spec, tags: ['nightly'] })
    const edit = (...args: string[]) => cli('experiment', 'edit', 'exp-1', ...args)
    expect(await edit('--description', 'a good one', '--tag', 'lr=0.1', '--tag', 'note=a=b')).toMatchObject({
      code: 0,
      stdout: 'exp-1 updated\n',
    })
    expect((await cli('experiment', 'get', 'exp-1')).stdout).toMatch(
      /^description +a good one\ntags +nightly, lr=0\.1, note=a=b$/m,
    )
    await edit('--tag', 'lr=')
    const { stdout } = await cli('experiment', 'get', 'exp-1', '-o', 'json')
    expect(JSON.parse(stdout)).toMatchObject({ description: 'a good one', tags: { note: 'a=b' } })
    expect(await edit('--tag', 'nightly=')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('Cannot remove tag nightly: it is part of the submitted spec'),
    })
    expect(await edit()).toMatchObject({ code: 2 })
    expect((await edit('--tag', '=x')).stderr).toContain('expected KEY=VALUE')
    expect(await cli('experiment', 'edit', 'exp-9', '--description', 'x')).toMatchObject({ code: 3 })
  })
})

describe('following logs and runs', () => {
  it("the CLI resumes a task's log from another agent without losing or repeating a line", async () => {
    at.cluster.add(spec)
    const lines = Array.from({ length: 40 }, (_, i) => `line ${i}`)
    lines.slice(0, 20).forEach((line) => at.cluster.log('exp-1', line))
    first().dieAfterLines = 13
    const logs = followCli(['experiment', 'logs', '-f', 'exp-1'], { env: at.env })
    await logs.saw('line 19')
    lines.slice(20).forEach((line) => at.cluster.log('exp-1', line))
    at.cluster.finish('exp-1', 'Succeeded')
    expect(await logs.ended).toEqual({ code: 0, stdout: lines.join('\n') + '\n', stderr: '' })
    const resumed = at.cluster.agents[1]?.requests.filter((r) => r.id === 'experiments.logs')
    expect(resumed?.[0]?.query.get('offset')).not.toBeNull()
  })

  it('resumes the logs of several tasks and prefixes each line with its task', async () => {
    at.cluster.add({ ...spec, roles: { worker: { replicas: 2 } } })
    const both = (text: string) =>
      [0, 1].forEach((i) => at.cluster.log('exp-1', text, 'stdout', `exp-1-worker-${i}`))
    both('one')
    both('two')
    first().dieAfterLines = 3
    const logs = followCli(['experiment', 'logs', '-f', 'exp-1'], { env: at.env })
    await logs.saw('[worker-1] two')
    both('three')
    at.cluster.finish('exp-1', 'Succeeded')
    const expected = ['one', 'two', 'three'].flatMap((t) => [`[worker-0] ${t}`, `[worker-1] ${t}`])
    expect((await logs.ended).stdout.trim().split('\n').toSorted()).toEqual(expected.toSorted())
  })

  it("`run` uploads the directory once and exits with the task's exit code", async () => {
    await writeFile(path.join(at.folder, 'train.py'), 'print(1)')
    const run = followCli(['run', '--env', 'A=1', '--cpu', '500m', '--', 'python', 'train.py', '--lr', '1'], {
      env: at.env,
      cwd: at.folder,
    })
    await run.saw('exp-1: Running')
    at.cluster.log('exp-1', 'hello')
    at.cluster.log('exp-1', 'oh', 'stderr')
    at.cluster.finish('exp-1', 'Failed', 3)
    const done = await run.ended
    expect(done).toMatchObject({ code: 3, stdout: 'hello\n' })
    expect(done.stderr).toContain('\noh\n')
    const created = at.cluster.find('exp-1')
    expect(created.spec.roles.worker).toMatchObject({
      command: ['python', 'train.py', '--lr', '1'],
      env: { A: '1' },
    })
    expect([...at.cluster.trees.keys()]).toEqual([created.spec.code?.upload])
    // The upload names the login file as skipped, and has none of its content.
    expect([...at.cluster.blobs.values()].map(String)).toEqual([
      '[{"path":"config.json","why":"key"}]print(1)',
    ])
    const create = first().requests.find((r) => r.id === 'experiments.create')
    expect(create?.headers['idempotency-key']).toBeTruthy()
  })

  it('`run -o json` prints the result to stdout and the log to stderr', async () => {
    const run = followCli(['run', '--no-upload', '-o', 'json', '--', 'true'], { env: at.env, cwd: at.folder })
    await run.saw('exp-1: Running')
    at.cluster.log('exp-1', 'hello')
    at.cluster.finish('exp-1', 'Succeeded')
    const done = await run.ended
    expect(JSON.parse(done.stdout)).toMatchObject({ id: 'exp-1', state: 'Succeeded' })
    expect(done.stderr).toContain('\nhello\n')
  })

  it('`run` uploads nothing for an unschedulable job', async () => {
    await writeFile(path.join(at.folder, 'train.py'), 'print(1)')
    first().beforeAnswer = ({ id }) => {
      if (id === 'experiments.create') throw new ProblemError('never_fits', 'no node has 9 GPUs')
    }
    const done = await runCli(['run', '--gpu', '9', '--', 'true'], { env: at.env, cwd: at.folder })
    expect(done.code).toBe(2)
    expect(done.stderr).toContain('no node has 9 GPUs')
    expect(at.cluster.blobs.size).toBe(0)
  })

  it('retries an upload on another agent when the first agent dies', async () => {
    await writeFile(path.join(at.folder, 'data.bin'), Buffer.alloc(300_000, 7))
    first().beforeAnswer = (request, agent) => request.id === 'blobs.create' && agent.kill()
    const done = await runCli(['run', '--detach', '--', 'true'], { env: at.env, cwd: at.folder })
    expect(done).toMatchObject({ code: 0, stdout: 'exp-1\n' })
  })

  it('`run` exits on Ctrl-C, leaves the experiment running and prints how to stop it', async () => {
    const run = startCli(['run', '--no-upload', '--', 'sleep', '9'], { env: at.env, cwd: at.folder })
    await run.saw('exp-1: Running')
    run.interrupt()
    const done = await run.ended
    expect(done.code).toBe(130)
    expect(done.stderr).toContain('submarine stop exp-1')
    expect(at.cluster.find('exp-1').state).toBe('Running')
  })
})
