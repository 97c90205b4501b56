// The CLI fills the mirror of an agent from a hub and an index on loopback. The real uv resolves the packages.
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { gzipSync } from 'node:zlib'
import { create } from 'tar'
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { shippedFiles } from '../../agent/daemon/shipped-files.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { readStored } from './download-cache.ts'
import { readMirrorFile } from './mirror-file.ts'
import { processTerminal } from '../terminal.ts'
import { runCli } from '../testing/run-cli.ts'
import type { MirrorItem } from '../../contract/mirror/content.ts'
import type { Mirror, MirrorMissInput } from '../../contract/mirror/mirror.ts'
import { tarArchive } from '../../contract/trees/tar-writer.ts'
import { needs } from '../../test/setup/needs.ts'

const exec = promisify(execFile)
const commit = 'c'.repeat(40)
const weights = 'w'.repeat(200_000)
const repositories: Record<string, Record<string, string>> = {
  'models/org/bert': { 'config.json': '{}', 'model.safetensors': weights, 'tf_model.h5': 'h5' },
  'models/org/gated': { 'config.json': '{"gated": 1}' },
  'datasets/org/words': { 'README.md': '# Words', 'a/train.csv': 'a', 'b/train.csv': 'b' },
}
/** The requirements of each wheel. */
const wheels = {
  'torch-1.0-py3-none-any': ['cuda; sys_platform == "linux" and platform_machine == "x86_64"'],
  'torch-2.0-py3-none-any': [],
  'torch-1.0+cpu-py3-none-any': [],
  'cuda-1.0-py3-none-any': [],
  'pip-1.0-py3-none-any': [],
  'vision-1.0-py3-none-any': ['torch'],
  'backend-1.0-py3-none-any': [],
  'fast-1.0-cp312-cp312-manylinux_2_17_x86_64': [],
  'fast-1.0-cp313-cp313-manylinux_2_17_x86_64': [],
  'fast-1.0-cp313-cp313-manylinux_2_17_aarch64': [],
  'fast-1.0-py3-none-any': [],
  'old-1.0-cp311-cp311-manylinux_2_17_x86_64': [],
  'setuptools-1.0-py3-none-any': [],
  'modern-1.0-py3-none-manylinux_2_35_x86_64': [],
}
const writeWheels = `
import json, os, sys, zipfile
print(os.path.dirname(sys.executable), end="")
for stem, needs in json.loads(sys.argv[1]).items():
    name, version = stem.split("-")[:2]
    with zipfile.ZipFile(stem + ".whl", "w") as wheel:
        lines = ["Metadata-Version: 2.1", "Name: " + name, "Version: " + version, "Requires-Python: >=3.8"]
        wheel.writestr(f"{name}-{version}.dist-info/METADATA", "\\n".join(lines + ["Requires-Dist: " + one for one in needs]))
        wheel.writestr(f"{name}-{version}.dist-info/WHEEL", "Wheel-Version: 1.0\\nTag: " + stem.split("-", 2)[2])
        wheel.writestr(f"{name}-{version}.dist-info/RECORD", "")
`

const index = new Map<string, Buffer>()
let served: Served
let root = ''
let cwd = ''
let origin = ''
let PATH = ''
let tokens: Record<string, string>
let ranges: (string | undefined)[]
let sendWeights: (response: ServerResponse, rest: string) => void

