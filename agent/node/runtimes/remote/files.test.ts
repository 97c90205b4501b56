import { once } from 'node:events'
import fs from 'node:fs/promises'
import { createServer } from 'node:http2'
import { type AddressInfo, connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, it } from 'vitest'
import { pull, type PullOptions, pullWithRetries } from './files.ts'
import { Link } from './link.ts'
import { ProblemError } from '../../../../contract/index.ts'

let root: string
beforeEach(async () => {
  root = await fs.mkdtemp(join(tmpdir(), 'remote-'))
  for (const name of ['code', 'output', 'host']) await fs.mkdir(join(root, name))
  await fs.writeFile(join(root, 'host/key'), 'k')
  return () => fs.rm(root, { recursive: true })
})

const file = (path: string, more = {}) => ({
  path,
  type: 'file',
  mode: 0o644,
  mtime: 0,
  bytes: 4,
  age: 9000,
  ...more,
})
const directory = (path: string) => file(path, { type: 'directory' })
const outputs = () => fs.readdir(join(root, 'output'), { recursive: true })

/** Pulls from a helper that lists these entries, and sends four bytes for every file. */
async function pullFrom(
  entries: unknown[],
  options: Partial<PullOptions> = {},
  end = 'complete',
  copy = pull,
) {
  const server = createServer(({ url }, response) =>
    response.end(url === '/list' ? [...entries.map((one) => JSON.stringify(one)), end].join('\n') : 'evil'),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const link = new Link(connect((server.address() as AddressInfo).port, '127.0.0.1'))
  try {
    return await copy(link, { root, space: { check() {} }, maxBytes: 100, ...options })
  } finally {
    link.close()
    server.close()
  }
}

describe('a hostile helper', () => {
  it.each([
    [file('/host/key')],
    [directory('/output/..')],
    [file('/output/..\u012fhost\u012fkey')],
    [file('/output', { type: 'symlink', target: '/' })],
    [file('/output/setuid', { mode: 0o4755 })],
    [directory('/output/twice'), file('/output/twice', { type: 'symlink', target: '../host' })],
  ])("rejects a remote job's file list that contains the unsafe path $path", async (...entries) => {
    await expect(pullFrom(entries)).rejects.toThrow('invalid file')
  })

  it("never follows a symlink when copying a remote job's outputs to the node", async () => {
    await pullFrom([
      file('/output/link', { type: 'symlink', target: '../host' }),
      file('/output/link/key'),
      file('/output/tfevents', { type: 'symlink', target: '../host/key' }),
    ])
    expect(await fs.readlink(join(root, 'output/link'))).toBe('../host')
    await pullFrom([file('/output/link/tfevents'), file('/output/tfevents')], { onlyEvents: true })
    await pullFrom([directory('/output/link'), file('/output/link/new')])
    expect(await outputs()).toEqual(['link', 'link/new'])
    expect(await fs.readdir(join(root, 'host'))).toEqual(['key'])
    expect(await fs.readFile(join(root, 'host/key'), 'utf8')).toBe('k')
  })

  it("enforces the storage quota and size limits when copying a remote job's outputs", async () => {
    expect(await pullFrom([file('/output/a', { bytes: 101 }), file('/output/b', { bytes: 1 })])).toEqual([
      'Not saved: /output/a (over the storage quota)',
      'Not saved: /output/b (changed while it was read)',
    ])
    expect(await outputs()).toEqual([])
    await expect(pullFrom(['x'.repeat(2 ** 20)])).rejects.toThrow('too large')
  })
})

it("retains a remote job's downloaded checkpoint when a truncated file list omits it", async () => {
  await pullFrom([file('/output/checkpoint')])
  await pullFrom([file('/output/sample')], {}, 'truncated')
  expect(await outputs()).toEqual(['checkpoint', 'sample'])
})

it("postpones copying a remote job's new directory while one of its files is changing", async () => {
  const entries = [
    file('/output/done'),
    directory('/output/new'),
    file('/output/new/a'),
    file('/output/new/b', { age: 0 }),
  ]
  await pullFrom(entries, { stableMs: 5000, fillMs: 60_000 })
  expect(await outputs()).toEqual(['done'])
})

it("copying a remote job's final outputs to a full disk fails with disk_low", async () => {
  const check = () => {
    throw new ProblemError('disk_low')
  }
  await expect(
    pullFrom([file('/output/model')], { space: { check }, needsSpace: true }),
  ).rejects.toMatchObject({ code: 'disk_low' })
})

it("copies a remote job's final output again if it grew during the first try", async () => {
  const sizes = [2, 4]
  const growing = { toJSON: () => file('/output/model', { bytes: sizes.shift() }) }
  expect(await pullFrom([growing], {}, 'complete', (...args) => pullWithRetries(...args, 0))).toEqual([])
  expect(await outputs()).toEqual(['model'])
})
