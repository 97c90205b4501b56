// Dropped directories, session windows and local addresses. The tests build on each other.
import { chmod, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Page } from 'playwright'
import { request } from 'undici'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { Lab, password } from '../../cluster/lab.ts'
import { type Engine, startEngine } from '../../docker/engine.ts'
import { buildImage } from '../../interop/serving/programs.ts'
import { LoginPage } from '../pages/login.ts'
import { NewExperimentPage } from '../pages/new-experiment.ts'
import { type AppOptions, DesktopApp } from './app.ts'
import { authorityOf, connect } from './journeys.ts'
import { click, readClipboard } from './window.ts'

const image = 'test-server:latest'
const webSocket = `new Promise((resolve, reject) =>
  Object.assign(new WebSocket('socket'), { onmessage: ({ data }) => resolve(data), onerror: reject }))`
const slow = { timeout: 60_000 }

export function workloadJourneys(options: Omit<AppOptions, 'home'> = {}): void {
  let engine: Engine
  let lab: Lab
  let temp: string
  let app: DesktopApp
  let shell: NewExperimentPage
  let experiment: string
  let window: Page
  let localUrl: string

  async function write(name: string, text = '') {
    await mkdir(path.dirname(path.join(temp, name)), { recursive: true })
    await writeFile(path.join(temp, name), text, { mode: 0o755 })
  }
  const call = (route = '', headers = {}) =>
    request(localUrl + route, {
      method: 'POST',
      body: 'ping',
      headers: { authorization: `Bearer ${lab.token}`, ...headers },
    })
  const sessionWindows = () =>
    app.page
      .context()
      .pages()
      .filter((page) => page !== app.page)

  beforeAll(async () => {
    temp = await mkdtemp('/tmp/desktop-')
    await chmod(temp, 0o755)
    engine = await startEngine({ root: temp })
    await write('bin/python3', await readFile(path.join(import.meta.dirname, 'server.py'), 'utf8'))
    await buildImage(engine.docker, image, ['ENV PATH=/app:/usr/bin:/bin'], [`${temp}/bin/python3`])
    lab = await Lab.start({ agents: 2, memory: 4 * 1024 ** 3, docker: { socket: engine.socket, image } })
    // The app connects through the learner, which runs no tasks.
    await lab.client().call('nodes.cordon', { params: { node: 'host-2' }, body: {} })
    app = await DesktopApp.start({ home: path.join(temp, 'home'), ...options })
    for (const target of [app.page, app.page.context()]) target.setDefaultTimeout(slow.timeout)
    shell = new NewExperimentPage(app.page)
    await connect(app.page, `127.0.0.1:${lab.agents[1]?.tls}`, await authorityOf(lab))
    await new LoginPage(app.page).logIn('admin', password)
    await shell.settled()
  }, 300_000)
  afterAll(async () => {
    await app?.stop()
    await lab?.stop()
    await engine?.stop()
    await rm(temp, { recursive: true, force: true, maxRetries: 10 })
  })

  it('submits a dropped directory without ignored files, credentials or keys', async () => {
    for (const name of ['.env', '.ssh/config', 'data/big', 'data/labels', 'src/a.npy', 'src/train.py'])
      await write(`project/${name}`)
    for (let at = 0; at < 120; at++) await write(`project/many/${at}`)
    await write('project/.gitignore', 'data/')
    await write('project/src/.gitignore', '*.npy')
    await write('project/.submarineignore', '!data/labels')
    await write('project/deploy', `-----BEGIN PRIVATE KEY-----\n${'A'.repeat(64)}\n`)
    await symlink('../bin', path.join(temp, 'project/outside'))
    await shell.go('Experiments')
    const devtools = await app.page.context().newCDPSession(app.page)
    const data = { items: [], files: [path.join(temp, 'project')], dragOperationsMask: 1 }
    for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
      await devtools.send('Input.dispatchDragEvent', { type, x: 400, y: 300, data })
    await shell.main.getByText(/125 files.*5 excluded/).waitFor()
    await shell.fill({
      Name: 'dropped',
      Command: 'test "$(echo */*[a-z] * .e* .ss*)" = "data/labels src/train.py data many src .e* .ss*"',
    })
    await shell.submit()
    experiment = path.basename(app.page.url())
    expect((await lab.ended(experiment)).state).toBe('Succeeded')
  })

  it('opens a session in its own window, with WebSockets', async () => {
    const client = lab.client()
    await client.call('environments.put', {
      params: { environment: 'plain' },
      body: { 'docker-image': image },
    })
    await client.call('environmentSettings.set', { body: { tensorboard: 'admin/plain' } })
    const { name } = await client.call('tensorboards.create', { body: { experiments: [experiment] } })
    await shell.go('Notebooks')
    window = await app.openSession(`Open ${name}`)
    await window.getByText('Hello admin').waitFor()
    expect(await window.evaluate(webSocket)).toBe('hi')
  })

  it("saves a session's file through the native dialog", async () => {
    const file = path.join(temp, 'home/saved')
    await app.download(window.getByText('Download'), file)
    await expect.poll(() => readFile(file, 'utf8')).toBe('weights')
    // The app's own dialog asks before it replaces a file, which Chromium's does not do on Linux.
    await writeFile(file, 'mine')
    await app.download(window.getByText('Download'), file)
    expect((await app.display.dialog()).title).toBe('Replace file')
    await app.display.answer('Right', 'Return')
    await expect.poll(() => readFile(file, 'utf8')).toBe('weights')
  })

  it('lets a session write the clipboard, but read it only when the user pastes', async () => {
    const { display } = app
    await display.run('sh', '-c', 'printf secret | xclip -selection clipboard >/dev/null 2>&1')
    await expect.poll(() => readClipboard(display), slow).toBe('secret')
    await window.evaluate(`
      read = () => navigator.clipboard.readText().catch((error) => error.name)
      document.body.insertAdjacentHTML('beforeend', \`<input>
        <button onclick="read().then((text) => (document.title = text))">Read</button>
        <button onclick="navigator.clipboard.writeText('copied')">Write</button>\`)
      document.querySelector('input').focus()`)
    const stolen =
      await window.evaluate(`dispatchEvent(new KeyboardEvent('keydown', { key: 'v', ctrlKey: true }))
      Promise.all([document.execCommand('paste'), read()])`)
    expect(stolen).toEqual([false, 'NotAllowedError'])
    for (const [keys, result] of [
      [['Escape'], 'NotAllowedError'],
      [['Tab', 'Return'], 'secret'],
    ] as const) {
      await click(display, window.getByText('Read'), 1)
      await display.answer(...keys)
      await expect.poll(() => window.title(), slow).toBe(result)
    }
    await click(display, window.locator('input'), 1)
    await display.press('ctrl+v')
    await expect.poll(() => window.locator('input').inputValue(), slow).toBe('secret')
    await click(display, window.getByText('Write'), 1)
    await expect.poll(() => readClipboard(display), slow).toBe('copied')
  })

  // After this test's cancelled navigation, Playwright's locators no longer work in `window`.
  it("isolates a session's page from the desktop API, REST API, local ports and other sites", async () => {
    const url = window.url()
    const found = await window.evaluate(`(async () => ({
      globals: ['desktop', 'require', 'process', 'opener'].filter((name) => window[name]),
      cookie: document.cookie,
      requests: await Promise.all(['/api/v2/me', 'app://console/api/v2/me', '${lab.agents[0]?.url}/gateway/v1/models']
        .map((url) => fetch(url).then(({ status }) => status, () => 'blocked'))),
      notifications: await Notification.requestPermission(),
    }))()`)
    expect(found).toEqual({
      globals: [],
      cookie: '',
      requests: [401, 'blocked', 'blocked'],
      notifications: 'denied',
    })
    await window.evaluate(`location = 'https://elsewhere.invalid/'`)
    expect(await window.evaluate("fetch('file').then(() => location.href)")).toBe(url)
    // Another local user can reach the port, but has no cookie.
    expect((await request(url, { headers: { 'sec-fetch-site': 'none' } })).statusCode).toBe(401)
  })

  it("shares a session window's cookies with its pop-ups, but not with other session windows", async () => {
    await window.evaluate(`document.cookie = 'mark=1; path=/'; void open('second')`)
    const marks = () =>
      Promise.all(
        sessionWindows().map((page) => page.evaluate('opener ? "opener" : document.cookie').catch(String)),
      )
    await expect.poll(marks, slow).toEqual(['mark=1', 'mark=1'])
    await (await app.openSession('Open tensorboard')).getByText('Hello admin').waitFor()
    expect(await marks()).toEqual(['mark=1', 'mark=1', ''])
  })

  it('streams from an endpoint at a local URL, only for programs with an API key', async () => {
    const command = ['python3', '{host}', '{port}', '0']
    const body = { command, resources: { cpu: 0.1, memory: '256Mi' } }
    await lab.client().call('endpoints.put', { params: { endpoint: 'echo' }, body })
    await shell.go('Models', 'Endpoints')
    await shell.main.getByRole('link', { name: 'echo' }).click()
    localUrl = await shell.main.locator('p', { hasText: 'Local URL' }).locator('code').innerText()
    expect(localUrl).toMatch(/^http:\/\/127\.0\.0\.1:/)
    await expect.poll(async () => (await call()).body.text(), slow).toBe('ping')
    expect(String(await (await call('/endless')).body.find(() => true))).toBe('ping')
    const models = await fetch(new URL('/v1/models', localUrl), { headers: { 'x-api-key': lab.token } })
    expect(await models.json()).toEqual({ object: 'list', data: [] })
    expect((await call('', { authorization: '' })).statusCode).toBe(401)
    for (const headers of [{ host: 'rebound.example:80' }, { origin: 'https://elsewhere.invalid' }])
      expect((await call('', headers)).statusCode).toBe(403)
  })

  it('reaches the endpoint and the session through another node when one dies', async () => {
    await lab.agents[1]?.kill()
    expect(await (await call()).body.text()).toBe('ping')
    expect(await window.evaluate(webSocket)).toBe('hi')
  })

  it('closes session windows and local ports at logout, even if the cluster is unreachable', async () => {
    const urls = [localUrl, window.url()]
    await window.evaluate('void (onbeforeunload = (event) => event.preventDefault())')
    await lab.agents[0]?.kill()
    await shell.logOut()
    await expect.poll(() => sessionWindows().length, slow).toBe(0)
    for (const url of urls) await expect(request(url)).rejects.toThrow('ECONNREFUSED')
    await lab.agents[0]?.start()
  })
}
