import { hash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Artifact } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { runCli, signedInCluster } from '../testing/run-cli.ts'
import { windowsName } from '../../client/transfer/local-files.ts'

const MiB = 1024 ** 2
const large = Buffer.alloc(2 * MiB, 'not a divisor')
let at: Awaited<ReturnType<typeof signedInCluster>>
beforeEach(async () => {
  at = await signedInCluster(2)
  at.cluster.add({ name: 'train', command: 'true' }, 'Succeeded')
})
afterEach(() => at.remove())

const local = (name = '') => path.join(at.folder, 'results', name)
const textOf = (name: string) => fs.readFileSync(local(name), 'utf8')
const agent = (index: number) => at.cluster.agents[index] ?? expect.unreachable()
const fetches = (index: number) =>
  agent(index).requests.filter(({ id }) => /artifact(_batch)?$|archive$/.test(id))
const artifacts = (...args: string[]) =>
  runCli(['experiment', 'download', 'exp-1', ...args], { env: at.env, cwd: at.folder })
const download = (...args: string[]) => artifacts(...args, '--to', 'results')

function output(name: string, content: Buffer | string, more: Partial<Artifact> = {}): void {
  const data = Buffer.from(content)
  const file = {
    type: 'file',
    mode: 0o644,
    mtime_us: 0,
    bytes: data.length,
    sha256: hash('sha256', data),
  } as const
  at.cluster.artifacts.push({
    task: 'exp-1-worker-0',
    attempt: 1,
    copies: 2,
    path: name,
    data,
    ...file,
    ...more,
  })
}

describe('downloading outputs', () => {
  it('an output download preserves metadata, symlinks and sparse files, and skips unchanged files', async () => {
    output('caf%E9%0A', 'latin')
    output('empty', '')
    output('latest', '', { type: 'symlink', target: 'step_1100' })
    output('sparse', Buffer.concat([Buffer.from('x'), Buffer.alloc(8 * MiB)]))
    output('step_1100', '', { type: 'directory', mode: 0o555, mtime_us: 5_000_000 })
    output('step_1100/run', 'echo', { mode: 0o4755, mtime_us: 1_700_000_000_123_457 })
    output('unused', '', { type: 'directory', mode: 0o755 })
    at.cluster.finish('exp-1', 'Succeeded')
    expect(await download()).toMatchObject({ code: 0, stderr: 'Downloaded 4 files, 8 MiB, to results.\n' })
    expect(fs.readdirSync(local(), 'latin1')).toEqual([
      'café\n',
      'empty',
      'latest',
      'sparse',
      'step_1100',
      'unused',
    ])
    expect(fs.statSync(local('latest/run'), { bigint: true })).toMatchObject({ mode: 0o100755n })
    expect(fs.statSync(local('latest/run'), { bigint: true }).mtimeNs / 1000n).toBe(1_700_000_000_123_457n)
    expect(fs.statSync(local('step_1100'))).toMatchObject({ mode: 0o40555, mtimeMs: expect.closeTo(5000) })
    expect(fs.statSync(local('sparse')).size).toBe(8 * MiB + 1)
    expect(fs.statSync(local('sparse')).blocks * 512).toBeLessThan(MiB)

    fs.writeFileSync(local('step_1100/run'), 'edit')
    expect((await download()).stderr).toContain('1 file, 4 B, to results (3 already up to date).')
    expect(textOf('step_1100/run')).toBe('echo')
    fs.chmodSync(local('step_1100'), 0o755)
  })

  it('downloads only the requested output path, into one directory per task', async () => {
    output('a/model', 'first')
    output('ab', 'other')
    output('a/model', 'second', { task: 'exp-1-worker-1' })
    await download('a/')
    expect([textOf('worker-0/a/model'), textOf('exp-1-worker-1/a/model')]).toEqual(['first', 'second'])
    expect(fs.readdirSync(local('worker-0'))).toEqual(['a'])
    expect((await download('missing')).code).toBe(3)
  })

  it.each([
    ['large files', [large]],
    ['files that another thread hashes', [Buffer.concat([large], 33 * MiB)]],
    ['small files', [1, 2, 3].map((fill) => Buffer.alloc(30_000, fill))],
  ])('resumes downloading %s from another agent when the first agent dies', async (_, contents) => {
    for (const [index, content] of contents.entries()) output(`${index}`, content)
    agent(0).cutBytesAt = 40_000
    expect((await download()).code).toBe(0)
    expect(contents.every((content, index) => content.equals(fs.readFileSync(local(`${index}`))))).toBe(true)
    expect(fetches(1)).toHaveLength(1)
  })

  /** Runs a download that fails midway, and returns the path and size of its partial file. */
  async function interrupted(command: () => Promise<{ code: number | null }>, directory: string) {
    agent(0).cutBytesAt = MiB
    agent(1).beforeAnswer = () => {
      throw new ProblemError('internal')
    }
    expect((await command()).code).toBe(1)
    agent(1).beforeAnswer = () => undefined
    const part = path.join(directory, fs.readdirSync(directory).find((name) => name.endsWith('.part')) ?? '')
    return { part, size: fs.statSync(part).size }
  }

  it.each(['intact', 'damaged', 'outdated'])(
    'finishes an interrupted download when the partial local file is %s',
    async (state) => {
      output('model', large)
      const { part, size } = await interrupted(download, local())
      if (state === 'damaged') fs.writeFileSync(part, Buffer.alloc(size, 1))
      if (state === 'outdated') output('model', (at.cluster.artifacts.pop()?.data ?? large).subarray(1))
      agent(1).requests.length = 0
      expect((await download()).code).toBe(0)
      const ranges = {
        intact: [`bytes=${size}-`],
        damaged: [`bytes=${size}-`, undefined],
        outdated: [undefined],
      }
      expect(fetches(1).map(({ headers }) => headers.range)).toEqual(ranges[state as 'intact'])
      expect(fs.readdirSync(local())).toEqual(['model'])
      expect(hash('sha256', fs.readFileSync(local('model')))).toBe(at.cluster.artifacts[0]?.sha256)
    },
  )

  it('resumes an interrupted download of job outputs as an archive', async () => {
    at.cluster.archive = large
    const { size } = await interrupted(() => artifacts('--archive', 'results/all.tar'), local())
    expect((await artifacts('--archive', 'results/all.tar')).code).toBe(0)
    expect(fetches(1).at(-1)?.headers.range).toBe(`bytes=${size}-`)
    expect(fs.readFileSync(local('all.tar')).equals(large)).toBe(true)
  })

  it('downloads the newer file when a running task replaces an output', async () => {
    output('model', 'epoch 1')
    agent(0).beforeAnswer = ({ id }) => {
      if (id !== 'experiments.artifacts') return
      at.cluster.artifacts.pop()
      output('model', 'epoch 2')
    }
    expect((await download()).stderr).toContain('The task has saved newer files.')
    expect(textOf('model')).toBe('epoch 2')
  })

  it('an output download reports a file with a wrong checksum and saves the other files', async () => {
    output('bad', 'content', { sha256: 'a'.repeat(64) })
    output('good', 'content')
    expect(await download()).toMatchObject({ code: 1, stderr: expect.stringMatching(/bad: .*SHA-256/) })
    expect(fs.readdirSync(local())).toEqual(['good'])
  })

  it('reports a download directory that cannot be created', async () => {
    output('a', 'a')
    expect((await artifacts('--to', '/proc/none/such')).stderr).toContain(
      'Cannot create directory /proc/none',
    )
    expect((await artifacts('--to', 'config.json')).stderr).toContain('is not a directory')
  })
})

