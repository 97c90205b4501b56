// A member works with nothing but Chromium. The tests are steps of one story, in which only the admin has a CLI.
import path from 'node:path'
import type { FrameLocator, Locator, Page } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { appImage, appPackages, type AppSite, installEditor, startAppSite } from './app-site.ts'
import { LabPage } from './lab-page.ts'
import { runInTerminal } from './vscode-terminal.ts'

const programs = allOf(needs.engine, needs.chromium, commands('micromamba', 'debootstrap'))
const project = path.join(import.meta.dirname, 'app-project')
const slow = { timeout: 300_000 }
const file = {
  name: 'my data.bin',
  mimeType: 'application/octet-stream',
  buffer: Buffer.alloc(3_000_000, 'x'),
}

async function upload(app: Page | FrameLocator): Promise<void> {
  await app.locator('input[type=file]').first().setInputFiles(file)
  await app.getByText('read 3000000 bytes').waitFor()
}

async function useGradio(app: Page | FrameLocator): Promise<void> {
  await upload(app)
  await app.getByRole('button', { name: 'Finish' }).click()
  const link = app.locator('#copy a[download]')
  const size = async (one: unknown) => (await (await fetch(String(one))).blob()).size
  expect(await link.evaluate(size)).toBe(file.buffer.length)
}

