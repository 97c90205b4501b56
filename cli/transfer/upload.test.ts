import { execFileSync } from 'node:child_process'
import { createCipheriv, generateKeyPairSync, hash } from 'node:crypto'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { limits } from '../../contract/api/limits.ts'
import { gitDiffPath } from '../../contract/trees/entry.ts'
import { needs } from '../../test/setup/needs.ts'
import { runCli, signedInCluster } from '../testing/run-cli.ts'

let at: Awaited<ReturnType<typeof signedInCluster>>
let root: string
beforeEach(async () => {
  at = await signedInCluster()
  root = path.join(at.folder, 'project')
  fs.mkdirSync(root)
})
afterEach(async () => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
  await at.remove()
})

const inRoot = (name: string) => path.join(root, name)
const agent = () => at.cluster.agents[0] ?? expect.unreachable()
const noise = (seed: number, bytes: number) =>
  createCipheriv('aes-128-ctr', Buffer.alloc(16, seed), Buffer.alloc(16)).update(Buffer.alloc(bytes))
// The agent shares this thread, and hashing a large blob can block it for seconds on a busy machine.
const run = (...options: string[]) =>
  runCli(['run', '--detach', ...options, '--', 'true'], {
    env: { ...at.env, HOME: at.folder, SUBMARINE_PATIENCE_SECONDS: '60' },
    cwd: root,
  })

function write(files: Record<string, string | Buffer>): void {
  for (const [name, content] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(inRoot(name)), { recursive: true })
    fs.writeFileSync(inRoot(name), content)
  }
}

const writeMany = (count: number, bytes: number) =>
  write(Object.fromEntries(Array.from({ length: count }, (_, n) => [`src/${n}.py`, noise(n, bytes)])))

/** Runs the CLI, checks the digests of the uploaded tree, and returns it with the blobs that were sent. */
async function upload() {
  agent().requests.length = 0
  const { code, stdout, stderr } = await run()
  expect(code, stderr).toBe(0)
  const spec = at.cluster.find(stdout.trim()).spec
  const entries = at.cluster.trees.get(spec.code?.upload ?? '') ?? []
  for (const entry of entries.filter(({ type }) => type === 'file'))
    expect(hash('sha256', at.cluster.read(entry)), entry.path).toBe(entry.sha256)
  const sent = agent().requests.flatMap(({ id, body }) => (id === 'blobs.create' ? [body] : []))
  const text = (name: string) => {
    const entry = entries.find((one) => one.path === name)
    return entry && at.cluster.read(entry).toString()
  }
  return { entries, sent, text, stderr, git: spec.code?.git }
}

