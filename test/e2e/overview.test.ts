import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import type { Browser } from 'playwright'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { axe } from './accessible.ts'
import { launch, Visit } from './browser.ts'
import { doubleGpus, logInAs, settle } from './screens-lab.ts'
import { serverCommand, serverScript } from './serving-lab.ts'

const resources = (gpu: number) => ({ cpu: 0.1, memory: '256Mi', gpu })

describe('the overview', needs.chromium, () => {
  let directory: string
  let lab: Lab
  let browser: Browser
  beforeAll(async () => {
    directory = await mkdtemp(path.join(os.tmpdir(), 'submarine-gpus-'))
    lab = await Lab.start({
      agents: 2,
      env: { PATH: `${await doubleGpus(directory)}:${process.env['PATH']}` },
    })
    browser = await launch()
    await settle(lab)
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
    await rm(directory, { recursive: true, force: true })
  })

  it('shows a member their own work, the free GPUs, and who has the others until when', async () => {
    const [ana, bo] = [await logInAs(lab, 'ana'), await logInAs(lab, 'bo')]
    const visit = await Visit.open(browser, lab.agents[0]!, { token: ana.token })
    const { page } = visit
    await visit.goto('/')
    const text = (name: string) => page.getByRole('article', { name }).innerText()
    const totals = () => page.locator('main dl').innerText()
    await expect
      .poll(totals)
      .toMatch(/Free GPUs\s+6\s*of 6\s+2 × A100-SXM4-80GB on host-1\s+4 × RTX 3090 on host-2/)

    const job = { name: 'secret-plan', command: 'sleep 900', resources: resources(2), timeout: '1h' }
    await bo.client.call('experiments.create', { body: { ...job, constraints: ['node=host-1'] } })
    await expect.poll(() => text('host-1')).toMatch(/0-1\s+bo · job\s+until (\w+ \d+ )?\d\d:\d\d/)
    const server = {
      command: `printenv SCRIPT > server.cjs; exec ${serverCommand}`,
      env: { SCRIPT: serverScript },
    }
    await ana.client.call('endpoints.put', {
      params: { endpoint: 'chat' },
      body: { ...server, runtime: 'container', resources: resources(1), min_replicas: 1 },
    })
    await ana.client.call('experiments.create', {
      body: { ...job, name: 'unet', constraints: ['node=host-1'] },
    })
    await ana.client.call('sessions.create', { body: { name: 'lab', resources: resources(4) } })

    await expect
      .poll(totals)
      .toMatch(/running work\s+1\s+1 endpoint\s+My pending work\s+2\s+1 job, 1 notebook\s+Free GPUs\s+3/)
    expect(await text('host-2')).toMatch(/3 free\s+GPU \d\s+ana · endpoint chat\s+no time limit/)
    expect(await page.getByRole('region', { name: 'My work' }).first().innerText()).toMatch(
      /lab.*chat.*unet/s,
    )
    expect(await page.locator('main').innerText()).not.toMatch(/secret-plan|\b(exp|ses|rep)-\w{8}/)
    expect(await axe(page, 'overview')).toEqual([])
    expect(visit.faults).toEqual([])
  })
})
