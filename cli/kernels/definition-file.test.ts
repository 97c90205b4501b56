import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { processTerminal } from '../terminal.ts'
import { readDefinition } from './definition-file.ts'

async function kernelOf(files: Record<string, string | Buffer>, file = Object.keys(files)[0] ?? '') {
  const cwd = await mkdtemp(path.join(os.tmpdir(), 'project-'))
  onTestFinished(() => rm(cwd, { recursive: true }))
  for (const [name, content] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(cwd, name)), { recursive: true })
    await writeFile(path.join(cwd, name), content)
  }
  return (await readDefinition({ ...processTerminal(), cwd, err: () => undefined }, file)).kernel
}

test('reads a pip requirements file and the files it includes, skipping local packages', async () => {
  const requirements =
    '# tools\r\nsix==1.16.0 \\\r\n  --hash=sha256:ab # old\r\n-e .\n-r more.txt\n-c pins.txt\nidna @ file:///work\n'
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
  const outside = path.join(import.meta.dirname, '../../agent/node/detect/fixtures/topo-k80.txt')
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
  await expect(kernelOf({ 'pyproject.toml': text })).rejects.toThrow(/Cannot install.*my-lib/)
})

test.for([
  { 'pyproject.toml': `${project}[[tool.uv.index]]\n${lab}` },
  { 'pyproject.toml': `${project}[tool.uv]\nfind-links = ["wheels"]` },
  { 'pyproject.toml': `${project}[[tool.pdm.source]]\n${lab}` },
  { 'pyproject.toml': `${project}[[tool.poetry.source]]\n${lab}priority = "supplemental"` },
  { 'pyproject.toml': project, 'uv.toml': `[[index]]\n${lab}` },
])('rejects a Python project that uses an additional package index: %j', async (files) => {
  await expect(kernelOf(files as Record<string, string>)).rejects.toThrow('additional package index')
})

test.for([
  `[[tool.uv.index]]\n${lab}default = true`,
  `[[tool.poetry.source]]\n${lab}`,
  `[[tool.pdm.source]]\n${lab.replace('lab', 'pypi')}`,
])('uses the package index that pyproject.toml sets instead of PyPI: %j', async (text) => {
  const kernel = await kernelOf({ 'pyproject.toml': project + text })
  expect(kernel?.pip).toEqual(['--index-url https://index.lab/simple', 'My_Lib[fast]>=1'])
})

test.for([
  `${project}[tool.uv.sources]\nlinter = { path = "linter" }\n[[tool.uv.index]]\n${lab}explicit = true`,
  uvSource(`{ index = "lab", marker = "sys_platform == 'win32'" }`),
  uvSource('{ index = "lab", extra = "cuda" }'),
  `${uvSource('{ index = "pypi" }')}[[tool.uv.index]]\nname = "pypi"\nurl = "https://pypi.org/simple/"`,
  `${project}[tool.poetry.dependencies]\nmy-lib = { version = "^1", source = "PyPI" }`,
  needing('my-lib @ git+https://git.lab/lib'),
])('accepts a custom Python package source that does not affect what is installed: %j', async (text) => {
  expect((await kernelOf({ 'pyproject.toml': text }))?.pip).toHaveLength(1)
})

test('applies the package sources of a uv workspace only to the projects in that workspace', async () => {
  const root = `${uvSource('{ workspace = true }')}[tool.uv.workspace]\nmembers = ["./apps/*"]\nexclude = ["apps/b"]`
  const files = { 'pyproject.toml': root, 'apps/a/pyproject.toml': project, 'apps/b/pyproject.toml': project }
  await expect(kernelOf(files, 'apps/a/pyproject.toml')).rejects.toThrow('my-lib')
  expect((await kernelOf(files, 'apps/b/pyproject.toml'))?.pip).toHaveLength(1)
})

test('rejects a file:// pip requirement instead of installing the PyPI package of that name', async () => {
  await expect(kernelOf({ 'requirements.txt': 'six @ file:///home/ana/code/six' })).rejects.toThrow(
    'Cannot install',
  )
})