describe('uploading a directory', () => {
  it('preserves unusual names, modes, times, empty directories and symlinks in an upload', async () => {
    write({ 'a/run.sh': 'echo', 'a.b': '', 'new\nline\\%41%0A': 'x', 'node_modules/x.js': '' })
    fs.writeFileSync(Buffer.concat([Buffer.from(inRoot('caf')), Buffer.of(0xe9)]), 'latin')
    fs.chmodSync(inRoot('a/run.sh'), 0o750)
    fs.utimesSync(inRoot('a/run.sh'), 1000.25, 1000.25)
    fs.mkdirSync(inRoot('empty'))
    fs.symlinkSync('../a.b', inRoot('a/inside'))
    fs.symlinkSync('/datasets/x', inRoot('data'))
    execFileSync('mkfifo', [inRoot('pipe')])
    const { entries, text, stderr } = await upload()
    expect(entries).toMatchObject([
      { path: '.submarine' },
      { path: '.submarine/skipped.json' },
      { path: 'a', type: 'directory' },
      { path: 'a/inside', type: 'symlink', target: '../a.b' },
      { path: 'a/run.sh', mode: 0o750, mtime_us: 1000_250_000 },
      { path: 'a.b', bytes: 0 },
      { path: 'caf%E9' },
      { path: 'data', target: '/datasets/x' },
      { path: 'empty', type: 'directory' },
      { path: 'new%0Aline%5C%41%250A' },
    ])
    expect(text('caf%E9')).toBe('latin')
    expect(stderr).toContain('without their targets: data -> /datasets/x. ')
    expect(stderr).toContain('Not uploaded (special files): pipe.')
  })

  it('the CLI uploads only the edited file again, not unchanged or renamed files', async () => {
    writeMany(20, 100_000)
    write({ 'train.py': 'lr = 1' })
    const now = Date.now.bind(Date)
    vi.spyOn(Date, 'now').mockImplementation(() => now() + 5000)
    await upload()
    write({ 'train.py': 'lr = 0.1' })
    fs.renameSync(inRoot('src/3.py'), inRoot('moved.py'))
    const opened = vi.spyOn(fs, 'openSync')
    syncBuiltinESMExports()
    expect((await upload()).sent.map(String)).toEqual(['lr = 0.1'])
    const names = opened.mock.calls.map(([file]) => path.relative(root, String(file)))
    expect(new Set(names.filter((name) => !name.startsWith('.')))).toEqual(new Set(['moved.py', 'train.py']))
    const cache = path.join(at.folder, '.cache/submarine/uploads')
    expect(fs.readdirSync(cache).map((name) => fs.statSync(path.join(cache, name)).mode & 0o777)).toEqual([
      0o600,
    ])
  })

  it('notices an edit that leaves the size and the timestamps as they were', async () => {
    write({ 'train.py': 'lr = 1' })
    const frozen = fs.lstatSync(inRoot('train.py'))
    const { fstatSync, lstatSync } = fs
    const freeze = (stats?: fs.Stats) => (stats?.ino === frozen.ino ? frozen : stats)
    vi.spyOn(Date, 'now').mockReturnValue(Math.ceil(frozen.ctimeMs))
    vi.spyOn(fs, 'fstatSync').mockImplementation(((fd: number) => freeze(fstatSync(fd))) as never)
    vi.spyOn(fs, 'lstatSync').mockImplementation(((file: string) =>
      freeze(lstatSync(file, { throwIfNoEntry: false }))) as never)
    syncBuiltinESMExports()
    await upload()
    write({ 'train.py': 'lr = 2' })
    expect((await upload()).text('train.py')).toBe('lr = 2')
  })

  it('the CLI uploads a file again if the cluster deletes its stored copy during the upload', async () => {
    write({ 'train.py': 'print()' })
    await upload()
    agent().beforeAnswer = ({ id }) => void (id === 'blobs.missing' && at.cluster.blobs.clear())
    const { sent, stderr } = await upload()
    expect(sent.map(String)).toEqual(['print()'])
    expect(stderr).toContain('Retrying.')
  })

  it('keeps serving its connections while it reads small files from a slow disk', async () => {
    writeMany(5, 1234)
    const { readSync } = fs
    const steps: string[] = []
    vi.spyOn(fs, 'readSync').mockImplementation((...args: Parameters<typeof readSync>) => {
      if (args[1].byteLength === 1234) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30)
        steps.push('read')
        setImmediate(() => steps.push('turn'))
      }
      return readSync(...args)
    })
    syncBuiltinESMExports()
    await upload()
    expect(steps.slice(-10).join(' ')).toBe('read turn '.repeat(5).trim())
  })

  it.each([
    [1, 0, 'Uploaded 1 file'],
    [Infinity, 1, 'log.txt keeps changing during the upload'],
  ])('retries reading a file that changes %d times during an upload', async (changes, code, message) => {
    write({ 'log.txt': 'x'.repeat(100_000) })
    const { readSync } = fs
    vi.spyOn(fs, 'readSync').mockImplementation((...args: Parameters<typeof readSync>) => {
      if (args[1].byteLength >= 100_000 && changes-- > 0) fs.appendFileSync(inRoot('log.txt'), 'more')
      return readSync(...args)
    })
    syncBuiltinESMExports()
    expect(await run()).toMatchObject({ code, stderr: expect.stringContaining(message) })
    expect([...at.cluster.blobs.values()].map(({ length }) => length)).toEqual(code ? [] : [100_004])
  })

  it('rejects a code upload above the size limit and names its largest directory', async () => {
    write({ 'data/images.bin': '', 'train.py': 'print()' })
    fs.truncateSync(inRoot('data/images.bin'), limits.treeBytes + 1)
    const { code, stderr } = await run()
    expect(stderr).toContain('Large upload (256 GiB): data/ (256 GiB). ')
    expect(stderr).toContain('too large to upload (limit: 256 GiB)')
    expect(code).toBe(1)
  })
})

describe('the git diff', needs.git, () => {
  const git = (line: string) =>
    execFileSync('sh', ['-ec', `alias git='git -c user.name=a -c user.email=a@b'\n${line}`], {
      cwd: root,
    }).toString()

  it('records a git diff of uploaded and deleted files, without secrets', async () => {
    const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
    const secrets = ['.env', 'old.env', 'untracked.yaml', 'private.txt', 'conf/.env']
    write({ 'train.py': 'lr = 1\n', 'gone.py': 'old\n', 'deleted-key': key, 'emptied-key': key, big: '' })
    write(Object.fromEntries(secrets.map((name) => [name, 'SECRET=1\n'])))
    git('git init -qb main; git add -A; git commit -qm first')
    const clean = await upload()
    expect(clean.git).toEqual({ commit: git('git rev-parse HEAD').trim(), branch: 'main', dirty: false })
    expect(clean.text(gitDiffPath)).toBeUndefined()

    git('git rm -qr gone.py old.env deleted-key conf; git rm -q --cached untracked.yaml')
    write({ 'train.py': 'lr = 2\n', '.env': 'SECRET=2\n', 'private.txt': 'SECRET=2\n', 'emptied-key': '' })
    write({ conf: 'now a file\n', big: 'line\n'.repeat(300_000) })
    write({ '.gitignore': 'untracked.yaml', '.submarineignore': 'private.txt' })
    git('git add conf; git config diff.external "touch ran"; git config diff.noprefix true')
    const diff = (await upload()).text(gitDiffPath) ?? ''
    expect(diff.match(/^diff .*/gm)).toEqual([
      'diff --git a/gone.py b/gone.py',
      'diff --git a/train.py b/train.py',
    ])
    expect(diff).toMatch(/^# Changed files left out .*: 9\n/)
    expect(fs.existsSync(inRoot('ran'))).toBe(false)
    execFileSync('git', ['apply', '--check', '--reverse'], { cwd: root, input: diff })
  })

  it('a code upload records a note when `git diff` fails', async () => {
    write({ 'train.py': 'lr = 1\n' })
    git('git init -qb main; git add -A; git commit -qm first')
    // As in a partial clone without a network, the old content is missing.
    const blob = git('git rev-parse HEAD:train.py').trim()
    fs.rmSync(inRoot(`.git/objects/${blob.slice(0, 2)}/${blob.slice(2)}`))
    write({ 'train.py': 'lr = 2\n' })
    git('touch -t 202001010000 train.py')
    expect((await upload()).text(gitDiffPath)).toMatch(/^# The changes were not recorded/)
  })
})