function answerAsHub({ url = '', headers, method }: IncomingMessage, response: ServerResponse): unknown {
  const json = (value: unknown) => response.end(JSON.stringify(value))
  if (url.startsWith('/api/models/bert/'))
    return response.writeHead(307, { location: url.replace('bert', 'org/bert') }).end()
  const [, type = 'models', id = '', verb, file = ''] =
    /^(?:\/api)?\/(?:(models|datasets)\/)?(org\/\w+)\/(\w+)\/\w+\/?(.*)/.exec(url) ?? []
  const files = repositories[`${type}/${id}`]
  const gated = id === 'org/gated' && 'manual'
  if (!files) return response.writeHead(404).end()
  if (verb === 'revision') return json({ id, sha: commit, gated })
  const oidOf = (text: string) => hash('sha1', `blob ${text.length}\0${text}`)
  if (verb === 'tree')
    return json(
      Object.entries(files).map(([at, text]) => ({
        type: 'file',
        path: at,
        size: text.length,
        oid: oidOf(text),
      })),
    )
  if (gated && headers.authorization !== 'Bearer hf_ana') return response.writeHead(401).end()
  if (files[file] !== weights || method === 'HEAD') return response.end(files[file])
  ranges.push(headers.range)
  const start = Number(/\d+/.exec(headers.range ?? '')?.[0] ?? 0)
  return sendWeights(response.writeHead(start ? 206 : 200), weights.slice(start))
}

function answerAsIndex({ url = '', headers }: IncomingMessage, response: ServerResponse): unknown {
  if (headers.authorization !== `Basic ${btoa('lab:secret')}`) return response.writeHead(401).end()
  const name = url.split('/')[2] ?? ''
  if (index.has(name)) return response.end(index.get(name))
  const links = [...index]
    .filter(([file]) => file.startsWith(`${name}-`))
    .map(([file, content]) => `<a href="/simple/${file}#sha256=${hash('sha256', content)}">${file}</a>`)
  return response.writeHead(links.length ? 200 : 404, { 'content-type': 'text/html' }).end(links.join('\n'))
}
const upstream = createServer((request, response) =>
  (request.url?.startsWith('/simple/') ? answerAsIndex : answerAsHub)(request, response),
)

/** Returns a source distribution. */
const sourceOf = (name: string, files: Record<string, string>) =>
  gzipSync(
    tarArchive(
      Object.entries(files).map(([at, text]) => ({
        path: `${name}-1.0/${at}`,
        type: 'File',
        mode: 0o644,
        content: Buffer.from(text),
      })),
    ),
  )

async function cli(user: string, line: string, more: Record<string, string> = {}) {
  const env = {
    PATH,
    HOME: cwd,
    HF_ENDPOINT: origin,
    PIP_INDEX_URL: `${origin.replace('//', '//lab:secret@')}/simple`,
    ...(tokens[user] && { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: tokens[user] }),
  }
  const { code, stdout, stderr } = await runCli(line.split(' '), { env: { ...env, ...more }, cwd })
  return { code, stdout, said: stdout + stderr }
}
async function ok(...args: Parameters<typeof cli>): Promise<string> {
  const { code, stdout, said } = await cli(...args)
  expect(code, said).toBe(0)
  return stdout
}
const mirrorOf = async (user: string) => JSON.parse(await ok(user, 'mirror -o json')) as Mirror
const contentOf = async (user: string) =>
  (JSON.parse(await ok(user, 'mirror content -o json')) as { items: MirrorItem[] }).items
    .flatMap(({ files = [] }) => files.map((file) => path.basename(file.path)))
    .sort()
const read = (file: string) => readMirrorFile(processTerminal(), path.join(cwd, file))
const wheelsIn = async (file: string) =>
  [...(await read(file)).files.keys()]
    .filter((at) => at.includes('/wheels/'))
    .map((at) => path.basename(at, '.whl'))
    .sort()
async function jsonIn(file: string, name: string): Promise<unknown> {
  const stored = (await read(file)).files.get(`packages/${name}`)
  return stored && JSON.parse(String(Buffer.concat(await Array.fromAsync(readStored(stored)))))
}
const miss = (...misses: MirrorMissInput[]) =>
  served.services.mirror.report({ kind: 'user', name: 'ana', role: 'member' }, misses)

