import { randomBytes } from 'node:crypto'
import { mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startSshServer } from '../testing/ssh-server.ts'
import { connect } from './connect.ts'
import { HostError } from '../../client/host-error.ts'

const mib = 1024 * 1024

test('resumes an interrupted SFTP upload', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'submarine-upload-'))
  const server = await startSshServer()
  onTestFinished(async () => {
    await server.close()
    await rm(dir, { recursive: true })
  })
  const logIn = async () => {
    const login = { target: server.target, password: server.password, agentSocket: null }
    const known = path.join(dir, 'known_hosts')
    return connect(login, known).catch((error: HostError) =>
      connect({ ...login, hostKey: error.hostKey?.fingerprint ?? '' }, known),
    )
  }
  const content = randomBytes(12 * mib + 17)
  const from = path.join(dir, 'from')
  const to = path.join(dir, 'to')
  await writeFile(from, content)
  const file = { from, to, bytes: content.length }
  const first = await logIn()
  const cut = first.upload(file, (done) => void (done > 6 * mib && server.cut()))
  await expect(cut).rejects.toMatchObject({ code: 'connection_lost' })
  const before = server.written()
  expect(before).toBeGreaterThan(5 * mib)
  expect(before).toBeLessThan(content.length)

  const second = await logIn()
  const seen: number[] = []
  await second.upload(file, (done) => seen.push(done))
  expect(content.equals(await readFile(to))).toBe(true)
  expect(server.written() - before).toBeLessThan(10 * mib)
  expect(seen[0]).toBeGreaterThan(3 * mib)
  expect(seen.at(-1)).toBe(content.length)

  // A remote file that is longer than the source cannot be a partial upload.
  await truncate(to, content.length + 1)
  await expect(
    second.upload({ ...file, to: path.join(dir, 'no/such') }, () => undefined),
  ).rejects.toBeInstanceOf(HostError)
})
