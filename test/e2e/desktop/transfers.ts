// Downloads and uploads in Electron, through a link that the test can stall at an exact byte.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { digestOf } from '../../../client/transfer/part-file.ts'
import { eventually, Lab, password } from '../../cluster/lab.ts'
import { LoginPage } from '../pages/login.ts'
import { Shell } from '../pages/shell.ts'
import { type AppOptions, DesktopApp } from './app.ts'
import { authorityOf, connect } from './journeys.ts'

const MiB = 1024 ** 2

/** A TCP proxy that stalls each connection whose bytes in one direction exceed `limit`. */
class Link {
  limit = Infinity
  readonly stalled = new Set<net.Socket>()
  readonly server: net.Server

  constructor(port: number) {
    this.server = net.createServer((near) => {
      const far = net.connect(port, '127.0.0.1')
      this.#forward(near, far)
      this.#forward(far, near)
    })
  }

  #forward(from: net.Socket, to: net.Socket): void {
    let bytes = 0
    from.on('error', () => undefined).on('close', () => to.destroy())
    from.pipe(to)
    from.on('data', (chunk) => {
      if ((bytes += chunk.length) < this.limit) return
      from.unpipe(to)
      this.stalled.add(from)
    })
  }

  /** Resolves when the stalled connections have ended, which a socket notices only while it reads. */
  async release(): Promise<void> {
    this.limit = Infinity
    for (const socket of this.stalled) socket.resume()
    await eventually('the stalled connections end', () =>
      [...this.stalled].every((socket) => socket.destroyed),
    )
    this.stalled.clear()
  }
}

