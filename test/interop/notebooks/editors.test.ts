// Installed packages, extensions, memory notices, R, shells and VS Code, on one host that reaches the package registries.
import path from 'node:path'
import type { Browser, Page } from 'playwright'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { findNode } from '../../../cli/pinned-node.js'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Session } from '../../../contract/notebooks/session.ts'
import { startInTerminal } from '../../docker/terminal.ts'
import { launch } from '../../e2e/browser.ts'
import { cliEntry } from '../../setup/cli-entry.ts'
import { debianImage } from '../../setup/debian-image.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { presetPack } from '../environments/packs.ts'
import { type Site, startSite } from '../jupyter-parity/site.ts'
import { addMember } from '../projects/site.ts'
import { buildPythonImage } from '../serving/programs.ts'
import { brokenExtensions, extensionFiles } from './broken-extensions.ts'
import { LabPage } from './lab-page.ts'
import { runInTerminal } from './vscode-terminal.ts'

const programs = allOf(needs.engine, needs.chromium, commands('micromamba', 'debootstrap'))
const project = ['--code', path.join(import.meta.dirname, 'project')]
const rProject = path.join(import.meta.dirname, 'r-project')
const slow = { timeout: 120_000, interval: 500 }

describe('editors', { ...programs, timeout: 900_000 }, () => {
  const cleanup = new AsyncDisposableStack()
  let site: Site
  let browser: Browser

  beforeAll(async () => {
    site = await startSite(cleanup)
    // VS Code draws its terminal with WebGL if it can, and a test cannot read that.
    browser = cleanup.adopt(await launch(process.env, ['--disable-3d-apis']), (one) => one.close())
    await buildPythonImage(site.hosts.machine('gpu-1').engine.docker, '/usr/bin')
    await site.hosts.cli(['environment', 'import', await presetPack('vscode')])
    await site.hosts.cli(['environment', 'settings', '--vscode', 'admin/vscode'])
  }, 1_200_000)
  afterAll(() => cleanup.disposeAsync())

  const session = (name: string) =>
    site.hosts
      .json<{ items: Session[] }>('notebook', 'sessions')
      .then(({ items }) => items.find((one) => one.name === name))
  async function stop(name: string): Promise<void> {
    await site.hosts.cli(['notebook', 'stop', name])
    await expect.poll(async () => (await session(name))?.state, slow).toBe('stopped')
  }
  async function tab(url: string): Promise<Page> {
    const page = await browser.newPage({ ignoreHTTPSErrors: true, viewport: { width: 1280, height: 800 } })
    onTestFinished(() => page.close())
    page.setDefaultTimeout(120_000)
    await page.goto(url)
    return page
  }
  async function start(name: string, ...options: string[]): Promise<Page> {
    const url = await site.startSession(name, ...options)
    onTestFinished(() => stop(name))
    return tab(url)
  }
  async function newNotebook(name: string, ...options: string[]): Promise<LabPage> {
    const lab = new LabPage(await start(name, ...options))
    await lab.page.goto(`${await lab.opened()}lab?reset`)
    await lab.newNotebook()
    return lab
  }

  it.for(['private', 'shared'])(
    'keeps the packages that a cell has installed when a %s session starts again',
    async (kind) => {
      const options = kind === 'shared' ? ['--shared'] : []
      const first = await newNotebook(kind, ...options)
      await first.run('%pip install cowsay==6.1')
      await first.output('Successfully installed')
      // A damaged kernel in the saved environment must not stop the next start.
      await site.shell(
        kind,
        'k=$VIRTUAL_ENV/share/jupyter/kernels/x; mkdir -p $k; echo { >$k/kernel.json; ln -sf none $k/logo.png',
      )
      await stop(kind)
      const second = await newNotebook(kind, ...options)
      await second.run('import cowsay; print("version", cowsay.__version__)')
      await second.output('version 6.1')
      expect(await site.shell(kind, 'cowsay -t moo')).toContain('| moo |')
    },
  )

  it("does not give a project's session the packages that were installed in another", async () => {
    await start('other', ...project)
    expect(await site.shell('other', 'python -m pip list')).not.toContain('cowsay')
  })

  it('shows the memory use and limit in JupyterLab, and says that a kernel was killed for memory', async () => {
    const lab = await newNotebook('memory')
    const statusBar = () => lab.page.locator('#jp-main-statusbar').innerText()
    await expect.poll(statusBar, slow).toMatch(/Mem: [\d.]+ \/ 1024\.00 MB/)
    await lab.run('kept = []\nwhile True: kept.append(b"x" * 2**26)')
    await lab.notice('ran out of memory (limit: 1 GiB)')
  })

  it('opens JupyterLab in spite of broken extensions, names each one, and loads the others', async () => {
    const lab = new LabPage(await start('extensions'))
    await lab.opened()
    const script = `import json, os, pathlib, sys
for name, text in json.loads(sys.argv[1]).items():
    file = pathlib.Path(sys.prefix, "share/jupyter/labextensions", name)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)`
    await site.shell('extensions', 'python -c "$0" "$1"', script, JSON.stringify(extensionFiles))
    onTestFinished(async () => void (await site.shell('extensions', 'rm -r "$VIRTUAL_ENV/share"')))
    await lab.page.goto(`${lab.base}lab?reset`)
    for (const name of brokenExtensions) await lab.notice(`extension ${name} is turned off`)
    await lab.newNotebook()
    await lab.page.locator('body[data-healthy]').waitFor({ state: 'attached' })
    expect(await lab.page.locator('.submarine-notices').innerText()).not.toContain('healthy')
  })

  it('runs an R script and an R cell from a conda file', async () => {
    const run = ['run', '--image', debianImage, '--', 'Rscript', 'fit.R']
    const { code, stdout, stderr } = await runCli(run, { env: site.hosts.env, cwd: rProject })
    expect([code, stdout], stderr).toEqual([0, expect.stringContaining('slope -5.3445')])
    const lab = new LabPage(await start('r', '--code', rProject))
    await lab.newNotebook(/^R$/)
    await lab.run('source("fit.R"); plot(mtcars$wt, mtcars$mpg)')
    await lab.output('slope -5.3445')
    await lab.notebook.locator('.jp-OutputArea-output img').waitFor()
  })

  it('attaches again to a shell whose CLI was killed and whose agent has restarted', async () => {
    const { hosts } = site
    const inTerminal = async (...args: string[]) => {
      const screen = await startInTerminal(hosts.directory, [findNode(), cliEntry, ...args], {
        ...process.env,
        ...hosts.env,
      })
      onTestFinished(() => screen.kill('SIGKILL'))
      return screen
    }
    const first = await inTerminal(
      'run',
      '--no-upload',
      '--name',
      'shell',
      '--image',
      debianImage,
      '-it',
      '--',
      'python',
    )
    await first.sees('>>> ')
    first.type('kept = 6 * 7; print("set", kept)\r')
    await first.sees('set 42')
    await first.signal('SIGKILL')
    await hosts.killAgent('gpu-1')
    hosts.restartAgent('gpu-1')
    const second = await inTerminal('attach', 'shell')
    await second.sees('set 42')
    second.type('exit(kept)\r')
    expect(await second.ended).toBe(42)
  })

  describe('VS Code', () => {
    const vscode = ['--editor', 'vscode']

    it("edits a file in VS Code, and runs it in the terminal with the project's packages", async () => {
      const page = await start('code', ...vscode, ...project)
      await page.locator('.explorer-folders-view').getByText('train.py').dblclick()
      await page.locator('.monaco-editor .view-line', { hasText: 'print' }).click()
      await page.keyboard.press('Control+End')
      await page.keyboard.insertText('print("edi" + "ted")\n')
      await page.keyboard.press('Control+s')
      await expect.poll(() => site.shell('code', 'cat train.py'), slow).toContain('"ted"')
      await runInTerminal(page, 'python train.py')
      await page.locator('.xterm-rows').getByText('six 1.16.0').waitFor()
      await page.locator('.xterm-rows').getByText('edited').waitFor()

      await site.shell('code', 'echo "<script>document.title = 1</script>" > page.html')
      const editor = page.url()
      await page.goto(new URL('vscode-remote-resource?path=/code/page.html', editor).href)
      expect([await page.content(), await page.title()]).toEqual([expect.stringContaining('<script>'), ''])

      const ben = await addMember(site.hosts, 'ben')
      expect(await runCli(['notebook', 'open', 'admin/code'], { env: ben })).toMatchObject({
        stdout: '',
        stderr: expect.stringContaining('not found'),
      })
      const stranger = await tab(editor)
      expect(await stranger.content()).toContain('You are not logged in to this session')
      // A task of another user can reach the session's port without the gateway.
      const probe = `import os, re, urllib.request
port = re.search(r"submarine_vscode.py\\0\\S+?\\0(\\d+)", os.popen("cat /proc/[0-9]*/cmdline").read())[1]
try: urllib.request.urlopen(f"http://127.0.0.1:{port}/")
except Exception as error: print(error)`
      expect(await site.shell('code', 'python -c "$0"', probe)).toContain('403')
    })

    it('does not bring back a notebook that was renamed in VS Code just before the session stopped', async () => {
      await site.hosts.cli(['notebook', 'set', 'draft'])
      await (
        await start('draft', ...vscode)
      )
        .locator('.explorer-folders-view')
        .getByText('draft.ipynb')
        .waitFor()
      await site.shell('draft', 'mv draft.ipynb final.ipynb')
      await stop('draft')
      await (
        await start('again', ...vscode)
      )
        .locator('.explorer-folders-view')
        .getByText('final.ipynb')
        .waitFor()
      expect(await site.shell('again', 'ls')).not.toContain('draft.ipynb')
    })

    it('stops an idle VS Code session after a warning although its tab is open', async () => {
      const page = await start('quiet', ...vscode, '--idle-timeout', '30s')
      await page.locator('.monaco-workbench').waitFor()
      await page.getByText('This session is idle').waitFor()
      await expect
        .poll(() => session('quiet'), slow)
        .toMatchObject({ state: 'stopped', reason: { code: 'idle' } })
      await page.getByText('The session has stopped').waitFor()
    })
  })
})
