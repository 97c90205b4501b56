/**
 * Pictures of every page against the agent double: `node renderer/testing/screens.ts OUTDIR [page,…]`, VIEWS=light-1280,dark-1280-zh-compact,… . Counts content
 * security policy violations, requests to other origins, page errors and (with AXE=1) accessibility violations on the way.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { AxeBuilder } from '@axe-core/playwright'
import { chromium, type Page } from 'playwright'

const [out = 'screens', only = ''] = process.argv.slice(2)
// Several people may take pictures on one machine.
const port = 20_000 + (process.pid % 20_000)
const origin = `http://127.0.0.1:${port}`
const pages: Record<string, string> = {
  overview: '/',
  experiments: '/experiments',
  running: '/experiments/exp-live',
  failed: '/experiments/exp-16' + (1490).toString(36) + 'q',
  log: '/experiments/exp-live?tab=log',
  artifacts: '/experiments/exp-11' + (720).toString(36) + 'q?tab=artifacts',
  events: '/experiments/exp-live?tab=events',
  spec: '/experiments/exp-live?tab=spec',
  terminal: '/experiments/exp-live?tab=terminal',
  new: '/experiments/new',
  compare:
    '/experiments/compare?ids=' +
    [
      'exp-16' + (1500).toString(36) + 'q',
      'exp-16' + (1490).toString(36) + 'q',
      'exp-11' + (720).toString(36) + 'q',
      'exp-17' + (96).toString(36) + 'q',
    ].join(','),
  nodes: '/nodes',
  node: '/nodes/gpu-01',
  queue: '/queue',
  queues: '/queue?tab=queues',
  quotas: '/queue?tab=quotas',
  usage: '/queue?tab=usage',
  storage: '/queue?tab=storage',
  secrets: '/secrets',
  users: '/users',
  teams: '/users?tab=teams',
  tokens: '/users?tab=tokens',
  security: '/security',
  providers: '/security?tab=providers',
  kerberos: '/security?tab=kerberos',
  audit: '/security?tab=audit',
  images: '/images',
  registries: '/images?tab=registries',
  cleanup: '/images?tab=cleanup',
  allevents: '/events',
  settings: '/settings',
  versions: '/settings?tab=versions',
  recovery: '/settings?tab=recovery',
  about: '/about',
  hosts: '/add-hosts',
}
const faults: string[] = []

function watch(page: Page): void {
  page.on('console', (message) => message.type() === 'error' && faults.push(`console: ${message.text()}`))
  page.on('pageerror', (error) => faults.push(`page error: ${error.stack ?? error.message}`))
  page.on(
    'request',
    (request) =>
      /^(data|blob):/.test(request.url()) ||
      request.url().startsWith(origin) ||
      faults.push(`outside: ${request.url()}`),
  )
}

await mkdir(out, { recursive: true })
const double = spawn(process.execPath, [path.join(import.meta.dirname, 'agent-double.ts'), String(port)], {
  stdio: ['ignore', 'pipe', 'inherit'],
})
await once(double.stdout, 'data')
const browser = await chromium.launch({
  executablePath: '/usr/bin/chromium',
  args: [
    '--no-sandbox',
    '--disable-gpu',
    '--disable-quic',
    '--no-first-run',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
  ],
})
try {
  for (const view of (process.env['VIEWS'] ?? 'light-1280,dark-1280,light-1024,dark-640').split(',')) {
    const [theme = 'light', size, language = 'en', density = 'comfortable'] = view.split('-')
    const width = Number(size)
    const height = width > 1100 ? 800 : 768
    const context = await browser.newContext({ viewport: { width, height }, locale: language })
    await context.addInitScript(
      `localStorage.setItem('submarine.theme', '${theme}'); localStorage.setItem('submarine.density', '${density}')`,
    )
    const page = await context.newPage()
    watch(page)
    const name = (what: string) => path.join(out, `${what}-${view}.png`)
    await page.goto(origin)
    await page.locator('[autocomplete=username]').fill('admin')
    if (!only || only === 'login') await page.screenshot({ path: name('login') })
    await page.locator('[type=password]').fill('submarine')
    await page.locator('[type=submit]').click()
    await page.locator('main#page h1').waitFor()
    for (const [what, where] of Object.entries(pages)) {
      if (only && !only.split(',').includes(what)) continue
      await page.goto(origin + where)
      await page.waitForTimeout(1500)
      if (what === 'new') await page.locator('main header button').first().click()
      await page.screenshot({ path: name(what) })
      if (process.env['AXE']) {
        const { violations } = await new AxeBuilder({ page }).analyze()
        for (const { id, help, nodes } of violations)
          faults.push(
            `axe ${what} ${theme}: ${id}: ${help}: ${nodes
              .map((n) => n.html.slice(0, 160))
              .slice(0, 3)
              .join(' | ')}`,
          )
      }
    }
    await context.close()
  }
} finally {
  await browser.close()
  double.kill()
}
console.log(faults.length ? [...new Set(faults)].join('\n') : 'no faults')
process.exitCode = faults.length ? 1 : 0
