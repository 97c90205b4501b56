// The CLI and the Python SDK reach an agent through a link that counts its bytes and can break.
import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, readdir, readFile, rename, rm, utimes, writeFile } from 'node:fs/promises'
import net from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { ProblemError, type TreeEntry } from '../../contract/index.ts'
import { needs } from '../setup/needs.ts'
import { PythonScript } from '../cluster/python.ts'

const content = randomBytes(17 * 1024 ** 2)
const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const link = { bytes: 0, cutAt: Infinity, onCut: (): unknown => undefined }
let served: Served
let proxy: net.Server
let cwd: string
let env: Record<string, string>

function forward(from: net.Socket, to: net.Socket): void {
  from
    .on('error', () => undefined)
    .on('close', () => to.destroySoon())
    .pipe(to)
  from.on('data', ({ length }) => {
    if ((link.bytes += length) < link.cutAt) return
    link.cutAt = Infinity
    link.onCut()
    from.destroy()
  })
}

beforeEach(async () => {
  served = await serve({ nodes: 2 })
  served.world.addUser('ana')
  proxy = net.createServer((client) => {
    const agent = net.connect(Number(new URL(served.origin).port), '127.0.0.1')
    forward(client, agent)
    forward(agent, client)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  cwd = await mkdtemp(path.join(tmpdir(), 'large-transfers-'))
  const address = `http://127.0.0.1:${(proxy.address() as net.AddressInfo).port}`
  env = { HOME: cwd, SUBMARINE_API: address, SUBMARINE_TOKEN: served.world.logIn('ana') }
  Object.assign(link, { bytes: 0, cutAt: Infinity, onCut: () => undefined })
  await save(content)
})
afterEach(async () => {
  vi.restoreAllMocks()
  proxy.close()
  await Promise.all([served.close(), rm(cwd, { recursive: true })])
})

async function save(data: Buffer): Promise<void> {
  await writeFile(path.join(cwd, 'a'), data)
  await utimes(path.join(cwd, 'a'), 1000, 1000)
}

async function cli(...args: string[]): Promise<void> {
  const { code, stderr } = await runCli(args, { cwd, env })
  if (code) throw new Error(stderr)
}
const python = (script: string) => new PythonScript(script, { cwd, env }).succeeded()

async function storedFile(): Promise<[string | undefined, TreeEntry['parts']]> {
  const { upload = '' } = await served.services.datasets.get(ana, 'data', { consistency: 'strong' })
  const { sha256, parts } = JSON.parse(await text(served.world.blobs.read(upload))) as TreeEntry
  return [sha256, parts]
}

function failAfterFirstPart(): void {
  const { uploads } = served.services
  const write = uploads.write.bind(uploads)
  vi.spyOn(uploads, 'write').mockImplementationOnce(async (...args) => {
    await write(...args)
    throw new ProblemError('internal', 'Planted failure.')
  })
}

const clients = [
  {
    name: 'the CLI',
    options: {},
    upload: (file: string) => cli('dataset', 'set', 'data', '--upload', file),
    download: () => cli('dataset', 'download', 'data', 'b', '--to', 'copy'),
  },
  {
    name: 'the Python SDK',
    options: needs.python,
    upload: (file: string) => python(`submarine.create_dataset("data", "${file}")`),
    download: () => python('submarine.Client().datasets.download("data", path="b", save_as="copy")'),
  },
]

for (const { name, options, upload, download } of clients)
  describe(name, { ...options, timeout: 120_000 }, () => {
    test(`${name} sends and receives a large file once, despite a cut, a rerun and a new name`, async () => {
      failAfterFirstPart()
      await expect(upload('a')).rejects.toThrow('Planted failure')
      link.cutAt = 0.6 * content.length
      await upload('a')
      await rename(path.join(cwd, 'a'), path.join(cwd, 'b'))
      await upload('b')
      expect(await storedFile()).toEqual([hash('sha256', content), undefined])
      expect(link.bytes / content.length).toBeLessThan(1.2)

      const refuse = () =>
        vi
          .spyOn(served.services.datasets, 'download')
          .mockRejectedValueOnce(new ProblemError('internal', 'Planted failure.'))
      Object.assign(link, { bytes: 0, cutAt: 0.7 * content.length, onCut: refuse })
      await expect(download()).rejects.toThrow('Planted failure')
      const opened = vi.spyOn(served.world.blobs, 'open')
      await download()
      expect(opened.mock.lastCall?.[2]?.start).toBeGreaterThan(content.length / 2)
      expect((await readFile(path.join(cwd, 'copy'))).equals(content)).toBe(true)
      expect((await readdir(cwd)).filter((file) => file.endsWith('.part'))).toEqual([])
    })

    // https://github.com/tus/tus-resumable-upload-protocol/issues/139
    test(`${name} does not mix two versions of a file with the same size, time and ends`, async () => {
      failAfterFirstPart()
      await expect(upload('a')).rejects.toThrow('Planted failure')
      const edited = Buffer.from(content).fill(0, 1e6, 4e6)
      await save(edited)
      await upload('a')
      expect(await storedFile()).toEqual([hash('sha256', edited), undefined])
    })
  })
