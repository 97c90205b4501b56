import { mkdtemp, rm, stat } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { DoubleAgent, DoubleCluster } from '../../cli/testing/double-agent.ts'
import { diagnostics } from './diagnostics.ts'
import { Journal } from './journal.ts'
import type { Profile } from './profiles.ts'

let folder: string
let journal: Journal
const file = () => path.join(folder, 'desktop.log')
beforeEach(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-journal-'))
  journal = new Journal(file())
})
afterEach(() => rm(folder, { recursive: true, force: true }))

describe('the journal', () => {
  it('redacts tokens and passwords in the desktop log', () => {
    for (const line of [
      'failed with sdc_plain',
      'authorization: Bearer plain',
      '{"password":"plain","user":"a"}',
      'token=plain',
      'https://user:plain@host/',
      'two\nlines plainly',
    ])
      journal.write(line)
    expect(journal.read()).not.toMatch(/plain\b/)
    expect(journal.read().trim().split('\n')).toHaveLength(6)
    expect(journal.read()).toContain('"user":"a"')
  })

  it('writes Error objects to the desktop log', () => {
    journal.write(new Error('no way to the cluster'))
    expect(journal.read()).toContain('Error: no way to the cluster')
  })

  it('limits the size of the desktop log', async () => {
    for (let at = 0; at < 1300; at++) journal.write('x'.repeat(1000))
    expect((await stat(file())).size).toBeLessThan(600_000)
    expect(journal.read().length).toBeLessThan(1_200_000)
  })
})

describe('diagnostics', () => {
  it("the desktop app's diagnostics include versions, logs and agent status, but no secrets", async () => {
    const doubles = new DoubleCluster()
    const agent = await DoubleAgent.start(doubles)
    const { origin } = agent
    const profile: Profile = { id: 'c1', name: 'lab', addresses: [origin, 'http://127.0.0.1:1'] }
    journal.write('signed in with sdc_planted')
    const text = await diagnostics({
      versions: { app: '0.1.0', electron: '45' },
      store: { all: [profile], current: profile },
      vault: { protection: 'none' },
      journal,
    })
    agent.kill()
    expect(text).toContain('app 0.1.0\nelectron 45')
    expect(text).toContain(`${origin}: version 0, responded in `)
    expect(text).toMatch(/127\.0\.0\.1:1: Cannot reach any agent \(.*ECONNREFUSED/)
    expect(text).toContain('signed in with sdc_[secret]')
    expect(text).not.toContain('planted')
  })
})
