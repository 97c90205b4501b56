// Tests the console over HTTPS, in browsers that do and do not trust the cluster's CA.
import { execFile } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import type { Browser } from 'playwright'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Lab, password } from '../cluster/lab.ts'
import { installCommands } from '../packaging/laptop.ts'
import { allOf, needs } from '../setup/needs.ts'
import { launch, notLoggedIn, Visit, type VisitOptions } from './browser.ts'
import { NodesPage } from './pages/nodes.ts'
import { LoginPage } from './pages/login.ts'

const exec = promisify(execFile)

describe('the console over HTTPS', allOf(needs.chromium, needs.certutil), () => {
  let lab: Lab
  let caFile: string
  const homes: string[] = []
  const browsers: Browser[] = []

  beforeAll(async () => {
    lab = await Lab.start({ agents: 1 })
    caFile = path.join(lab.agents[0]?.data ?? '', 'tls/ca.pem')
  })
  afterAll(async () => {
    await Promise.all(browsers.map((browser) => browser.close()))
    await lab?.stop()
    await Promise.all(homes.map((home) => rm(home, { recursive: true, force: true })))
  })

  /** Launches a browser with a new home directory that trusts these CA certificates. */
  async function browserOf(...caFiles: string[]): Promise<Browser> {
    const home = await mkdtemp(path.join(tmpdir(), 'submarine-home-'))
    homes.push(home)
    const database = path.join(home, '.pki/nssdb')
    await mkdir(database, { recursive: true })
    await exec('certutil', ['-d', `sql:${database}`, '-N', '--empty-password'])
    for (const file of caFiles)
      await exec('certutil', ['-d', `sql:${database}`, '-A', '-n', 'lab', '-t', 'C,,', '-i', file])
    const browser = await launch({ ...process.env, HOME: home, XDG_DATA_HOME: undefined })
    browsers.push(browser)
    return browser
  }

  const visit = (browser: Browser, options: VisitOptions = {}) =>
    Visit.open(browser, `https://127.0.0.1:${lab.agents[0]?.tls}`, options)

  it("shows how to trust the CA when the browser rejects the console's certificate", async () => {
    const browser = await browserOf()
    const strict = await visit(browser)
    await expect(strict.goto('/')).rejects.toThrow('ERR_CERT_AUTHORITY_INVALID')

    const permissive = await visit(browser, { ignoreHTTPSErrors: true })
    permissive.expect(notLoggedIn)
    await permissive.goto('/')
    const loginPage = new LoginPage(permissive.page)
    await loginPage.heading.waitFor()
    const { text, fingerprint, download } = await loginPage.trust()
    const pem = await readFile(caFile)
    expect(fingerprint).toBe(new X509Certificate(pem).fingerprint256)
    expect(text).toMatch(/trust store of your browser or system/)
    const downloadEvent = permissive.page.waitForEvent('download')
    await download.click()
    const downloaded = await readFile(await (await downloadEvent).path(), 'utf8')
    // A renewal rewrites the node's file with a final line break.
    expect(downloaded.trim()).toBe(pem.toString().trim())
    expect(permissive.faults).toEqual([])
  })

  it("shows a CLI install command that verifies the agent's public key", async () => {
    const opened = await visit(await browserOf(caFile), { token: lab.token })
    await opened.goto('/')
    await opened.page.getByRole('button', { name: 'Install CLI' }).click()
    const dialog = opened.page.getByRole('dialog', { name: 'Install CLI' })
    const { unix, windows } = await installCommands(new URL(opened.page.url()).origin)
    expect(unix).toContain('--pinnedpubkey')
    await dialog.getByText(unix).waitFor()
    await dialog.getByRole('button', { name: 'Copy' }).first().waitFor()
    await dialog.getByRole('tab', { name: 'Windows' }).click()
    await dialog.getByText(windows).waitFor()
    expect(opened.faults).toEqual([])
  })

  it('serves the console over HTTP/2 without a warning when the browser trusts the CA', async () => {
    const opened = await visit(await browserOf(caFile))
    opened.expect(notLoggedIn)
    await opened.goto('/nodes')
    const { page } = opened
    await new LoginPage(page).logIn('admin', password)
    const nodes = new NodesPage(page)
    await nodes.settled('Nodes')
    expect(await nodes.states()).toEqual({ 'host-1': 'Ready' })
    await expect.poll(async () => (await nodes.bars('host-1')).widths.length, { timeout: 30_000 }).toBe(3)

    expect(await page.evaluate('isSecureContext')).toBe(true)
    const protocols = await page.evaluate<[string, string][]>(
      `['navigation', 'resource'].flatMap((type) => performance.getEntriesByType(type))
        .map(({ name, nextHopProtocol }) => [name.replace(/.*\\/api/, '/api'), nextHopProtocol])`,
    )
    expect(protocols.map(([name]) => name)).toContain('/api/v2/nodes?page_size=1000')
    expect(protocols.filter(([, protocol]) => protocol !== 'h2')).toEqual([])
    expect(await page.context().cookies()).toMatchObject([
      { name: 'submarine_login', secure: true, httpOnly: true, sameSite: 'Strict' },
    ])
    expect(opened.faults).toEqual([])
  })
})
