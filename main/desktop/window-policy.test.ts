import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createConsoleHandler } from './console-handler.ts'
import { csp } from '../../contract/api/csp.ts'
import { menuTemplate } from './menu.ts'
import {
  allowsPermission,
  consoleScheme,
  guardNavigation,
  isConsole,
  windowOptions,
} from './window-policy.ts'

describe('the window', () => {
  it('desktop app windows are sandboxed and context-isolated, with no access to Node.js', () => {
    expect(windowOptions({ preload: '/preload.cjs' }).webPreferences).toMatchObject({
      contextIsolation: true,
      sandbox: true,
      nodeIntegration: false,
      nodeIntegrationInSubFrames: false,
      nodeIntegrationInWorker: false,
      webSecurity: true,
      webviewTag: false,
      allowRunningInsecureContent: false,
    })
    expect(consoleScheme.privileges).not.toHaveProperty('bypassCSP')
  })

  it.each([
    ['app://console/', true],
    ['app://console/experiments?x=1', true],
    ['app://console.evil/', false],
    ['app://user@console/', false],
    ['https://console/', false],
    ['file:///etc/passwd', false],
    ['javascript:alert(1)', false],
    ['about:blank', false],
    ['', false],
  ])('the desktop app decides whether its window may navigate to %j (allowed: %s)', (url, allowed) => {
    let prevented = false
    guardNavigation({ url, initiator: { origin: 'app://console' }, preventDefault: () => (prevented = true) })
    expect([isConsole(url), !prevented]).toEqual([allowed, allowed])
  })

  it.each([{ origin: 'null' }, null])(
    'the desktop app blocks a navigation whose initiator is %j',
    (initiator) => {
      let prevented = false
      guardNavigation({ url: 'app://console/api/v2/me', initiator, preventDefault: () => (prevented = true) })
      expect(prevented).toBe(true)
    },
  )

  it('the desktop app grants only notification and clipboard-write access, and only to its own UI', () => {
    const requested = [
      'notifications',
      'clipboard-sanitized-write',
      'media',
      'geolocation',
      'clipboard-read',
      'hid',
    ]
    expect(requested.filter((name) => allowsPermission(name, 'app://console/'))).toEqual(
      requested.slice(0, 2),
    )
    expect(requested.filter((name) => allowsPermission(name, 'https://evil.example/'))).toEqual([])
  })

  it('the desktop app shows developer tools in development only', () => {
    const actions = { connections: () => undefined, saveDiagnostics: () => undefined, page: () => undefined }
    const text = (development: boolean) => JSON.stringify(menuTemplate(actions, development))
    expect(text(true)).toContain('toggleDevTools')
    expect(text(false)).not.toContain('toggleDevTools')
  })
})

describe('app://console', () => {
  let dir: string
  const get = (url: string, method = 'GET') =>
    createConsoleHandler(path.join(dir, 'console'), {
      handle: () => Promise.resolve(new Response('api')),
    })(new Request(url, { method }))
  const text = async (url: string) => (await get(url)).text()

  beforeAll(async () => {
    dir = await mkdtemp(path.join(os.tmpdir(), 'submarine-pages-'))
    await mkdir(path.join(dir, 'console/assets'), { recursive: true })
    await writeFile(path.join(dir, 'console/index.html'), 'page of console')
    await writeFile(path.join(dir, 'console/assets/a.js'), 'script of console')
    await writeFile(path.join(dir, 'secret.txt'), 'secret')
  })
  afterAll(() => rm(dir, { recursive: true, force: true }))

  it('the desktop app and the agents serve the console with the same Content Security Policy', async () => {
    const answer = await get('app://console/assets/a.js')
    expect(answer.headers.get('content-type')).toContain('text/javascript')
    expect(answer.headers.get('content-security-policy')).toBe(csp)
    expect(await answer.text()).toBe('script of console')
  })

  it('the desktop app serves console pages itself and proxies API requests', async () => {
    expect(await text('app://console/experiments/exp-1')).toBe('page of console')
    expect(await text('app://console/api/v2/nodes')).toBe('api')
    expect(await text('app://console/experiments?owner=ana')).toBe('page of console')
  })

  it.each([
    ['app://other/', 404],
    ['app://console/missing.js', 404],
    ['app://console/..%2fsecret.txt', 404],
    ['app://console/%2e%2e/secret.txt', 404],
    ['app://console/..%5csecret.txt', 404],
    ['app://console/assets%00.js', 404],
    ['app://console/%zz.js', 404],
    ['app://console//etc/passwd.txt', 404],
    ['app://console/connect/../../secret.txt', 404],
  ])('the desktop app answers %s with status %i', async (url, status) => {
    expect((await get(url)).status).toBe(status)
  })

  it('the desktop app returns 405 for a POST to a non-API URL', async () => {
    expect((await get('app://console/', 'POST')).status).toBe(405)
  })
})
