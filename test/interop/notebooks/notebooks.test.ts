// Real JupyterLab in Chromium, on three hosts without internet access. The tests are steps of one story.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Browser, Page } from 'playwright'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Session } from '../../../contract/notebooks/session.ts'
import { buildDesktop } from '../../../main/build.js'
import { password } from '../../cluster/lab.ts'
import { launch } from '../../e2e/browser.ts'
import { DesktopApp } from '../../e2e/desktop/app.ts'
import { connect } from '../../e2e/desktop/journeys.ts'
import { LoginPage } from '../../e2e/pages/login.ts'
import { Shell } from '../../e2e/pages/shell.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { presetPack } from '../environments/packs.ts'
import { nodes, ServingCluster } from '../serving/cluster.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { LabPage } from './lab-page.ts'

const slow = { timeout: 240_000, interval: 500 }

describe(
  'notebooks',
  { ...allOf(needs.engine, needs.chromium, commands('micromamba')), timeout: 600_000 },
  () => {
    let cluster: ServingCluster
    let browser: Browser
    let consoleUrl: string
    let ana: Awaited<ReturnType<typeof addUser>>
    let ben: typeof ana
    let lab: LabPage

    async function addUser(name: string) {
      const { env } = await cluster.addUser(name)
      const context = await browser.newContext({
        ignoreHTTPSErrors: true,
        baseURL: consoleUrl,
        viewport: { width: 1280, height: 800 },
      })
      context.setDefaultTimeout(120_000)
      await context.request.post('/api/v2/login', { data: { user: name, password } })
      const get = async (route: string) => (await context.request.get(`/api/v2/${route}`)).text()
      const cli = async (...args: string[]) => {
        const { code, stdout, stderr } = await cluster.attempt(args, env)
        if (code !== 0) throw new Error(stderr)
        return stdout
      }
      const tab = async (url: string): Promise<Page> => {
        const page = await context.newPage()
        await page.goto(url)
        return page
      }
      return {
        context,
        cli,
        tab,
        session: async (ref: string) => JSON.parse(await get(`sessions/${ref}`)) as Session,
        stored: (notebook: string) => get(`notebooks/${notebook}/content`),
        lab: async (...args: string[]) => new LabPage(await tab(await cli('notebook', ...args))),
      }
    }

    beforeAll(async () => {
      const pack = await presetPack('jupyterlab')
      cluster = await ServingCluster.start()
      for (const node of nodes) await buildPythonImage(cluster.hosts.machine(node).engine.docker, '/usr/bin')
      // Browsers enter through gpu-1, so that every request crosses to another node.
      await cluster.cli('node', 'cordon', 'gpu-1')
      await cluster.cli('environment', 'import', pack)
      await cluster.cli('environment', 'settings', '--jupyterlab', 'admin/jupyterlab')
      await cluster.cli('environment', 'set', 'base', '--image', pythonImage)
      await cluster.cli('environment', 'default', '--all-users', 'base')
      consoleUrl = `https://${cluster.hosts.machine('gpu-1').host.address}:7460`
      browser = await launch()
      ;[ana, ben] = [await addUser('ana'), await addUser('ben')]
    }, 1_200_000)
    afterAll(async () => {
      await browser?.close()
      await cluster?.stop()
    })

    it("starts JupyterLab from the console, runs a cell and saves, all under the session's URL", async () => {
      const page = await ana.tab('/notebooks')
      await page.getByRole('button', { name: 'Start session' }).click()
      const [opened] = await Promise.all([
        ana.context.waitForEvent('page', slow),
        page.getByRole('dialog').getByRole('button', { name: 'Start session' }).click(),
      ])
      const requested: string[] = []
      lab = new LabPage(opened.on('request', (request) => requested.push(request.url())))
      // The new tab reloads by itself until the session is ready.
      await opened.locator('.jp-FileBrowser').waitFor(slow)
      await page.close()
      await lab.newNotebook()
      await lab.run(
        'import sys; print("answer", 6 * globals().get("factor", 7), "kernels" in sys.base_prefix)',
      )
      await lab.output('answer 42 False')
      await lab.saveAs('study.ipynb')
      await expect.poll(() => ana.stored('study')).toContain('answer 42')
      expect(requested.filter((url) => url.startsWith('http') && !url.startsWith(lab.base))).toEqual([])
    })

    it('keeps running a notebook cell after the browser was closed', async () => {
      await lab.run(
        'import os, time; print("be" + "gun")\nwhile not os.path.exists("/tmp/go"): time.sleep(0.2)\nopen("survived", "w").close()',
      )
      await lab.output('begun')
      const { base } = lab
      await lab.page.close()
      await writeFile(path.join(cluster.shared, 'go'), '')
      await ana.cli('cp', path.join(cluster.shared, 'go'), 'notebook:/tmp/go')
      const files = async () => (await ana.tab(`${base}api/contents`)).content()
      await expect.poll(files, slow).toContain('survived')
    })

    it('opens JupyterLab in a desktop app window, and downloads a notebook', needs.electron, async () => {
      await buildDesktop()
      const app = await DesktopApp.start({ home: path.join(cluster.shared, 'desktop') })
      onTestFinished(() => app.stop())
      app.page.setDefaultTimeout(120_000)
      const version = await ana.context.request.get('/api/v2/version')
      await connect(app.page, consoleUrl, ((await version.json()) as { ca_sha256: string }).ca_sha256)
      await new LoginPage(app.page).logIn('ana', password)
      await new Shell(app.page).go('Notebooks')
      const window = await app.openSession('Open notebook')
      window.setDefaultTimeout(120_000)
      const file = window.locator('.jp-DirListing-item', { hasText: 'study.ipynb' })
      await file.dblclick()
      await new LabPage(window).output('answer 42')
      // The kernel's state arrives over a WebSocket.
      await new LabPage(window).ready()
      await file.click({ button: 'right' })
      const saved = path.join(cluster.shared, 'desktop/study.ipynb')
      await app.download(window.getByText('Download', { exact: true }), saved)
      await expect.poll(() => readFile(saved, 'utf8')).toContain('answer 42')
    })

    it('two users can edit in a shared notebook that cannot access the console or other notebooks', async () => {
      await ben.cli('notebook', 'set', 'pair')
      const host = await ben.lab('start', 'pair', '--shared', '--notebook', 'pair')
      await host.ready()
      await expect(ana.cli('notebook', 'open', 'ben/pair')).rejects.toThrow('not found')
      await ben.cli('notebook', 'invite', 'pair', '--with', 'user:ana')
      const guest = await ana.lab('open', 'ben/pair')
      await guest.ready()
      await guest.run('print("from", "ana")')
      await host.output('from ana')
      await host.run('print("from", "ben")')
      await guest.output('from ben')

      const script = (await readFile(path.join(import.meta.dirname, 'hostile-page.js'), 'utf8')).replace(
        'export ',
        '',
      )
      expect(
        await guest.page.evaluate(
          `${script}; attack(${JSON.stringify({ consoleUrl, sessionUrl: lab.base })})`,
        ),
      ).toEqual([])
      const files = await (await ana.tab(`${lab.base}api/contents`)).content()
      expect([
        files.includes('study.ipynb'),
        files.includes('hacked'),
        (await ana.session('notebook')).state,
      ]).toEqual([true, false, 'ready'])

      await ben.cli('notebook', 'invite', 'pair', '--without', 'user:ana')
      expect((await guest.page.goto(`${guest.base}api`))?.status()).toBe(403)
      // This cell never pauses for long enough to be saved by itself.
      await host.run('import time\nwhile True: print("\\rat", "exit", time.time(), end=""); time.sleep(0.1)')
      await host.output('at exit')
      await ben.cli('notebook', 'stop', 'pair')
      await expect.poll(() => ben.stored('pair')).toContain('at exit')
      await host.page.close()
    })

    it('shows malicious notebook output in the console without executing it', async () => {
      const html =
        '<b style="position:fixed">bold</b><img src="/api/v2/me" onerror="alert(1)"><script>alert(1)</script><a href="javascript:alert(1)">link</a><form><input></form>'
      const outputs = [{ output_type: 'display_data', data: { 'text/html': html } }]
      const cells = [
        { cell_type: 'markdown', source: html },
        { cell_type: 'code', source: '', outputs },
      ]
      await writeFile(path.join(cluster.shared, 'evil.ipynb'), JSON.stringify({ nbformat: 4, cells }))
      await ben.cli('notebook', 'import', path.join(cluster.shared, 'evil.ipynb'))
      await ben.cli('notebook', 'share', 'evil', '--with', 'user:ana')
      const shown = (await ana.tab('/notebooks?notebook=ben/evil')).locator('.notebook')
      await expect.poll(() => shown.locator('b').count()).toBe(2)
      expect(await shown.innerHTML()).not.toMatch(/alert|fixed|<img|<input/)
      await shown.page().close()
    })

    it('stops an idle notebook after a warning even if its tab is open, but not a busy notebook', async () => {
      await ben.cli('notebook', 'set', 'quiet')
      const quiet = await ben.lab('start', 'quiet', '--idle-timeout', '30s')
      await quiet.ready()
      await quiet.run('import time; time.sleep(40); print("awa" + "ke")')
      await quiet.output('awake')
      await quiet.page.getByText('This session is idle').waitFor()
      await expect.poll(async () => (await ben.session('quiet')).stops_at).not.toBeNull()
      await expect
        .poll(() => ben.session('quiet'), slow)
        .toMatchObject({ state: 'stopped', reason: { code: 'idle' } })
      await quiet.page.close()
    })

    it('restarts a notebook on another node from its last save after its node is destroyed', async () => {
      lab = await ana.lab('open', '--notebook', 'study')
      await lab.ready()
      await lab.run('print("last", "words")')
      await lab.output('last words')
      await lab.save()
      await expect.poll(() => ana.stored('study')).toContain('last words')
      const { node } = await ana.session('notebook')
      await cluster.hosts.destroy(node ?? '')
      await lab.page.close()
      await expect
        .poll(() => ana.session('notebook'), slow)
        .toMatchObject({ state: 'ready', node: node === 'gpu-2' ? 'gpu-3' : 'gpu-2' })
      lab = new LabPage(await ana.tab(`${lab.base}lab/tree/study.ipynb`))
      await lab.output('last words')
    })

    it('restores an older notebook version from the console, and updates the open session', async () => {
      let version = 1
      while (!(await ana.stored(`study@${version}`)).includes('answer 42')) expect(version++).toBeLessThan(10)
      expect(await ana.cli('notebook', 'diff', `study@${version}`)).toContain('+print("last", "words")')
      await lab.ready()
      const page = await ana.tab('/notebooks?notebook=ana/study&tab=history')
      await page
        .getByRole('combobox', { name: 'Version' })
        .selectOption({ label: await page.locator('option', { hasText: `v${version} ·` }).innerText() })
      await page.getByRole('button', { name: 'Restore this version' }).click()
      await lab.notebook.getByText('last words').waitFor({ state: 'detached' })
      await lab.output('answer 42')
      await lab.page.close()
    })

    it('runs a notebook as a job with parameters, and renders the result in the console', async () => {
      expect(await ana.cli('notebook', 'run', 'study', '-p', 'factor=10')).toContain('answer 60')
      const page = await ana.tab('/experiments/study?tab=artifacts')
      await page.getByRole('link', { name: 'study.ipynb', exact: true }).click()
      await page.locator('.notebook').getByText('answer 60').waitFor()
      await ana.cli('notebook', 'export', 'study')
      expect(await ana.cli('run', '--', 'runipy', 'study.ipynb', '--factor', '2')).toContain('answer 12')
      await expect(ana.cli('notebook', 'run', 'study.ipynb', '-p', 'factor=null')).rejects.toThrow(
        'TypeError',
      )
    })
  },
)