describe('hostile outputs', () => {
  it("never writes a job's output file outside the download directory", async () => {
    const names = ['../out', 'a/../../out', 'a//b', './a', '..', 'a\\..\\b', 'a\u0000b', 'a%00b']
    for (const name of names) output(name, 'x')
    const { code, stderr } = await download()
    expect(code).toBe(1)
    expect(stderr.match(/outside the download directory/g)).toHaveLength(names.length)
    expect(fs.readdirSync(at.folder, { recursive: true })).toEqual(['config.json', 'results'])
  })

  it('an output download never writes through a symlink', async () => {
    const outside = path.join(at.folder, 'outside')
    fs.mkdirSync(outside, { mode: 0o700 })
    fs.writeFileSync(path.join(outside, 'file'), 'mine')
    for (const name of ['new', 'old']) output(name, '', { type: 'symlink', target: outside })
    output('new/planted', 'x')
    output('file', '', { type: 'symlink', target: path.join(outside, 'file') })
    expect((await download()).code).toBe(1)
    at.cluster.artifacts.length = 0
    output('file', 'evil')
    output('old', '', { type: 'directory', mode: 0o777 })
    output('old/planted', 'x')
    expect((await download()).stderr).toContain('old/planted: old already exists as a symlink')
    expect([fs.readdirSync(outside), fs.statSync(outside).mode & 0o777]).toEqual([['file'], 0o700])
    expect([textOf('../outside/file'), textOf('file')]).toEqual(['mine', 'evil'])
  })

  it('reports output names that collide on a case-insensitive file system', async () => {
    // Two hard links simulate a case-insensitive file system.
    fs.mkdirSync(local())
    fs.writeFileSync(local('Model'), 'first')
    fs.linkSync(local('Model'), local('model'))
    output('Model', 'first')
    output('model', 'second')
    expect((await download()).stderr).toContain('model: this file system treats Model as the same name')
  })

  it.each([
    ['C:', 'C%3A'],
    ['.. ', '..%20'],
    ['nul.txt', '%6Eul.txt'],
    ['null.txt', 'null.txt'],
  ])('gives the downloaded output file %j a safe name on Windows', (name, safe) =>
    expect(windowsName(name)).toBe(safe),
  )
})
