// Real JupyterLab on the second of two hosts, which has no cluster key. The tests are steps of one story.
import type { Browser, BrowserContext } from 'playwright'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Session } from '../../../contract/notebooks/session.ts'
import { password } from '../../cluster/lab.ts'
import { launch } from '../../e2e/browser.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { presetPack } from '../environments/packs.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'
import { LabPage } from './lab-page.ts'

const slow = { timeout: 90_000, interval: 500 }

describe('notebooks in an outage', allOf(needs.engine, needs.chromium, commands('micromamba')), () => {
  let hosts: Hosts
  let browser: Browser
  let context: BrowserContext
  let lab: LabPage
  const cli = (line: string) => hosts.cli(line.split(' '))
  const origin = (node: string) => `https://${hosts.machine(node).host.address}:7460`
  const get = (node: string, route: string) =>
    context.request.get(`${origin(node)}/api/v2/${route}`).then((response) => response.text(), String)
  const session = async () => (await hosts.json<{ items: Session[] }>('notebook', 'sessions')).items[0]
  const write = (path: string, content: string) =>
    lab.api('PUT', `contents/${path}`, { type: 'file', format: 'text', content })

  async function notebooksPage(node: string) {
    const page = await context.newPage()
    await page.goto(`${origin(node)}/notebooks`)
    return page
  }

  beforeAll(async () => {
    const pack = await presetPack('jupyterlab')
    hosts = await Hosts.start(2, { share: ['4', '8Gi'] })
    for (const node of hosts.names) await buildPythonImage(hosts.machine(node).engine.docker, '/usr/bin')
    await cli('node cordon gpu-1')
    await cli(`environment import ${pack}`)
    await cli('environment settings --jupyterlab admin/jupyterlab')
    browser = await launch()
    context = await browser.newContext({ ignoreHTTPSErrors: true, viewport: { width: 1280, height: 800 } })
    context.setDefaultTimeout(slow.timeout)
    for (const node of hosts.names)
      await context.request.post(`${origin(node)}/api/v2/login`, { data: { user: 'admin', password } })
    await cli(`notebook start --image ${pythonImage}`)
  }, 1_200_000)
  afterAll(async () => {
    await browser?.close()
    await hosts?.stop()
  })

  it('opens a session from the console without a leader, and stores its saves as versions later', async () => {
    const page = await notebooksPage('gpu-2')
    await hosts.killAgent('gpu-1')
    await page.getByRole('alert').getByText('Unreachable voters: gpu-1').waitFor()
    const [opened] = await Promise.all([
      context.waitForEvent('page'),
      page.getByRole('button', { name: 'Open notebook' }).click(),
    ])
    lab = new LabPage(opened)
    await lab.opened()
    await page.close()
    await write('study.ipynb', '{"save": 1}')
    await hosts.killAgent('gpu-2')
    hosts.restartAgent('gpu-2')
    // The cookie from before the restart still works.
    await expect.poll(() => write('study.ipynb', '{"save": 2}'), slow).toBeDefined()
    await lab.notice('saved only on this node')
    hosts.restartAgent('gpu-1')
    await expect.poll(() => get('gpu-2', 'notebooks/study@2/content'), slow).toBe('{"save": 2}')
    expect(await get('gpu-2', 'notebooks/study@1/content')).toBe('{"save": 1}')
  })

  it('offers to restore the files that a moved session left on its node', async () => {
    await cli('node uncordon gpu-1')
    await write('left.txt', 'left behind')
    await hosts.killAgent('gpu-2')
    await lab.page.close()
    await expect.poll(() => cli('node confirm-down gpu-2'), slow).toBeDefined()
    await expect.poll(session, slow).toMatchObject({ state: 'ready', node: 'gpu-1' })
    hosts.restartAgent('gpu-2')
    await expect.poll(session, slow).toMatchObject({ conflicts: [{ volume: 'home', saved: true }] })
    const { stdout, stderr } = await runCli(['notebook', 'open'], { env: hosts.env })
    expect(stderr).toContain('submarine notebook open notebook --restore')

    const page = await notebooksPage('gpu-1')
    await page.getByRole('button', { name: 'Restore files' }).click()
    await page.getByText(/Files restored: [1-9]/).waitFor()
    await page.goto(stdout.trim())
    lab = new LabPage(page)
    await lab.opened()
    expect(await lab.api('GET', 'contents/left.txt')).toMatchObject({ content: 'left behind' })
  })
})
