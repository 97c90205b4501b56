import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { processTerminal } from '../terminal.ts'
import { readDefinition, readPackDefinition } from './definition-file.ts'

async function kernelOf(
  files: Record<string, string | Buffer>,
  file = Object.keys(files)[0] ?? '',
  read = readDefinition,
) {
  const cwd = await mkdtemp(path.join(os.tmpdir(), 'project-'))
  onTestFinished(() => rm(cwd, { recursive: true }))
  for (const [name, content] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(cwd, name)), { recursive: true })
    await writeFile(path.join(cwd, name), content)
  }
  return (await read({ ...processTerminal(), cwd, err: () => undefined }, file)).kernel
}

test('reads a pip requirements file and the files it includes', async () => {
  const requirements =
    '# tools\r\nsix==1.16.0 \\\r\n  --hash=sha256:ab # old\r\n-r more.txt\n-c pins.txt\nidna\n'
  const files = {
    'requirements.txt': requirements,
    'more.txt': '-r requirements.txt\nrich',
    'pins.txt': Buffer.from('\ufeffrich<14', 'utf16le'),
  }
  expect(await kernelOf(files)).toEqual({
    pip: ['six==1.16.0 --hash=sha256:ab', 'rich', 'idna'],
    constraints: ['rich<14'],
  })
})

test('reads the requirements file that a conda file includes', async () => {
  const conda = 'name: null\ndependencies: [python=3.10, {pip: [-r requirements.txt]}]'
  expect(await kernelOf({ 'environment.yml': conda, 'requirements.txt': 'six' })).toEqual({
    dependencies: ['python=3.10', { pip: ['six'] }],
  })
})

test('rejects pip requirements with a password, or that include .env or a file outside the project', async () => {
  const outside = path.join(import.meta.dirname, '../../agent/node/host/detect/fixtures/topo-k80.txt')
  await expect(kernelOf({ 'requirements.txt': `-r ${outside}` })).rejects.toThrow('is outside')
  await expect(kernelOf({ 'requirements.txt': '-r .env', '.env': 'KEY=1' })).rejects.toThrow('Cannot include')
  await expect(kernelOf({ 'requirements.txt': '-i https://ana:pw@index.lab\nsix' })).rejects.toThrow(
    'is not valid',
  )
})

const needing = (requirement: string) => `[project]\nname = "app"\ndependencies = ["${requirement}"]\n`
const project = needing('My_Lib[fast]>=1')
const lab = 'name = "lab"\nurl = "https://index.lab/simple"\n'
const uvSource = (source: string) => `${project}[tool.uv.sources]\n"my.lib" = ${source}\n`

test.for([
  uvSource('{ path = "vendor/lib" }'),
  uvSource('{ git = "https://git.lab/lib" }'),
  uvSource('{ url = "https://files.lab/lib.whl" }'),
  uvSource('{ workspace = true }'),
  `${uvSource('{ index = "lab" }')}[[tool.uv.index]]\n${lab}explicit = true`,
  uvSource(
    `[{ index = "a", marker = "sys_platform == 'darwin'" }, { index = "b", marker = "sys_platform != 'darwin'" }]`,
  ),
  `${project}[tool]\nuv.sources.my-lib.path = "lib"`,
  `${project}[tool.uv]\noverride-dependencies = ["my-lib @ git+https://git.lab/lib"]`,
  `${project}[tool.poetry.dependencies]\nmy-lib = { source = "lab" }`,
  `${project}[tool.poetry.dependencies]\nmy-lib = [{ git = "https://git.lab/lib" }]`,
  '[tool.poetry.dependencies]\nmy-lib = { path = "../lib", develop = true }',
  `${project}[tool.pdm.dev-dependencies]\ndev = ["-e file:///\${PROJECT_ROOT}/lib#egg=my-lib"]`,
  `${project}[tool.pdm.resolution.overrides]\nmy-lib = "https://files.lab/lib.whl"`,
  `${project}[tool.pixi.pypi-dependencies]\nmy-lib = { path = "lib" }`,
  needing('my-lib @ file:///${PROJECT_ROOT}/work'),
  needing('my-lib@{root:uri}/lib'),
])('rejects a Python dependency with a custom source: %j', async (text) => {
  await expect(kernelOf({ 'pyproject.toml': text })).rejects.toThrow(/would be ignored|is a local path/)
})

test.for([
  { 'pyproject.toml': `${project}[[tool.uv.index]]\n${lab}` },
  { 'pyproject.toml': `${project}[tool.uv]\nfind-links = ["wheels"]` },
  { 'pyproject.toml': `${project}[[tool.pdm.source]]\n${lab}` },
  { 'pyproject.toml': `${project}[[tool.poetry.source]]\n${lab}priority = "supplemental"` },
  { 'pyproject.toml': project, 'uv.toml': `[[index]]\n${lab}` },
])('rejects a Python project that uses an additional package index: %j', async (files) => {
  await expect(kernelOf(files as Record<string, string>)).rejects.toThrow('would be ignored')
})

test('applies the package sources of a uv workspace only to the projects in that workspace', async () => {
  const root = `${uvSource('{ workspace = true }')}[tool.uv.workspace]\nmembers = ["./apps/*"]\nexclude = ["apps/b"]`
  const files = { 'pyproject.toml': root, 'apps/a/pyproject.toml': project, 'apps/b/pyproject.toml': project }
  await expect(kernelOf(files, 'apps/a/pyproject.toml')).rejects.toThrow('its uv workspace')
  expect((await kernelOf(files, 'apps/b/pyproject.toml'))?.pip).toHaveLength(1)
})

test.for(['six @ file:///work', '-e .', '.[train]', 'libs/six', 'six-1-py3-none-any.whl', '-f wheels'])(
  'an environment rejects the local requirement %s',
  async (line) => {
    await expect(kernelOf({ 'requirements.txt': line })).rejects.toThrow('is a local path')
  },
)

test('an environment accepts requirements with remote sources', async () => {
  const pip = [
    'a @ git+https://git.lab/a@v1',
    'git+https://git.lab/b@v1',
    '-e git+https://git.lab/c#egg=c',
    '--find-links https://files.lab/',
  ]
  expect(await kernelOf({ 'requirements.txt': pip.join('\n') })).toEqual({ pip })
})

test.for<[string, Record<string, string>]>([
  ['uv.lock would be ignored', { 'pyproject.toml': project, 'uv.lock': '' }],
  ['not listed in project.dependencies', { 'pyproject.toml': '[project]\ndynamic = ["dependencies"]' }],
  ['with their hashes', { 'requirements.txt': `six==1 --hash=sha256:${'a'.repeat(64)}\n`.repeat(1000) }],
  ['only its own tool', { 'poetry.lock': '' }],
])('an environment rejects a definition of which it would lose a part: %s', async ([message, files]) => {
  await expect(kernelOf(files)).rejects.toThrow(message)
})

test("a pack of a pyproject.toml includes the project's build backend", async () => {
  const files = { 'pyproject.toml': `${needing('six')}[build-system]\nrequires = ["Hatchling>=1"]` }
  expect(await kernelOf(files, undefined, readPackDefinition)).toEqual({
    pip: ['six', 'Hatchling>=1', 'editables'],
  })
})
