// Large files for the frozen data of a release. They take other paths through the store than small ones: they are blobs
// of their own or have several parts, they have block sums, and nodes cache them.
import { hash } from 'node:crypto'
import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'

/** An agent without Docker, an admin's token, and a directory for local files. */
export interface Access {
  readonly url: string
  readonly token: string
  readonly directory: string
}

/**
 * Returns 33 MiB, which an upload splits in two. They compress well, although every block differs. The frozen data
 * depends on these exact bytes.
 */
const contentOf = (name: string) =>
  Array.from({ length: 165 }, (_, at) => `${name} ${at}\n`.padStart(210_001)).join('')

/** Runs a CLI command, and returns its stdout. Throws if the command fails. */
export async function submarine({ url, token, directory }: Access, ...args: string[]): Promise<string> {
  const env = { HOME: directory, SUBMARINE_ADDRESS: url, SUBMARINE_TOKEN: token }
  const { code, stdout, stderr } = await runCli(args, { env, cwd: directory })
  expect(code, stdout + stderr).toBe(0)
  return stdout
}

const run = (access: Access, ...args: string[]) =>
  submarine(
    access,
    'run',
    '--no-upload',
    '--cpu',
    '0.1',
    '--memory',
    '64Mi',
    '--home',
    '--dataset',
    'large:data',
    ...args,
  )

/** Uploads a dataset, and lets a job derive an output, a model and a file in the home volume from it. */
export async function storeLargeFiles(access: Access): Promise<void> {
  const upload = path.join(access.directory, 'upload')
  await mkdir(upload)
  await writeFile(path.join(upload, 'file'), contentOf('data'))
  await submarine(access, 'dataset', 'set', 'large', '--upload', upload)
  const script = 'sed s/data/ckpt/ data/file > $SUBMARINE_OUTPUT/file && sed s/data/home/ data/file > ~/file'
  await run(access, '--name', 'large', '--', script)
  await submarine(access, 'model', 'register', 'large', '--from', 'large/file')
}

/** Checks that a job reads each of these files intact, and that the output can be downloaded. */
export async function verifyLargeFiles(access: Access): Promise<void> {
  const files = { 'data/file': 'data', input: 'ckpt', 'model/file': 'ckpt', '~/file': 'home' }
  const script = `sha256sum ${Object.keys(files).join(' ')}`
  const log = await run(
    access,
    '--name',
    'check',
    '--input',
    'large/file:input',
    '--model',
    'large:model',
    '--',
    script,
  )
  expect(log.match(/^[\da-f]{64}/gm)).toEqual(
    Object.values(files).map((name) => hash('sha256', contentOf(name))),
  )

  const to = await mkdtemp(path.join(access.directory, 'download-'))
  await submarine(access, 'experiment', 'download', 'large', '--to', to)
  expect(hash('sha256', await readFile(path.join(to, 'file')))).toBe(hash('sha256', contentOf('ckpt')))
}
