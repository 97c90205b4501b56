import { execFileSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { skippedRecordPath } from '../../../contract/workload/skipped-paths.ts'
import { needs } from '../../setup/needs.ts'
import { withMembers } from './members.ts'

const lab = withMembers()
const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
let home: string

beforeEach(async () => {
  home = await mkdtemp(path.join(os.tmpdir(), 'submarine-home-'))
  const context = {
    name: 'lab',
    cluster: { id: 'c-1', name: 'lab' },
    addresses: [lab.served.origin],
    user: 'ana',
    token: lab.ana.token,
  }
  await create({
    '.config/submarine/config.json': JSON.stringify({ version: 1, current: 'lab', contexts: [context] }),
  })
})
afterEach(() => rm(home, { recursive: true }))

async function create(files: Record<string, string>): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(home, name)), { recursive: true })
    await writeFile(path.join(home, name), text, { mode: 0o600 })
  }
}

const run = (cwd: string, ...options: string[]) =>
  runCli(['run', '--detach', ...options, '--', 'echo', 'hello'], {
    cwd: path.resolve(home, cwd),
    env: { HOME: home },
  })

/** The files that reached the cluster. */
async function uploaded(): Promise<string[]> {
  const { world } = lab.served
  const names: string[] = []
  for (const [sha256, { tree }] of world.log.state.blobs) {
    const lines = tree ? (await text(world.blobs.read(sha256))).trimEnd().split('\n') : []
    const entries = lines.map((line) => JSON.parse(line) as TreeEntry)
    names.push(...entries.flatMap((entry) => (entry.type === 'file' ? [entry.path] : [])))
  }
  return names
}

test.each(['.', '..', '/'])(
  '`run` refuses to upload the home directory or its ancestors (%s)',
  async (cwd) => {
    const { code, stderr } = await run(cwd)
    expect([code, await uploaded()]).toEqual([2, []])
    expect(stderr).toContain('--force-upload')
  },
)

test('the CLI does not upload keys, login tokens or .env files, even with --force-upload', async () => {
  await create({
    '.ssh/id_ed25519': key,
    '.env': 'TOKEN=1',
    '.env.example': 'TOKEN=',
    'deploy/cert': key,
    'service-account.json': JSON.stringify({ private_key: key }),
    'train.py': 'assert "-----BEGIN PRIVATE KEY-----" not in text',
    '.submarineignore': '!.ssh/\n!deploy/cert\n!.config/submarine/config.json',
  })
  const { stderr } = await run('.', '--force-upload')
  expect(await uploaded()).toEqual(['.env.example', skippedRecordPath, '.submarineignore', 'train.py'])
  expect(stderr).toContain('Not uploaded (may hold credentials): .env.')
})

test('a code upload applies every .gitignore in the repository, and lets .submarineignore override them', async () => {
  await create({
    'repo/.git/HEAD': '',
    'repo/.gitignore': '*.log\n/app/data/\nconfigs/',
    'repo/app/.submarineignore': '!data/labels.csv\n!configs/\n!.env\nnotes.md',
    'repo/app/lib[1]/.gitignore': '/generated.py\n!keep.log',
    'repo/app/data/images.bin': 'x'.repeat(3 * 1024 ** 2),
    ...Object.fromEntries(
      [
        '.env',
        'a.log',
        'configs/a.yaml',
        'data/labels.csv',
        'generated.py',
        'lib[1]/generated.py',
        'lib[1]/keep.log',
        'notes.md',
      ].map((name) => [`repo/app/${name}`, name]),
    ),
  })
  const sent = [
    '.env',
    '.submarineignore',
    'configs/a.yaml',
    'data/labels.csv',
    'generated.py',
    'lib[1]/.gitignore',
    'lib[1]/keep.log',
  ]
  const dry = await run('repo/app', '--dry-run')
  expect([...dry.stdout.matchAll(/^ +\d+ B {2}(.+)$/gm)].map(([, name]) => name)).toEqual(sent)
  expect(await uploaded()).toEqual([])
  const { stderr } = await run('repo/app')
  expect(await uploaded()).toEqual([...sent, skippedRecordPath].sort())
  expect(stderr).toContain('Not uploaded (ignored): data/images.bin (3 MiB), notes.md, lib[1]/generated.py.')
})

test(
  'a code upload includes a git-tracked file listed in .gitignore, unless it may hold credentials',
  needs.git,
  async () => {
    await create({
      'repo/.gitignore': 'lib/\n.env',
      'repo/.submarineignore': '!data/**',
      ...Object.fromEntries(
        ['.env', 'data/.env', 'lib/built.py', 'lib/util.py'].map((name) => [`repo/${name}`, name]),
      ),
    })
    execFileSync('sh', ['-c', 'git init -q && git add -f lib/util.py .env'], { cwd: path.join(home, 'repo') })
    await run('repo')
    expect(await uploaded()).toEqual(['.gitignore', skippedRecordPath, '.submarineignore', 'lib/util.py'])
  },
)

test("reusing an experiment's code requires the Run permission on it, not just Read", async () => {
  await create({ 'project/train.py': 'print()' })
  const experiment = (await run('project')).stdout.trim()
  const share = (level: 'read' | 'run') =>
    lab.ana.call('experiments.share', {
      params: { experiment },
      body: { visibility: 'everyone', shares: [{ with: 'user:mallory', level }] },
    })
  await share('read')
  const { spec } = await lab.mallory.call('experiments.get', { params: { experiment } })
  const steal = () =>
    lab.mallory.call('experiments.create', {
      body: { name: 'x', command: 'cat *', code: { upload: spec.code?.upload ?? '' } },
    })
  await expect(steal()).rejects.toMatchObject({ errors: [{ pointer: '/code/upload' }] })
  await share('run')
  await steal()
})