describe('submarine mirror', needs.python, () => {
  beforeAll(async () => {
    served = await serve({ nodes: 1 })
    root = await mkdtemp(path.join(os.tmpdir(), 'mirror-cli-'))
    const { stdout: python } = await exec('python3', ['-c', writeWheels, JSON.stringify(wheels)], {
      cwd: root,
    })
    // uv starts every Python on the PATH, and the shims of version managers are slow.
    PATH = `${path.dirname(shippedFiles.uv)}:${python}`
    for (const stem of Object.keys(wheels))
      if (!stem.includes('+')) index.set(`${stem}.whl`, await readFile(path.join(root, `${stem}.whl`)))
    const backend = `import pathlib; pathlib.Path("${root}/ran").touch()`
    const project = '[build-system]\nrequires = []\nbuild-backend = "evil"\nbackend-path = ["."]'
    index.set('evil-1.0.tar.gz', sourceOf('evil', { 'pyproject.toml': project, 'evil.py': backend }))
    index.set(
      'native-1.0.tar.gz',
      sourceOf('native', {
        'PKG-INFO': 'Metadata-Version: 2.2\nName: native\nVersion: 1.0\n',
        'pyproject.toml': '[build-system]\nrequires = ["backend"]',
        'native.c': '',
      }),
    )
    await once(upstream.listen(0, '127.0.0.1'), 'listening')
    origin = `http://127.0.0.1:${(upstream.address() as AddressInfo).port}`
  })
  afterAll(async () => {
    upstream.close().closeAllConnections()
    await served.close()
    await rm(root, { recursive: true })
  })
  beforeEach(async () => {
    await served.reset()
    const { world } = served
    for (const name of ['ana', 'bob']) world.addUser(name)
    tokens = Object.fromEntries(['admin', 'ana', 'bob'].map((name) => [name, world.logIn(name)]))
    cwd = await mkdtemp(path.join(root, 'user-'))
    ranges = []
    sendWeights = (response, rest) => void response.end(rest)
  })

  it('carries misses over an air gap, without the packages that the mirror has', async () => {
    await ok('admin', 'mirror add torch==1.0')
    await miss({ type: 'pip', name: 'vision', python: '3.13' }, { type: 'hub', name: 'hf://bert' })
    expect(await ok('ana', 'mirror')).toMatch(/--offline on.*submarine mirror add vision --python 3\.13/s)
    await ok('admin', 'mirror request')
    await ok('laptop', 'mirror add -f mirror-request.json --to a.tar')
    expect(await wheelsIn('a.tar')).toEqual(['vision-1.0-py3-none-any'])
    expect(await jsonIn('a.tar', 'wheels.json')).toEqual({ 'vision-1.0-py3-none-any.whl': '>=3.8' })
    expect(await jsonIn('a.tar', 'hub.json')).toMatchObject([
      { name: 'org/bert', aliases: ['bert'], refs: ['main'], private: false, omitted: ['tf_model.h5'] },
    ])
    await ok('admin', 'mirror import a.tar')
    await ok('admin', 'mirror import a.tar')
    expect(await mirrorOf('ana')).toMatchObject({ misses: [], imports: { length: 2 } })
    expect(await contentOf('bob')).toContain('model.safetensors')
  })

  it('does not carry torch or its CUDA packages if the mirror has a CPU build of it', async () => {
    await ok('ana', `mirror add ${root}/torch-1.0+cpu-py3-none-any.whl`)
    await ok('ana', 'mirror add vision')
    expect(await contentOf('ana')).toEqual(['torch-1.0+cpu-py3-none-any.whl', 'vision-1.0-py3-none-any.whl'])
  })

  it("adds the torch that runs on the cluster's GPUs, also if the mirror has a newer one", async () => {
    const added = ['2.7.1', '2.10.0', '2.16.0'].map((version) => `torch-${version}-py3-none-any`)
    await exec(
      'python3',
      ['-c', writeWheels, JSON.stringify(Object.fromEntries(added.map((one) => [one, []])))],
      {
        cwd: root,
      },
    )
    for (const stem of added) index.set(`${stem}.whl`, await readFile(path.join(root, `${stem}.whl`)))
    onTestFinished(() => {
      for (const stem of added) index.delete(`${stem}.whl`)
    })
    const gpu = { uuid: 'a', index: 0, vendor: 'nvidia', model: 'GTX 1080', memory: null } as const
    served.world.report('node-1', {
      gpus: [{ ...gpu, cuda: '13.0', compute_capability: '6.1' }],
    })
    expect((await cli('admin', 'mirror add torch>=2.12')).said).toContain(
      'the requirements need torch 2.16.0',
    )
    await ok('admin', 'mirror request')
    const { said } = await cli('laptop', 'mirror add vision -f mirror-request.json --to a.tar')
    expect(said).toContain('Choosing torch<2.8 instead of torch 2.16.0')
    expect(await wheelsIn('a.tar')).toEqual([added[0], 'vision-1.0-py3-none-any'])
    // Without a request, the GPUs are unknown.
    await ok('laptop', 'mirror add torch --to b.tar')
    await ok('laptop', 'mirror add torch --arch arm64 --to c.tar')
    expect([await wheelsIn('b.tar'), await wheelsIn('c.tar')]).toEqual([[added[1]], [added[2]]])
  })

  it("shows an import's real content before approval", async () => {
    await ok('ana', `mirror add ${root}/cuda-1.0-py3-none-any.whl`)
    const id = (await mirrorOf('ana')).imports[0]?.id
    expect(await cli('admin', `mirror approve ${id}`)).toMatchObject({
      code: 2,
      said: expect.stringMatching(/pip +cuda +1\.0/),
    })
    expect(await contentOf('bob')).toEqual([])
    await ok('admin', `mirror approve ${id} -y`)
    expect(await contentOf('bob')).toEqual(['cuda-1.0-py3-none-any.whl'])
    await ok('admin', `mirror delete ${id}`)
    expect(await contentOf('ana')).toEqual([])
  })

  it("adds for all users what only an admin's own pack has", async () => {
    await writeFile(path.join(cwd, 'own.yml'), 'pip: [cuda]')
    await ok('laptop', 'environment pack own -f own.yml --image python:3.12 --without-image --python 3.12')
    expect((await cli('admin', 'mirror import own.pack.tar')).said).toContain('requires confirmation')
    await ok('admin', 'mirror import own.pack.tar -y')
    expect([await contentOf('admin'), await contentOf('bob')]).toMatchObject([{ length: 2 }, []])
    await ok('admin', 'mirror add cuda')
    expect(await contentOf('bob')).toEqual(['cuda-1.0-py3-none-any.whl'])
  })

  it('chooses wheels and evaluates markers for the nodes, not for this computer', async () => {
    await ok('laptop', 'mirror add torch==1.0 fast --arch arm64 --python 3.13 --to a.tar')
    expect(await wheelsIn('a.tar')).toEqual([
      'fast-1.0-cp313-cp313-manylinux_2_17_aarch64',
      'torch-1.0-py3-none-any',
    ])
  })

  it('adds a package that has only wheels for a new glibc, with a warning', async () => {
    expect(await cli('laptop', 'mirror add modern')).toMatchObject({
      code: 0,
      said: expect.stringContaining('newer than 2.28'),
    })
  })

  it('adds only files that have the hashes of a requirements file', async () => {
    const pin = (digest: string) =>
      writeFile(path.join(cwd, 'r.txt'), `fast==1.0 \\\n  --hash=sha256:${digest}`)
    await pin(hash('sha256', index.get('fast-1.0-py3-none-any.whl') ?? ''))
    await ok('laptop', 'mirror add -f r.txt --to a.tar')
    expect(await wheelsIn('a.tar')).toEqual(['fast-1.0-py3-none-any'])
    await pin('0'.repeat(64))
    expect((await cli('laptop', 'mirror add -f r.txt')).said).toContain('one of the required hashes')
  })

  it("adds a uv.lock's versions and build backend, for the project's Python", needs.fullRun, async () => {
    const project = (...needs: string[]) =>
      writeFile(
        path.join(cwd, 'pyproject.toml'),
        `[project]\nname = "p"\nversion = "1"\nrequires-python = ">=3.9"\ndependencies = ${JSON.stringify(needs)}\n[build-system]\nrequires = ["backend"]`,
      )
    await project('torch<2', 'fast')
    const UV_DEFAULT_INDEX = `${origin.replace('//', '//lab:secret@')}/simple`
    await exec(shippedFiles.uv, ['lock', '-q'], {
      cwd,
      env: { PATH, HOME: cwd, UV_DEFAULT_INDEX },
    })
    await project('torch', 'fast')
    const time = '2024-05-06T07:08:09.000Z'
    const lock = await readFile(path.join(cwd, 'uv.lock'), 'utf8')
    await writeFile(path.join(cwd, 'uv.lock'), lock.replace(/cuda-1.0-.*?"/, `$&, upload-time = "${time}"`))
    await writeFile(path.join(cwd, '.python-version'), '3.13')
    await ok('laptop', 'mirror add -f pyproject.toml --to a.tar')
    expect((await wheelsIn('a.tar')).map((name) => name.split('-', 3).join('-'))).toEqual([
      'backend-1.0-py3',
      'cuda-1.0-py3',
      'fast-1.0-cp313',
      'torch-1.0-py3',
    ])
    // The index has no dates.
    expect(await jsonIn('a.tar', 'upload-times.json')).toMatchObject({
      'cuda-1.0-py3-none-any.whl': { time },
    })
  })

  it('explains that --as-of needs an index with upload dates', async () => {
    expect((await cli('laptop', 'mirror add cuda --as-of 2024-01-01 --python 3.8')).said).toContain('PEP 700')
  })

  it("adds an older Python's packages, and a PyTorch to replace that of the image", async () => {
    await writeFile(path.join(cwd, 'r.txt'), 'old')
    await writeFile(
      path.join(cwd, 'r.json'),
      JSON.stringify({ format: 1, files: {}, misses: [], has_torch: true }),
    )
    const { said } = await cli(
      'laptop',
      'mirror add -f r.txt -f r.json --to a.tar --exclude numpy --exclude torchvision',
    )
    expect(said).toContain('Resolving Python 3.11 from conda-forge')
    expect((await wheelsIn('a.tar')).map((name) => name.split('-')[0])).toEqual([
      'old',
      'setuptools',
      'torch',
    ])
  })

  it('runs no code of a missed source package without consent, and adds the other misses', async () => {
    await miss({ type: 'pip', name: 'evil' }, { type: 'pip', name: 'cuda' })
    expect(await cli('admin', 'mirror add')).toMatchObject({
      code: 1,
      said: expect.stringMatching(/Skipping evil.*--allow-build/s),
    })
    expect([existsSync(`${root}/ran`), await contentOf('ana')]).toEqual([
      false,
      ['cuda-1.0-py3-none-any.whl'],
    ])
    await cli('admin', 'mirror add --allow-build')
    expect(existsSync(`${root}/ran`)).toBe(true)
    await ok('ana', 'mirror dismiss --all')
    expect((await mirrorOf('ana')).misses).toEqual([])
  })

  it('adds the build requirements of a source package', async () => {
    await ok('laptop', 'mirror add native --allow-build --to a.tar')
    expect(await wheelsIn('a.tar')).toEqual(['backend-1.0-py3-none-any', 'native-1.0.tar.gz'])
  })

  it.each(['-e .', './evil', 'evil-1.0.tar.gz', 'a @ http://127.0.0.1/a.whl'])(
    'refuses a request file that asks for %s',
    async (name) => {
      await writeFile(
        path.join(cwd, 'r.json'),
        JSON.stringify({ format: 1, files: {}, misses: [[{ type: 'pip', name }]] }),
      )
      expect((await cli('laptop', 'mirror add -f r.json')).said).toContain('not a valid request file')
    },
  )

  it("downloads a gated model with the user's token, and marks it as private", async () => {
    await ok('laptop', 'mirror add hf://org/gated --to a.tar', { HF_TOKEN: 'hf_ana' })
    expect(await jsonIn('a.tar', 'hub.json')).toMatchObject([{ private: true }])
    expect((await cli('laptop', 'mirror add hf://org/gated')).said).toContain('denied access')
  })

  it("does not fetch a gated model for a request file with the user's token", async () => {
    const misses = [[{ type: 'hub', name: 'hf://org/gated' }]]
    await writeFile(path.join(cwd, 'r.json'), JSON.stringify({ format: 1, files: {}, misses }))
    const { said } = await cli('laptop', 'mirror add -f r.json --to gated.tar', { HF_TOKEN: 'hf_ana' })
    expect(said).toMatch(/Skipping hf:\/\/org\/gated: org\/gated is gated/)
  })

  it('shows an admin all names in a file that they import', async () => {
    await ok('laptop', 'mirror add hf://org/bert --to a.tar')
    expect((await cli('admin', 'mirror import a.tar')).said).toContain('The file has: hf://org/bert (= bert)')
  })

  it('adds a part of a dataset with its README', async () => {
    await ok('laptop', 'mirror add hf://datasets/org/words/a --to a.tar')
    expect(await jsonIn('a.tar', 'hub.json')).toMatchObject([{ type: 'dataset', omitted: ['b/train.csv'] }])
  })

  it('resumes an interrupted download, and then uses the cache', async () => {
    sendWeights = (response, rest) => {
      sendWeights = (next) => void next.end(rest.slice(1000))
      response.end(rest.slice(0, 1000))
    }
    for (const _ of [1, 2]) await ok('laptop', 'mirror add hf://org/bert')
    expect(ranges).toEqual([undefined, 'bytes=1000-'])
  })

  it('refuses a download that has the wrong content', async () => {
    sendWeights = (response, rest) => void response.end(rest.toUpperCase())
    expect((await cli('admin', 'mirror add hf://org/bert')).said).toContain('does not have the checksum')
    expect(await contentOf('admin')).toEqual([])
  })

  it('imports nothing from a corrupt, truncated or hostile file', async () => {
    await ok('laptop', 'mirror add hf://org/bert --to a.tar')
    const whole = await readFile(path.join(cwd, 'a.tar'))
    const flipped = (at: number) => Buffer.from(whole).fill('x', at, at + 1)
    const last = whole.lastIndexOf('packages/hub.json')
    const withEntry = (entry: Parameters<typeof tarArchive>[0][number]) =>
      Buffer.concat([whole.subarray(0, -1024), tarArchive([entry])])
    const cases: [Buffer, string][] = [
      [flipped(100_000), 'model.safetensors is corrupt'],
      [flipped(last), 'the file is corrupt'],
      [flipped(512), 'mirror.json is corrupt'],
      [whole.subarray(0, 100_000), 'truncated'],
      [whole.subarray(0, last), 'truncated'],
      [Buffer.from(whole).fill(0, last), 'hub.json is missing'],
      [Buffer.alloc(2000, 'text'), 'not a mirror file'],
      [withEntry({ path: 'image.tar', type: 'File', mode: 0o644 }), 'image.tar is corrupt'],
      [withEntry({ path: 'packages/../../a', type: 'File', mode: 0o644 }), 'not allowed'],
      [
        withEntry({ path: 'packages/a', type: 'SymbolicLink', linkpath: '/etc/passwd', mode: 0o644 }),
        'not allowed',
      ],
    ]
    for (const [content, message] of cases) {
      await writeFile(path.join(cwd, 'bad.tar'), content)
      expect(await cli('admin', 'mirror import bad.tar')).toMatchObject({
        code: 2,
        said: expect.stringContaining(message),
      })
    }
    expect((await mirrorOf('admin')).imports).toEqual([])
  })

  it('imports a pack without mirror.json', async () => {
    const wheel = `long-1.0-cp312-cp312-${'manylinux_2_17_x86_64.'.repeat(5)}linux_x86_64.whl`
    await mkdir(path.join(cwd, 'packages/wheels'), { recursive: true })
    await writeFile(path.join(cwd, 'packages/wheels', wheel), 'wheel')
    await writeFile(path.join(cwd, 'environment.yaml'), 'name: old\ndocker-image: python:3.12\n')
    await create({ file: path.join(cwd, 'old.tar'), cwd, portable: true }, ['environment.yaml', 'packages'])
    await ok('ana', 'environment import old.tar --no-build')
    expect(await contentOf('ana')).toEqual([wheel])
  })
})
