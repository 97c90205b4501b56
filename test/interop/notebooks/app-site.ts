// Two hosts whose default image has git, Gradio, Streamlit and Matplotlib, and a member who has only a browser.
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import type { Editor } from '../../../contract/notebooks/editors.ts'
import { password } from '../../cluster/lab.ts'
import { launch } from '../../e2e/browser.ts'
import { LoginPage } from '../../e2e/pages/login.ts'
import { debianImage, loadDebianImage } from '../../setup/debian-image.ts'
import { presetPack } from '../environments/packs.ts'
import { exec } from '../serving/cluster.ts'
import { buildPythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'

const packages = ['gradio==6.34.0', 'streamlit==1.69.0', 'matplotlib==3.11.2', 'psutil==7.0.0']
const cache = path.join(import.meta.dirname, '../../../node_modules/.cache/python')
/** A virtual environment with the packages. Sessions mount it, which spares each engine a copy of 600 MB. */
export const appPackages = path.join(cache, `apps-${hash('sha256', packages.join()).slice(0, 16)}`)
export const appImage = 'lab/apps:1'

export type AppSite = Awaited<ReturnType<typeof startAppSite>>

/** Disposing of `cleanup` stops the site, also after a failed start. */
export async function startAppSite(cleanup: AsyncDisposableStack) {
  await installPackages()
  const hosts = cleanup.adopt(await Hosts.start(2, { share: ['4', '12Gi'] }), (one) => one.stop())
  await Promise.all(hosts.names.map((name) => loadImage(hosts, name)))
  await hosts.cli(['user', 'create', 'ana', '--password-stdin'], password)
  const policy = { mounts: [{ path: appPackages, for: ['user:ana', 'user:admin'] }] }
  await hosts.cli(['admin', 'policy', 'set', '-'], JSON.stringify(policy))
  await installEditor(hosts, 'jupyterlab')
  await hosts.cli(['environment', 'set', 'base', '--image', appImage])
  await hosts.cli(['environment', 'default', '--all-users', 'base'])
  // The browser enters through gpu-1, so that requests cross to another node.
  await hosts.cli(['node', 'cordon', 'gpu-1'])
  const browser = cleanup.adopt(await launch(process.env, ['--disable-3d-apis']), (one) => one.close())
  const context = await browser.newContext({
    ignoreHTTPSErrors: true,
    baseURL: `https://${hosts.machine('gpu-1').host.address}:7460`,
    viewport: { width: 1280, height: 900 },
  })
  context.setDefaultTimeout(240_000)
  const consolePage = await context.newPage()
  await consolePage.goto('/notebooks')
  await new LoginPage(consolePage).logIn('ana', password)
  return { hosts, browser, context, consolePage }
}

export async function installEditor(hosts: Hosts, editor: Editor): Promise<void> {
  await hosts.cli(['environment', 'import', await presetPack(editor)])
  await hosts.cli(['environment', 'settings', `--${editor}`, `admin/${editor}`])
}

async function installPackages(): Promise<void> {
  const python = path.join(appPackages, 'bin/python')
  // The image has the same Debian release as this machine.
  if (!existsSync(python)) await exec(shippedFiles.uv, ['venv', '--python', '/usr/bin/python3', appPackages])
  await exec(shippedFiles.uv, ['pip', 'install', '--python', python, ...packages])
  // Python cannot save compiled modules in a read-only mount.
  await exec(python, ['-E', '-c', 'import gradio, matplotlib.pyplot, streamlit.web.cli'])
}

async function loadImage(hosts: Hosts, name: string): Promise<void> {
  const { docker } = hosts.machine(name).engine
  // The packs of the editors are for this image.
  await buildPythonImage(docker, '/usr/bin')
  await loadDebianImage(docker)
  const link = `cd /usr/local/lib; for v in python3.*; do echo "$0/lib/$v/site-packages" >$v/dist-packages/apps.pth; done`
  const container = await docker.createContainer({ Image: debianImage, Cmd: ['sh', '-c', link, appPackages] })
  await container.start()
  await container.wait()
  await container.commit({
    repo: appImage,
    changes: `ENV PATH=${appPackages}/bin:/usr/local/bin:/usr/bin:/bin`,
  })
  await container.remove()
}
