// From the ignore rules on a laptop to the hint on a node, and back to an upload that has the file.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { hintFor } from '../../agent/node/outputs/failure/hints.ts'
import { readUpload } from '../../agent/node/outputs/failure/missing-files.ts'
import { listDirectory } from '../../cli/code-upload/listing.ts'
import type { Terminal } from '../../cli/terminal.ts'
import type { ExperimentSpec } from '../../contract/index.ts'
import { render } from '../../contract/messages/cluster.ts'
import { skippedRecord, skippedRecordPath } from '../../contract/workload/skipped-paths.ts'
import { commands } from '../setup/needs.ts'

const noFile = (name: string) => `FileNotFoundError: [Errno 2] No such file or directory: '${name}'`
const noModule = (name: string) => `ModuleNotFoundError: No module named '${name}'`
const cases = [
  ['data/train.csv', noFile('data/train.csv')],
  ['data/train.csv', noFile('/code/src/../data/train.csv')],
  ['data/train.csv', 'FileNotFoundError: ./data/train.csv not found.'],
  ['data/train.csv', "sh: 1: cd: can't cd to data"],
  ['data/train.csv', 'cat: data/train.csv: No such file or directory'],
  ['a.h5', "OSError: Unable to open file (unable to open file: name = 'a.h5', errno = 2)"],
  ['src/我的 [1].pt', noFile('src/我的 [1].pt')],
  ['local.yaml', 'AssertionError: local.yaml does not exist'],
  ['a.npy', noFile('a.npy')],
  ['src/envs/__init__.py', noModule('envs')],
  // marin-community/marin#3761 and ByteDance-Seed/VeOmni#99
  ['src/rpc/time_pb2.py', "ImportError: cannot import name 'time_pb2' from 'rpc' (unknown location)"],
  ['src/rpc/logging.py', noModule('rpc.logging')],
] as const
const own = 'big/\n!big/small\n'
const others = ['big/a', 'big/small', 'wandb/a', '.env', '.ssh/a', 'venv/pyvenv.cfg', 'node_modules/a']

let home: string
let root: string
function write(name: string, text = '') {
  fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true })
  fs.writeFileSync(path.join(root, name), text)
}
const env = () => ({ ...process.env, HOME: home, XDG_CONFIG_HOME: '' })
const run = (program: string, ...args: string[]) =>
  execFileSync(program, args, { cwd: root, env: env(), encoding: 'utf8' })
const list = () => listDirectory({ env: env() } as unknown as Terminal, root)

async function hint(error: string, spec: object = {}, directory = root) {
  const upload = () => readUpload(directory, { roles: {}, ...spec } as ExperimentSpec, 'worker')
  const code = async () => ({ python: [], crlf: [] })
  const found = await hintFor({ error, log: [], exitCode: 1, hasGpu: false, code, upload })
  return found ? render(found) : ''
}

describe('hints for missing files', commands('git', 'python3'), () => {
  beforeAll(async () => {
    home = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'missing-files-')))
    root = path.join(home, 'repository/app')
    for (const file of [...cases.map(([file]) => file), ...others]) write(file)
    run('git', 'init', '-q', '..')
    write('.gitignore', '# Data\r\n*.csv\r\ndata/\r\n\r\nenvs/\r\nwandb/\r\nlog*\r\n')
    write('src/.gitignore', '*.pt\nrpc/*_pb2.py')
    write('../.gitignore', '*.npy')
    write('../.git/info/exclude', 'local.*')
    write('../../.config/git/ignore', '*.h5')
    write('.submarineignore', own)
    write(skippedRecordPath, skippedRecord((await list()).excluded))
  })
  afterAll(() => fs.rmSync(home, { recursive: true }))

  it('explains a relative path that leaves the uploaded directory', async () => {
    for (const file of ['../config/a.yaml', '/code/../config/a.yaml'])
      expect(await hint(noFile(file))).toContain(`${file} is outside the uploaded directory`)
    expect(await hint(noFile('../config/a.yaml'), { roles: { worker: { workdir: 'src' } } })).toBe('')
    expect(await hint(noFile('../config/a.yaml'), { mounts: [{ target: '/config' }] })).toBe('')
  })

  it.each(cases)('names the same rule as git, and a line that uploads %s: %s', async (file, error) => {
    onTestFinished(() => write('.submarineignore', own))
    const [rule = ''] = run('git', 'check-ignore', '-v', file).split('\t')
    const text = await hint(error)
    expect(text).toContain(
      `\`${rule
        .replace(home, '~')
        .replace(/^\.gitignore/, '../$&')
        .replace(/^app\//, '')}\``,
    )
    for (const line of text.match(/(?<=`)![^`]+/g) ?? ['']) {
      write('.submarineignore', own + line)
      expect(
        (await list()).entries.map((entry) => entry.path),
        line,
      ).toContain(file)
    }
  })

  it.each([
    [noFile('big/a'), '`.submarineignore:1:big/`'],
    ['sh: 1: .: cannot open ./.env: No such file', 'credentials'],
    [noFile('.ssh/a'), 'private key'],
    ['job.sh: line 2: venv/bin/activate: No such file or directory', 'virtual environment'],
    [noFile('node_modules/a'), 'never uploaded'],
    [noModule('wandb'), '--with wandb'],
    [
      String.raw`python: can't open file '/code/.\\src\\t.py': [Errno 2] No such file or directory`,
      'backslashes',
    ],
    [noFile(String.raw`images\train.csv`), 'backslashes'],
    [noFile('D:/sets/a.csv'), 'drive letter'],
  ])('explains %s', async (error, advice) => expect(await hint(error)).toContain(advice))

  it.each([
    ...['typo.csv', '/data/train.csv', 's3://a/b', String.raw`a.jpg\r\n`].map(noFile),
    "KeyError: column 'data' not found",
    'ValueError: data/train.csv has no header',
  ])('gives no hint for %s', async (error) => expect(await hint(error)).toBe(''))

  it('starts a relative path at the working directory', async () => {
    for (const worker of [{ workdir: '/code/src' }, { command: ['sh', '-c', 'cd src && python t.py'] }])
      expect(await hint(noFile('../a.npy'), { roles: { worker } })).toContain('`!/a.npy`')
  })

  it('does not blame the upload for a file that a mount lacks', async () => {
    expect(await hint(noFile('data/train.csv'), { datasets: [{ target: '/code/data' }] })).toBe('')
  })

  it("does not follow a symlink to another task's record", async () => {
    fs.symlinkSync(path.join(root, '.submarine'), path.join(home, '.submarine'))
    expect(await hint(noFile('a.npy'), {}, home)).toBe('')
  })

  it('the Python SDK writes the same record as the CLI', () => {
    const script = `
import sys; sys.path.insert(0, sys.argv[1]); from submarine._code import Path, _select, _skipped_record
skipped = []; list(_select(Path.cwd(), Path.home(), skipped.append)); sys.stdout.buffer.write(_skipped_record(skipped))`
    const record = run('python3', '-Bc', script, path.join(import.meta.dirname, '../../sdk/python'))
    expect(record).toBe(fs.readFileSync(path.join(root, skippedRecordPath), 'utf8'))
  })
})
