// The agent's HTTP server with an in-memory cluster, because the tests' hosts have no GPUs.
import { describe, expect, it, onTestFinished } from 'vitest'
import { submission } from '../../agent/cluster/testing/replica.ts'
import { serve } from '../../agent/http/testing/served.ts'
import { system } from '../../agent/state/commands.ts'
import type { BackupRow } from '../../agent/state/storage/rows.ts'
import { needs } from '../setup/needs.ts'
import { axe } from './accessible.ts'
import { launch, Visit } from './browser.ts'
import { Shell } from './pages/shell.ts'

describe('the overview', needs.chromium, () => {
  it('shows a member their own work, the free GPUs, and who has the others until when', async () => {
    const served = await serve({ http: { consoleFolder: `${import.meta.dirname}/../../renderer/dist` } })
    onTestFinished(() => served.close())
    const browser = await launch()
    onTestFinished(() => browser.close())
    const { world } = served
    for (const user of ['ana', 'bo']) world.addUser(user)
    const gpuIds = ['G0', 'G1', 'G2', 'G3']
    const card = { vendor: 'nvidia', model: 'NVIDIA A100', memory: null } as const
    world.report('node-1', { gpuIds, gpus: gpuIds.map((uuid, index) => ({ uuid, index, ...card })) })
    const token = world.logIn('ana')
    const visit = await Visit.open(browser, served.origin, { token, timezoneId: 'UTC', locale: 'en-GB' })
    const { page } = visit
    await visit.goto('/')
    const totals = () => page.locator('main dl').innerText()
    await expect.poll(totals).toMatch(/Free GPUs\s+4\s*of 4\s+4 × A100 on host-1/)

    const secret = submission('exp-1', { name: 'secret-plan', owner: 'bo', gpu: 2, timeout_seconds: 3600 })
    world.log.propose(secret, { kind: 'system' })
    world.run('exp-1')
    world.submit('exp-2', { name: 'unet', owner: 'ana', gpu: 1 })
    world.run('exp-2')
    world.submit('exp-3', { name: 'bert', owner: 'ana', gpu: 4 })
    world.addSession('ana', 'lab')
    world.run('ses-lab')
    await served.fetch('/api/v2/endpoints/iris', {
      method: 'PUT',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({
        command: 'serve {port}',
        environment: { image: 'python:3.12' },
        min_replicas: 1,
      }),
    })

    await expect
      .poll(totals)
      .toMatch(
        /running work\s+3\s+1 experiment, 1 notebook, 1 endpoint\s+My pending work\s+1\s+1 experiment\s+Free GPUs\s+1/,
      )
    expect(await page.getByRole('article', { name: 'host-1' }).innerText()).toMatch(
      /GPU 3\s+1 free\s+GPU 0-1\s+bo · experiment\s+until .*09:30\s+GPU 2\s+ana · experiment unet\s+no time limit/,
    )
    const main = await page.locator('main').innerText()
    expect(main).toContain('lab (notebook) is running')
    expect(main).not.toMatch(/secret-plan|exp-\d|ses-lab/)
    expect(await axe(page, 'overview')).toEqual([])
    expect(visit.faults).toEqual([])
  })

  it('replaces "Healthy" in the status bar of an admin while backups fail', async () => {
    const served = await serve({
      nodes: 3,
      http: { consoleFolder: `${import.meta.dirname}/../../renderer/dist` },
    })
    onTestFinished(() => served.close())
    const browser = await launch()
    onTestFinished(() => browser.close())
    const { world } = served
    world.addUser('ana')
    for (const node of world.log.state.nodes.keys()) {
      world.log.liveness.set(node, { liveness: 'ready', silent_ms: 0, usage: null })
    }
    async function open(user: string) {
      const visit = await Visit.open(browser, served.origin, { token: world.logIn(user) })
      await visit.goto('/experiments')
      return new Shell(visit.page)
    }
    const admin = await open('admin')
    await admin.foot.getByText('Healthy').waitFor()

    const id = 'scheduled'
    const target = { url: 's3://backups' } as BackupRow['target']
    world.log.propose(
      { type: 'backup.start', id, target, sealed: null, retain: 7, cron: '0 2 * * *', time_zone: 'UTC' },
      system,
    )
    const due = world.log.state.backups.get(id)?.next_run ?? ''
    world.log.propose({ type: 'backup.end', id, due, next_run: due, result: { error: 'No space' } }, system)
    await admin.foot.getByRole('link', { name: '1 warning' }).click()
    await admin.main.getByRole('region', { name: 'Cluster health' }).getByText('No space').waitFor()
    expect(await admin.foot.innerText()).not.toContain('Healthy')
    await (await open('ana')).foot.getByText('Healthy').waitFor()
  })
})
