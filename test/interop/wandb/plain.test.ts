// An unmodified script in a container, which gets wandb's address, key and CA from the cluster.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Run } from '../../../contract/tracking/run.ts'
import { password } from '../../cluster/lab.ts'
import { launch } from '../../e2e/browser.ts'
import { LoginPage } from '../../e2e/pages/login.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { versions, wandbBin } from './programs.ts'
import { expectValues, Site } from './site.ts'

const bins = versions.map((version) => (needs.engine.skip ? '' : (wandbBin(version) ?? '')))
const patience = { timeout: 30_000 }
let site: Site

describe('wandb', { ...allOf(needs.engine, outside(bins.every(Boolean), 'PyPI')), timeout: 120_000 }, () => {
  beforeAll(async () => void (site = await Site.start(1, bins)), 300_000)
  afterAll(() => site?.hosts.stop())

  describe.for(versions)('%s', (version) => {
    const python = `${bins[versions.indexOf(version)]}/python`
    const name = (job: string) => `${job}-${version.replaceAll('.', '-')}`
    let link = ''

    it('logs exact values from a job, and sends nothing outside the cluster', async () => {
      // The client's own logs are saved with the outputs, and are the only place for some of its errors.
      const log = await site.job(
        name('plain'),
        `${python} plain.py; ! grep -rF -e "$WANDB_API_KEY" -e "$SUBMARINE_TOKEN" -e '"level":"ERROR"' wandb`,
      )
      expect(log).not.toMatch(/wandb: (ERROR|Network error)|Traceback/)
      const run = await site.runOf(name('plain'))
      expect(run).toMatchObject({
        project: 'admin/plain',
        name: 'first',
        status: 'FINISHED',
        params: { lr: '0.1', 'model.layers': '2' },
        metrics: { best: { last: 0.75 } },
      })
      await expectValues(site, run, 50)
      expect(await site.outboundPackets()).toEqual([0])
      link = /View run .*?(https:\S+)/.exec(log)?.[1] ?? ''
      expect(link).toContain(`https://${site.hosts.machine('gpu-1').host.address}:7460/wandb/`)
    })

    it('prints a link that shows the media in a browser', needs.chromium, async () => {
      await using browser = await launch()
      const page = await browser.newPage({ ignoreHTTPSErrors: true })
      await page.goto(link)
      await new LoginPage(page).logIn('admin', password)
      await page.getByRole('heading', { name: 'first', level: 1 }).waitFor()
      await page.getByText('Media 2').click()
      const property = (selector: string, key: string) => () =>
        page.locator(selector).evaluate((element, key) => Reflect.get(element, key) as number, key)
      await expect.poll(property('main img', 'naturalWidth'), patience).toBe(32)
      await expect.poll(property('main audio', 'duration'), patience).toBe(1)
      await page.getByText('Histograms 1').click()
      await page.getByRole('figure', { name: 'weights' }).waitFor()
      await page.getByText('Tables 1').click()
      await page.getByRole('cell', { name: 'a fine film' }).waitFor()
    })

    it('logs from a job that replaces PYTHONPATH', async () => {
      await site.job(name('path'), `PYTHONPATH=. ${python} plain.py`)
      await expectValues(site, await site.runOf(name('path')), 50)
    })

    it('imports an offline run with the variables of `submarine env`', async () => {
      const cwd = `${site.hosts.directory}/code`
      const script = [
        // To log a table, the older client needs a server even in offline mode.
        await site.hosts.cli(['env']),
        'export WANDB_DIR=$(mktemp -d -p ..)',
        `WANDB_MODE=offline ${python} plain.py`,
        `${python} -m wandb sync --project ${name('synced')} "$WANDB_DIR"/wandb/offline-run-*`,
      ].join('\n')
      const env = { HOME: site.hosts.directory, PATH: '/usr/bin:/bin' }
      const { stdout, stderr } = await promisify(execFile)('sh', ['-ec', script], {
        cwd,
        env,
        timeout: 60_000,
      })
      const { items } = await site.hosts.json<{ items: Run[] }>('runs', 'list')
      const runs = items.filter(({ project }) => project === `admin/${name('synced')}`)
      expect(runs, stdout + stderr).toMatchObject([
        { name: 'first', status: 'FINISHED', params: { lr: '0.1' } },
      ])
      await expectValues(site, runs[0] as Run, 50)
    })
  })
})
