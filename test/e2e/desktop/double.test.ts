import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { needs } from '../../setup/needs.ts'
import { DesktopApp } from './app.ts'
import { journeys } from './journeys.ts'
import { workloadJourneys } from './workloads.ts'

describe('the desktop app (Electron double)', needs.chromium, () => {
  beforeAll(() => buildDesktop())
  describe('console', () => journeys())
  describe('workloads', needs.engine, () => workloadJourneys())

  describe('an iframe that has the preload script', () => {
    let home: string
    let app: DesktopApp
    beforeAll(async () => {
      home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
      app = await DesktopApp.start({ home })
    })
    afterAll(async () => {
      await app?.stop()
      await rm(home, { recursive: true, force: true })
    })

    it('the desktop app rejects IPC calls from an iframe', async () => {
      await app.page.getByRole('heading', { name: 'Connect to a cluster' }).waitFor()
      const answer = await app.page.evaluate(`(async () => {
        const frame = document.createElement('iframe')
        frame.srcdoc = 'a frame'
        const loaded = new Promise((resolve) => frame.addEventListener('load', resolve))
        document.body.append(frame)
        await loaded
        return frame.contentWindow.desktop['connections.list']({})
      })()`)
      expect(answer).toMatchObject({ ok: false, error: { code: 'forbidden' } })
    })
  })
})
