import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runCli, signedInCluster } from '../testing/run-cli.ts'

const project = '[project]\nname = "app"\noptional-dependencies.train = ["six"]\n'
let at: Awaited<ReturnType<typeof signedInCluster>>
beforeEach(async () => {
  at = await signedInCluster()
  await mkdir(path.join(at.folder, 'app/scripts'), { recursive: true })
  await write({ 'app/pyproject.toml': project, 'app/gpu.txt': '-e .', 'outside.txt': 'six', 'empty.txt': '' })
})
afterEach(() => at.remove())

async function write(files: Record<string, string>): Promise<void> {
  for (const [name, text] of Object.entries(files)) await writeFile(path.join(at.folder, name), text)
}
const cli = (line: string, directory = 'app') =>
  runCli(line.split(' '), { env: at.env, cwd: path.join(at.folder, directory) })

test.for<[string, object]>([
  [
    '--with a --with b<2 --extra train --group dev',
    { with: ['a', 'b<2'], extras: ['train'], groups: ['dev'] },
  ],
  ['--no-kernel --with a', { file: false, with: ['a'] }],
  ['--kernel ./gpu.txt', { file: 'gpu.txt' }],
  ['--kernel ../outside.txt', { pip: ['six'] }],
  ['--kernel ../empty.txt', { pip: [], file: false }],
  ['--git https://git.lab/a.git --kernel gpu.txt', { file: 'gpu.txt' }],
])('`run %s` sets the kernel of the spec', async ([options, kernel]) => {
  const { stdout } = await cli(`run --dry-run -o json ${options} -- true`)
  expect(JSON.parse(stdout)).toHaveProperty('spec.kernel', kernel)
})

test('--with adds to the kernel of a spec file', async () => {
  await write({ 'app/job.yaml': 'name: a\ncommand: ls\nkernel: { pip: [six], with: [b] }' })
  await cli('experiment submit -f job.yaml --with a')
  expect(at.cluster.find('exp-1').spec.kernel).toEqual({ pip: ['six'], with: ['a', 'b'] })
})

test("a dry run names the project's files, without those that are not uploaded", async () => {
  await write({ 'app/uv.lock': '', 'app/.submarineignore': 'uv.lock' })
  expect((await cli('run --dry-run -- true')).stderr).toMatch(
    /^Using the packages in pyproject.toml .*\nnote: .*train/m,
  )
})

test('`run` rejects an invalid pyproject.toml before the upload', async () => {
  await write({ 'app/pyproject.toml': '[project' })
  expect((await cli('run --detach -- true')).stderr).toMatch(/^error: pyproject.toml, line 1/)
})

test('`run` warns if the root of the project or its uv workspace is not uploaded', async () => {
  const warning = async (directory: string) => (await cli('run --dry-run -- true', directory)).stderr
  expect(await warning('app/scripts')).toMatch(/part of the project .*--workdir \/code\/scripts/)
  await write({ 'pyproject.toml': project })
  expect(await warning('app')).not.toContain('warning')
  await write({ 'pyproject.toml': '[tool.uv.workspace]\nmembers = ["app"]' })
  expect(await warning('app')).toContain('part of the uv workspace')
})