export function transferJourneys(options: Omit<AppOptions, 'home'>): void {
  let lab: Lab
  let link: Link
  let home: string
  let target: string
  let app: DesktopApp
  let experiment: string

  beforeAll(async () => {
    lab = await Lab.start({ agents: 3 })
    const script = `cd "$SUBMARINE_OUTPUT" && mkdir -p plots/a && echo loss > plots/a/1.txt && ln -s a plots/latest &&
      echo trained && head -c 1G /dev/urandom > model.pt`
    experiment = (
      await lab.submit({ name: 'train', command: ['sh', '-c', script], resources: 'cpu=0.1, memory=256Mi' })
    ).id
    link = new Link(lab.agents[0]?.tls ?? 0)
    await once(link.server.listen(0, '127.0.0.1'), 'listening')
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
    app = await DesktopApp.start({ home, ...options })
    await connect(
      app.page,
      `127.0.0.1:${(link.server.address() as net.AddressInfo).port}`,
      await authorityOf(lab),
    )
    await new LoginPage(app.page).logIn('admin', password)
    await new Shell(app.page).foot.waitFor()
    expect((await lab.ended(experiment, 180)).state).toBe('Succeeded')
  }, 300_000)
  beforeEach(async () => {
    target = await app.display.run('mktemp', '--directory')
  })
  afterAll(async () => {
    await app?.stop()
    link?.server.close()
    await lab?.stop()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  const open = (tab: string) => app.page.goto(`app://console/experiments/${experiment}?tab=${tab}`)
  const button = (name: string) => app.page.getByRole('button', { name, exact: true })
  const done = (label: string) =>
    app.page.getByRole('progressbar', { name: label }).evaluate((bar: { value: number }) => bar.value)
  const memory = async (field: string) =>
    1024 *
    Number(new RegExp(`${field}:\\s*(\\d+)`).exec(await readFile(`/proc/${app.pid}/status`, 'utf8'))?.[1])

  async function saveAs(name: string): Promise<string> {
    await app.display.saveAs(path.join(target, name))
    return path.join(target, name)
  }
  const savedNotice = (file: string) => app.page.getByText(`Saved ${file}`).waitFor({ timeout: 120_000 })

  async function downloadUntil(bytes: number): Promise<string> {
    await open('artifacts')
    link.limit = bytes
    await app.page.getByRole('link', { name: 'Download model.pt' }).click()
    expect((await app.display.dialog()).title).toBe('Save model.pt')
    const file = await saveAs('model.pt')
    await eventually(
      'the download stalls',
      async () => link.stalled.size > 0 && (await done('Downloading model.pt')) > bytes / 2,
    )
    return file
  }

  it('the desktop app saves a directory beside an earlier one, and asks before a log replaces a file', async () => {
    await open('artifacts')
    for (const name of ['plots', 'plots-2']) {
      await button('Download plots').click()
      await app.display.saveAs(target)
      await savedNotice(path.join(target, name))
    }
    const file = path.join(target, 'plots/a/1.txt')
    expect(await readFile(path.join(target, 'plots/latest/1.txt'), 'utf8')).toBe('loss\n')

    await open('log')
    await button('Download full log').click()
    await app.display.saveAs(file)
    expect((await app.display.dialog()).title).toBe('Replace file')
    await app.display.answer('Right', 'Return')
    await savedNotice(file)
    expect(await readFile(file, 'utf8')).toContain('trained')
  })

  it('the desktop app shows and logs a failed download', async () => {
    await app.page.evaluate("void open('/api/v2/experiments/missing/archive')")
    await saveAs('missing.tar')
    await app.display.dialog()
    await app.display.answer('Return')
    expect(await readFile(path.join(home, 'desktop.log'), 'utf8')).toMatch(/was not downloaded.*missing/)
  })

  it('the desktop app asks before it quits during a download, and a cancel leaves nothing', async () => {
    await downloadUntil(32 * MiB)
    await app.display.press('ctrl+q')
    expect((await app.display.dialog()).title).toBe('Download in progress')
    await app.display.answer('Escape')
    await button('Cancel download of model.pt').click()
    await button('Cancel download of model.pt').waitFor({ state: 'detached' })
    expect(await readdir(target)).toEqual([])
    await link.release()
  })

  it('the desktop app shows the progress of an upload, and ends its request after a cancel', async () => {
    const file = path.join(home, 'data.bin')
    await writeFile(file, randomBytes(40 * MiB), { mode: 0o644 })
    await app.page.goto('app://console/datasets')
    await app.page.getByRole('button', { name: 'New dataset' }).first().click()
    const dialog = app.page.getByRole('dialog')
    await dialog.getByLabel('Name', { exact: true }).fill('images')
    // Playwright would copy the content into the page, which takes minutes.
    const devtools = await app.page.context().newCDPSession(app.page)
    const expression = "document.querySelector('dialog input[type=file]')"
    const { objectId = '' } = (await devtools.send('Runtime.evaluate', { expression })).result
    await devtools.send('DOM.setFileInputFiles', { objectId, files: [file] })
    link.limit = 20 * MiB
    await dialog.getByRole('button', { name: 'Save' }).click()
    const bar = app.page.locator('footer progress')
    await eventually(
      'the progress is shown',
      async () => link.stalled.size > 0 && Number(await bar.getAttribute('value')) > MiB,
    )
    await dialog.getByRole('button', { name: 'Cancel', exact: true }).click()
    await bar.waitFor({ state: 'detached' })
    await link.release()
  })

  it('the desktop app downloads 1 GiB with little memory while its node is killed', async () => {
    // This resets the peak, VmHWM.
    await writeFile(`/proc/${app.pid}/clear_refs`, '5')
    const before = await memory('VmRSS')
    const file = await downloadUntil(790 * MiB)
    expect(await readdir(target)).not.toContain('model.pt')
    await lab.agents[0]?.kill()
    await link.release()
    await savedNotice(file)
    const grown = (await memory('VmHWM')) - before
    console.log(`The main process grew by ${Math.round(grown / MiB)} MiB.`)
    expect(grown).toBeLessThan(100 * MiB)
    const { items } = await lab
      .client()
      .call('experiments.artifacts', { params: { experiment }, query: { path: 'model.pt' } })
    expect(await digestOf(Buffer.from(file), () => undefined)).toBe(items[0]?.sha256)
    expect(await readdir(target)).toEqual(['model.pt'])
  }, 240_000)
}