describe('a member with only a browser', { ...programs, timeout: 900_000 }, () => {
  const cleanup = new AsyncDisposableStack()
  let site: AppSite
  let lab: LabPage

  beforeAll(async () => void (site = await startAppSite(cleanup)), 1_800_000)
  afterAll(() => cleanup.disposeAsync())
  afterEach(async ({ task }) => {
    const directory = process.env['SUBMARINE_SCREENSHOTS']
    if (!directory) return
    for (const [at, page] of site.context.pages().entries())
      await page.screenshot({
        path: path.join(directory, `${task.name.slice(0, 24).replaceAll(/\W/g, '-')}-${at}.png`),
      })
  })

  const button = (name: string, within: Page | Locator = site.consolePage) =>
    within.getByRole('button', { name, exact: true })
  const dialog = () => site.consolePage.getByRole('dialog')
  const newTab = async (link: Locator) =>
    (await Promise.all([site.context.waitForEvent('page', slow), link.click(slow)]))[0]
  const saved = (name: string) =>
    lab.page.waitForResponse(
      (one) => one.request().method() === 'PUT' && one.url().includes(`contents/${name}`),
    )
  const row = (text: string) =>
    site.consolePage.getByRole('row').filter({ hasText: 'ana/study' }).filter({ hasText: text })

  async function showForm(): Promise<void> {
    await button('Start session').click()
    await button('More options', dialog()).click()
  }

  async function addInput(source: string, target: string): Promise<void> {
    await dialog().getByLabel('Inputs', { exact: true }).selectOption('fit')
    await dialog().getByLabel('Mount path of fit').fill(target)
    await dialog().getByLabel('Inputs 1').fill(source)
  }

  /** Closes the tab that opens at once. The tests open the session when its row shows the node. */
  const submit = async () => (await newTab(button('Start session', dialog()))).close()

  async function start(node: string, { inputPath = '', code = '' }): Promise<void> {
    await showForm()
    await dialog().getByLabel('Name', { exact: true }).fill('study')
    await dialog().getByLabel('Host paths', { exact: true }).selectOption(appPackages)
    if (inputPath) await addInput('fit', inputPath)
    await dialog().getByLabel('Settings that you leave empty').selectOption('Use the defaults')
    if (code) {
      await dialog()
        .getByRole('checkbox', { name: /directory/ })
        .check()
      await dialog().locator('input[webkitdirectory]').setInputFiles(code)
    }
    await submit()
    await open(button('Open study', row(node)))
  }

  async function open(link: Locator): Promise<void> {
    lab = new LabPage(await newTab(link))
    await lab.page.waitForURL(/\/sessions\//, { waitUntil: 'commit' })
    // Restored tabs would take the focus at any time.
    await lab.page.goto(`${lab.base}lab?reset`)
    await lab.opened()
    await lab.page.locator('#jupyterlab-splash').waitFor({ state: 'detached' })
  }

  async function stop(): Promise<void> {
    for (const page of site.context.pages().slice(1)) await page.close()
    await button('Stop study').click()
    await button('Stop', site.consolePage.locator('dialog[open]')).click()
    await button('Open study').waitFor({ state: 'detached' })
    await row('Stopping').waitFor({ state: 'detached' })
  }

  async function openPort(port: number): Promise<Page> {
    await button('Open port of study').click()
    await dialog().getByLabel('Port', { exact: true }).fill(String(port))
    return newTab(button('Open', dialog()))
  }

  it('starts a session from the console, edits a script and commits it', async () => {
    await start('gpu-2', { code: project })
    await lab.page.locator('.jp-DirListing-item', { hasText: 'train.py' }).dblclick()
    await lab.page.locator('.jp-FileEditor .cm-line', { hasText: 'loss.txt' }).click()
    await lab.page.keyboard.press('Control+End')
    await lab.page.keyboard.insertText('Path("loss.txt").write_text("8 4 2 1")\n')
    await Promise.all([saved('train.py'), lab.save()])
    await lab.shell('git config --global user.name Ana && git config --global user.email ana@example.org')
    await lab.shell('git init -q && git checkout -qb longer && git add . && git commit -qm "Train longer"')
  })

  it("submits a job from the terminal, and plots the job's output in a cell", async () => {
    await lab.shell('submarine run --name fit -- python train.py')
    await lab.menu('File', 'New Launcher')
    await lab.newNotebook()
    await lab.run(`import submarine, numpy, matplotlib.pyplot as plt
submarine.get_experiment("fit").download_outputs("results")
loss = numpy.loadtxt("results/loss.txt"); plt.plot(loss); print("total", loss.sum())`)
    await lab.output('total 15.0')
    await lab.notebook.locator('.jp-RenderedImage img').waitFor()
    await lab.saveAs('curves.ipynb')
    await lab.page.locator('.jp-DirListing-item', { hasText: 'curves.ipynb' }).waitFor()
  })

  it('says that a port is closed, and shows Gradio there once a terminal has started it', async () => {
    const app = await openPort(7860)
    await app.getByText('No program in this session listens on port 7860').waitFor()
    await lab.shell('(python gradio_app.py &)')
    await useGradio(app)
    const stranger = await site.browser.newPage({ ignoreHTTPSErrors: true })
    expect((await stranger.goto(app.url()))?.status()).toBe(401)
    await stranger.close()
  })

  it('shows a second Gradio app inside a cell, and corrects the link that it prints', async () => {
    await lab.menu('File', 'New Launcher')
    await lab.newNotebook()
    await lab.run('import gradio_app')
    await useGradio(lab.notebook.frameLocator('iframe'))
    await lab.notebook.locator('a[href$="/proxy/7861/"]').waitFor()
  })

  it("uploads to Streamlit on two ports, which get none of the session's credentials", async () => {
    await lab.shell('(streamlit run streamlit_app.py &)')
    const first = await newTab(lab.page.getByRole('link', { name: 'Open port 8501' }))
    await lab.shell('(streamlit run streamlit_app.py &)')
    for (const app of [await openPort(8502), first]) {
      await upload(app)
      expect(await app.getByText('headers:').innerText()).not.toMatch(/submarine|authorization/i)
    }
  })

  it('finds everything again on another node, with the output of the job as an input', async () => {
    await stop()
    await site.hosts.cli(['node', 'uncordon', 'gpu-1'])
    await site.hosts.cli(['node', 'cordon', 'gpu-2'])
    await start('gpu-1', { inputPath: 'inputs/fit' })
    expect(await lab.shell('git log --format="%an: %s" longer | cat')).toContain('Ana: Train longer')
    await lab.shell('git diff --quiet && grep "2 1" train.py && cmp results/loss.txt inputs/fit/loss.txt')
    await lab.shell('! touch inputs/fit/loss.txt && submarine logs fit')
    await lab.page.locator('.jp-DirListing-item', { hasText: 'curves.ipynb' }).dblclick()
    await lab.notebook.locator('.jp-RenderedImage img').waitFor()
  })

  it('retains the edit but not the input when the project is uploaded again', async () => {
    await stop()
    await start('gpu-1', { code: project })
    await lab.shell('grep "2 1" train.py && test ! -e inputs/fit/loss.txt')
    await stop()
  })

  it('says where a relative input is in a session that shows the home volume', async () => {
    await showForm()
    await addInput('fit/loss.txt', 'loss.txt')
    await submit()
    await open(button('Open notebook'))
    await lab.notice('/code/loss.txt')
    expect(await lab.shell('cat /code/loss.txt')).toContain('8 4 2 1')
    await lab.page.close()
  })

  it('opens a port of a VS Code session with a link from the CLI', async () => {
    await installEditor(site.hosts, 'vscode')
    const options = ['--editor', 'vscode', '--code', project, '--mount', appPackages]
    const editor = await site.context.newPage()
    await editor.goto(await site.hosts.cli(['notebook', 'start', 'code', ...options]))
    await editor.locator('.explorer-folders-view').getByText('train.py').waitFor()
    await runInTerminal(editor, 'python gradio_app.py & streamlit run streamlit_app.py')
    const app = await site.context.newPage()
    await app.goto(await site.hosts.cli(['notebook', 'open', 'code', '--port', '7860']))
    await useGradio(app)
    await upload(await newTab(editor.getByRole('link', { name: 'Open port 8501' })))
  })

  it("attack: does not serve another program's port on the host's network, even with the same UID", async () => {
    const tools = path.join(import.meta.dirname, '../../../container/notebooks')
    const container = await site.hosts.machine('gpu-1').engine.docker.createContainer({
      Image: appImage,
      Cmd: ['python', '/test/host_ports.py'],
      Env: ['PYTHONPATH=/tools'],
      Tty: true,
      HostConfig: {
        NetworkMode: 'host',
        Binds: [`${appPackages}:${appPackages}:ro`, `${tools}:/tools:ro`, `${import.meta.dirname}:/test:ro`],
      },
    })
    await container.start()
    await container.wait()
    expect(String(await container.logs({ stdout: true })).trim()).toBe('101 409 502')
  })
})
