// Desktop tests that run both from a checkout and in an installed package.
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import type { Page } from 'playwright'
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest'
import { makeAuthority } from '../../../cli/testing/certificates.ts'
import type { DesktopApi } from '../../../main/bridge/contract.ts'
import { eventually, Lab, password } from '../../cluster/lab.ts'
import { NodesPage } from '../pages/nodes.ts'
import { Shell } from '../pages/shell.ts'
import { LoginPage } from '../pages/login.ts'
import { type AppOptions, DesktopApp } from './app.ts'

/** Calls the main process over IPC from the page. */
export const ask = (page: Page, channel: keyof DesktopApi, argument?: unknown): Promise<unknown> =>
  page.evaluate(`desktop[${JSON.stringify(channel)}](${JSON.stringify(argument)})`)

/** Reports the globals, credentials and network access that an injected script would get. */
const securityProbe = `(async () => {
  const violation = new Promise((resolve) =>
    document.addEventListener('securitypolicyviolation', (event) => resolve(event.violatedDirective)))
  const script = document.createElement('script')
  script.textContent = 'window.inline = true'
  document.head.append(script)
  const violated = await violation
  const session = await fetch('/api/v2/login', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user: 'admin', password: ${JSON.stringify(password)} }),
  })
  const outside = await fetch('https://elsewhere.invalid/').then(() => 'reached', () => 'blocked')
  const suspects = ['require', 'process', 'module', 'ipcRenderer', 'toMain', 'inline']
  return {
    violated, outside,
    globals: suspects.filter((name) => name in window),
    signIn: [document.cookie, session.headers.get('set-cookie'), (await session.json()).token],
  }
})()`

export const authorityOf = async (lab: Lab): Promise<string> =>
  (await lab.client().call('version.get', {})).ca_sha256 ?? ''

/** Connects to a node address, and checks and trusts the CA fingerprint. */
export async function connect(page: Page, address: string, caFingerprint: string): Promise<void> {
  await page.getByLabel('Node address').fill(address)
  await page.getByRole('button', { name: 'Connect', exact: true }).click()
  const shown = page.locator('#fingerprint')
  await shown.getByText(':').waitFor()
  expect((await shown.innerText()).replaceAll(':', '').toLowerCase()).toBe(caFingerprint)
  await page.getByRole('button', { name: 'Trust and connect' }).click()
  await new LoginPage(page).heading.waitFor()
}

export function journeys(options: Omit<AppOptions, 'home'> = {}): void {
  let lab: Lab
  let caFingerprint: string
  let home: string
  let app: DesktopApp
  const page = () => app.page
  const agent = () => `127.0.0.1:${lab.agents[0]?.tls}`

  beforeAll(async () => {
    lab = await Lab.start({ agents: 3 })
    caFingerprint = await authorityOf(lab)
  })
  afterAll(() => lab?.stop())
  beforeEach(async () => {
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
    app = await DesktopApp.start({ home, ...options })
  })
  afterEach(async () => {
    await app?.stop()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  async function logIn(): Promise<void> {
    await connect(page(), agent(), caFingerprint)
    await new LoginPage(page()).logIn('admin', password)
    await new Shell(page()).settled()
  }

  it('connects by address, and fails over when the connected agent dies', async () => {
    await logIn()
    const nodes = new NodesPage(page())
    await nodes.go('Nodes')
    await expect
      .poll(() => nodes.states())
      .toEqual({ 'host-1': 'Ready', 'host-2': 'Ready', 'host-3': 'Ready' })
    expect(await page().context().cookies()).toEqual([])
    await lab.agents[0]?.kill()
    await expect
      .poll(() => nodes.states(), { timeout: 40_000 })
      .toMatchObject({ 'host-1': expect.stringMatching(/Unreachable|Suspect/) as string })
    await lab.agents[0]?.start()
    await lab.ready()
  })

  it('exposes only the desktop API to the page, hides the login token and blocks inline scripts', async () => {
    await logIn()
    expect(await ask(page(), 'connections.list', {})).toMatchObject({
      ok: true,
      value: { connections: [{ name: 'lab', current: true, fingerprint: caFingerprint }] },
    })
    const seen = await page().evaluate(securityProbe)
    expect(seen).toEqual({
      violated: 'script-src-elem',
      globals: [],
      signIn: ['', null, ''],
      outside: 'blocked',
    })
  })

  it('rejects invalid and forbidden IPC calls with an error code', async () => {
    const refused = { ok: false, error: { code: 'invalid_request' } }
    for (const argument of [undefined, { id: '' }, { id: 'a', token: 'b' }, 'a'])
      expect(await ask(page(), 'connections.use', argument)).toMatchObject(refused)
    expect(await ask(page(), 'links.open', { url: 'file:///etc/passwd' })).toMatchObject({
      ok: false,
      error: { code: 'forbidden' },
    })
  })

  it('blocks navigation and pop-ups to external sites', async () => {
    await page().getByRole('heading', { name: 'Connect to a cluster' }).waitFor()
    const before = page().url()
    await page().evaluate(`{
      const link = document.createElement('a')
      link.href = 'https://elsewhere.invalid/'
      document.body.append(link)
      link.click()
    }`)
    await page().evaluate(`void window.open('https://elsewhere.invalid/')`)
    await expect.poll(() => page().context().pages().length).toBe(1)
    expect(page().url()).toBe(before)
    await app.display.answer('Escape')
    // A locator would wait for the cancelled navigation, whose end Electron does not report.
    expect(await page().evaluate('document.body.innerText')).toContain('Connect to a cluster')
  })

  it('leaks no connection after 60 log streams are opened and closed', async () => {
    await logIn()
    const { id } = await lab.submit({
      name: 'long',
      command: 'echo here; sleep 600',
      resources: 'cpu=0.1, memory=64Mi',
    })
    await lab.until(id, ({ state }) => state === 'Running')
    const connections = () => app.connectionsTo(lab.agents.map(({ tls }) => tls))
    const before = await connections()
    // A user can have 64 streams open, and the console needs one itself.
    await page().evaluate(`(async () => {
      const open = Array.from({ length: 60 }, () => fetch('/api/v2/experiments/${id}/logs?follow=1'))
      window.readers = (await Promise.all(open)).map(({ body }) => body.getReader())
      await Promise.all(readers.map((reader) => reader.read()))
    })()`)
    const opened = (await connections()).difference(before)
    // Some streams reused idle connections.
    expect(opened.size + before.size).toBeGreaterThanOrEqual(60)
    await page().evaluate('Promise.all(readers.map((reader) => reader.cancel())).then(() => undefined)')
    await eventually('each of them is closed, and none is there beyond those before', async () => {
      const now = await connections()
      return opened.isDisjointFrom(now) && now.size <= before.size
    })
    await lab.client().call('experiments.stop', { params: { experiment: id } })
  })

  it('rejects an agent whose certificate was not issued by the pinned CA', async () => {
    await logIn()
    await app.stop()
    const file = path.join(home, 'connections.json')
    const known = JSON.parse(await readFile(file, 'utf8')) as { profiles: { ca: string }[] }
    const { ca } = await makeAuthority()
    await mkdir(home, { recursive: true })
    await writeFile(
      file,
      JSON.stringify({ ...known, profiles: known.profiles.map((one) => ({ ...one, ca })) }),
    )
    app = await DesktopApp.start({ home, ...options })
    const answer = await page().evaluate("fetch('/api/v2/version').then((response) => response.json())")
    expect(answer).toMatchObject({
      code: 'no_leader',
      hint: expect.stringContaining("not signed by this cluster's CA") as string,
    })
  })
}
