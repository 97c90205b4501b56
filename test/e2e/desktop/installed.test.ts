// Builds the .deb, installs it on this machine, and uses it as an admin would: with its fuses, a keyring and native
// dialogs. The tests build on each other. Screenshots of the whole display go to test-results/desktop.
import { execFile } from 'node:child_process'
import { chmod, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import Docker from 'dockerode'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { architectures } from '../../../resources/agent-package/architecture.ts'
import { packageAgent } from '../../../resources/agent-package/package.ts'
import { packageConsole } from '../../../resources/console-package/package.ts'
import { startLan } from '../../docker/lan.ts'
import { presetPack } from '../../interop/environments/packs.ts'
import { LabPage } from '../../interop/notebooks/lab-page.ts'
import { buildPythonImage, pythonImage } from '../../interop/serving/programs.ts'
import { type BareHost, startHost } from '../../onboarding/host.ts'
import { testElectron } from '../../setup/electron.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { ExperimentPage } from '../pages/experiment.ts'
import { NewExperimentPage } from '../pages/new-experiment.ts'
import { Shell } from '../pages/shell.ts'
import { DesktopApp } from './app.ts'
import { Display } from './display.ts'
import { transferJourneys } from './transfers.ts'

const exec = promisify(execFile)
const installed = { electron: '/opt/submarine-console/submarine-console', isPackaged: true }
const longWait = { timeout: 240_000 }
const requirements = allOf(
  needs.electron,
  needs.engine,
  commands('dpkg-deb', 'micromamba', 'xclip', 'import'),
)

describe('the installed desktop app', { ...requirements, timeout: 900_000 }, () => {
  const cleanup = new AsyncDisposableStack()
  let directory: string
  let display: Display
  let host: BareHost
  let app: DesktopApp
  let password: string

  beforeAll(async () => {
    directory = cleanup.adopt(await mkdtemp('/var/tmp/installed-'), (at) =>
      rm(at, { recursive: true, force: true }),
    )
    await chmod(directory, 0o755)
    const options = { architectures, archivesOnly: true }
    const { files: agents } = await packageAgent(
      path.join(directory, 'agents'),
      undefined,
      () => undefined,
      options,
    )
    const outDir = path.join(directory, 'desktop')
    const built = await packageConsole({
      targets: ['deb'],
      arch: 'x64',
      electron: testElectron(),
      agents,
      outDir,
      isFast: true,
    })
    await exec('apt-get', [
      'install',
      '--yes',
      '--no-install-recommends',
      ...built.filter((file) => file.endsWith('.deb')),
    ])
    cleanup.defer(async () => void (await exec('dpkg', ['--purge', 'submarine-console'])))
    display = cleanup.adopt(await Display.start({ keyring: true }), (one) => one.stop())
    const lan = cleanup.adopt(await startLan(1), (one) => one.stop())
    const [on = expect.fail('The LAN has no host.')] = lan.hosts
    host = cleanup.adopt(await startHost({ on, name: 'gpu-1' }), (one) => one.close())
    cleanup.defer(() => app?.stop())
    await start()
  }, 1_800_000)
  afterAll(() => cleanup.disposeAsync())

  async function start(): Promise<void> {
    app = await DesktopApp.start({
      ...installed,
      display,
      home: path.join(directory, 'home'),
      env: { SSH_AUTH_SOCK: '' },
    })
  }
  const click = (name: string) => app.page.getByRole('button', { name }).click(longWait)
  const screenshot = (name: string) => display.screenshot(`test-results/desktop/${name}.png`)

  it('takes less than 600 MB, and passes the start check of the workflow', async () => {
    const { stdout } = await exec('du', ['--summarize', '--bytes', path.dirname(installed.electron)])
    console.log(`Installed size: ${Math.round(Number.parseInt(stdout, 10) / 1e6)} MB`)
    expect(Number.parseInt(stdout, 10)).toBeLessThan(600e6)
    const asUser = path.join(directory, 'as-user')
    const script = `chown -R nobody "\${2#*=}"; exec setpriv --reuid 65534 --regid 65534 --clear-groups /usr/bin/submarine-console "$@"`
    await writeFile(asUser, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
    await exec(process.execPath, ['test/electron/starts.js', asUser], {
      env: { ...process.env, ...display.env },
    })
  })

  it('creates a cluster on a bare host', async () => {
    const { page } = app
    await page.getByRole('link', { name: 'Choose nodes' }).click()
    await page.getByLabel('Addresses').fill(host.target)
    await page.getByText('Password', { exact: true }).click()
    await page.getByRole('textbox', { name: 'Password' }).fill(host.password)
    await click('Connect')
    await page.getByText(host.hostKey).waitFor()
    await click('Trust and continue')
    await click('Install on 1 host')
    password = (await page.locator('.password').innerText(longWait)).trim()
    await click('Confirm password is saved')
    await click('Open console')
    await new Shell(page).settled()
  })

  /** Prepares what an offline lab's admin imports. */
  async function cli(...args: string[]): Promise<void> {
    const env = { SUBMARINE_CONFIG: path.join(directory, 'config.json') }
    const { code, stderr } = await runCli(args, { env, input: password })
    expect(code, stderr).toBe(0)
  }

  it('runs a dropped folder', async () => {
    await buildPythonImage(new Docker({ socketPath: `${host.root}/run/docker.sock` }), '/usr/bin')
    await cli(
      'login',
      `${host.address}:7460`,
      '--ca',
      `${host.root}/var/lib/submarine/tls/ca.pem`,
      '--password-stdin',
    )
    await cli('environment', 'set', 'python', '--image', pythonImage)
    await cli('environment', 'default', '--all-users', 'python')
    const project = path.join(directory, 'circle')
    await mkdir(project)
    const script = `import math, submarine
for step in range(1, 41):
    submarine.log_metric("loss", math.exp(-step / 9) + 0.05 + 0.02 * math.sin(step), step=step)
    print("epoch", step)`
    await writeFile(path.join(project, 'train.py'), script)
    const form = new NewExperimentPage(app.page)
    await form.go('Experiments')
    const devtools = await app.page.context().newCDPSession(app.page)
    const data = { items: [], files: [project], dragOperationsMask: 1 }
    for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
      await devtools.send('Input.dispatchDragEvent', { type, x: 400, y: 300, data })
    await form.main.getByText(/1 file/).waitFor()
    await form.fill({ Name: 'circle', Command: 'python3 train.py' })
    await form.submit()
    await expect.poll(() => new ExperimentPage(app.page).state(), longWait).toBe('Succeeded')
    expect((await new ExperimentPage(app.page).chart('loss')).last).toBeLessThan(0.1)
    await app.page.getByText('Submitted circle').waitFor({ state: 'detached' })
    await screenshot('experiment')
  })

  it('opens JupyterLab, and pastes into a cell', async () => {
    await cli('environment', 'import', await presetPack('jupyterlab'))
    await cli('environment', 'settings', '--jupyterlab', 'admin/jupyterlab')
    await cli('notebook', 'start', '--no-browser', '--cpu', '0.5', '--memory', '1Gi')
    await new Shell(app.page).go('Notebooks')
    const lab = new LabPage(await app.openSession('Open notebook'))
    lab.page.setDefaultTimeout(longWait.timeout)
    await lab.newNotebook()
    await display.run(
      'sh',
      '-c',
      'printf %s "$0" | xclip -selection clipboard >/dev/null 2>&1',
      'print("pasted", 6 * 7)',
    )
    await lab.notebook.locator('.jp-CodeCell .cm-content').click()
    await display.press('ctrl+v')
    await lab.notebook.getByText('"pasted"').waitFor()
    await display.press('shift+Return')
    await lab.output('pasted 42')
    await screenshot('jupyterlab')
    await lab.saveAs('study.ipynb')
  })

  it('is still logged in after a restart', async () => {
    await app.stop()
    await start()
    const shell = new Shell(app.page)
    await shell.go('Experiments')
    await shell.main.getByRole('link', { name: 'circle' }).waitFor()
  })

  it('unpacks its agent, and starts a cluster on this computer', async () => {
    const other = await DesktopApp.start({ ...installed, home: path.join(directory, 'other-home') })
    onTestFinished(() => other.stop())
    await other.page.getByRole('button', { name: 'Start', exact: true }).click()
    await new Shell(other.page).foot.waitFor(longWait)
  })

  describe('transfers', () => transferJourneys(installed))
})
