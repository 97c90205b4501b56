import { readFile } from 'node:fs/promises'
import { gzipSync } from 'node:zlib'
import path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { Browser, CDPSession, Page } from 'playwright'
import type { World } from '../agent/api/testing/world.ts'
import { serve } from '../agent/http/testing/served.ts'
import { buildConsole } from '../cli/build-console.js'
import { launch } from '../test/e2e/browser.ts'
import { flood, grow, heartbeat } from './console-cluster.ts'
import { shareOurPriority } from './priority.ts'
import { type Row, row } from './report.ts'
import { openUnwatched } from './unwatched.ts'

const dist = path.join(import.meta.dirname, '../renderer/dist')
const linesPerSecond = 5000

/**
 * Measures the console in Chromium, against the agent's HTTP server with an in-memory cluster. The peer's column is
 * the goal.
 */
export async function consoleSpeed({ quick }: { quick: boolean }): Promise<Row[]> {
  buildConsole()
  const served = await serve({ http: { consoleFolder: dist } })
  const { world, origin } = served
  const cookie = { name: 'submarine_login', value: world.logIn(), url: origin }
  const heartbeats = setInterval(heartbeat, 1000, world)
  const browser = await launch()
  try {
    const paints = await firstPaints(browser, cookie, quick ? 2 : 5)
    grow(world)
    const page = await loggedInPage(browser, cookie)
    const busy = await shareOfMainThread(page, origin, quick ? 5 : 20)
    const longest = await longestWhileScrolling(page, origin)
    const lost = await linesLost(page, world, origin, quick ? 4 : 10)
    return [
      row('shell + dashboard JS, gzip', 'kB', [await firstScript()], [200], true),
      row('first useful paint, CPU throttled 4×', 'ms', paints, [1000], true),
      row('20 nodes × 8 GPUs at 1 Hz, 5,000 experiments: main thread', '%', [busy], [10], true),
      row('longest task while 5,000 experiments are scrolled', 'ms', [longest], [50], true),
      row(`log at ${linesPerSecond} lines/s: lines lost (goal 0)`, 'lines', [lost], []),
    ]
  } finally {
    await browser.close()
    clearInterval(heartbeats)
    await served.close()
  }
}

type Cookie = Record<'name' | 'value' | 'url', string>

async function loggedInPage(browser: Browser, cookie: Cookie): Promise<Page> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, locale: 'en-GB' })
  context.setDefaultTimeout(120_000)
  await context.addCookies([cookie])
  const page = await context.newPage()
  await shareOurPriority()
  return page
}

/** What a first visit loads before anything can be shown: the entry and all that it imports at once, kB. */
async function firstScript(): Promise<number> {
  const page = await readFile(path.join(dist, 'index.html'), 'utf8')
  const waiting = [...page.matchAll(/src="\/(assets\/[^"]+\.js)"/g)].map(([, file = '']) => file)
  const sizes = new Map<string, number>()
  for (let file = waiting.pop(); file; file = waiting.pop()) {
    if (sizes.has(file)) continue
    const script = await readFile(path.join(dist, file), 'utf8')
    sizes.set(file, gzipSync(script).length)
    for (const [, name] of script.matchAll(/(?:from|import)\s*["']\.\/([^"']+\.js)["']/g))
      waiting.push(`assets/${name}`)
  }
  return [...sizes.values()].reduce((sum, size) => sum + size, 0) / 1000
}

/**
 * The page looks itself: the policy lets nobody else's text be run there, and asking from outside takes its time. What
 * a frame asks for next runs when that frame is laid out and painted.
 */
const notePaint = `(function look() {
  if (!document.querySelector('main a[href^="/nodes/"]')) return requestAnimationFrame(look)
  const { port1, port2 } = new MessageChannel()
  port1.onmessage = () => (globalThis.painted = performance.now())
  port2.postMessage('')
})()`

/** When the nodes stand there, by the page's own clock, ms. */
async function firstPaints(browser: Browser, cookie: Cookie, times: number): Promise<number[]> {
  const paints: number[] = []
  for (let turn = 0; turn < times; turn++) {
    const page = await openUnwatched(browser, [cookie])
    await shareOurPriority()
    await page.send('Emulation.setCPUThrottlingRate', { rate: 4 })
    await page.send('Page.enable')
    await page.send('Page.addScriptToEvaluateOnNewDocument', { source: notePaint })
    await page.send('Page.navigate', { url: cookie.url })
    let painted: number | undefined
    while (painted === undefined) {
      await pause(200)
      const { result } = await page.send<{ result: { value?: number } }>('Runtime.evaluate', {
        expression: 'globalThis.painted',
      })
      painted = result.value
    }
    paints.push(painted)
    await page.close()
  }
  return paints
}

const busySeconds = async (cdp: CDPSession) => {
  const { metrics } = await cdp.send('Performance.getMetrics')
  return metrics.find(({ name }) => name === 'TaskDuration')?.value ?? NaN
}

async function shareOfMainThread(page: Page, origin: string, seconds: number): Promise<number> {
  await page.goto(origin)
  await page.getByRole('link', { name: 'host-20' }).first().waitFor()
  // What is loaded ahead of time has come.
  await page.waitForTimeout(5000)
  const cdp = await page.context().newCDPSession(page)
  await cdp.send('Performance.enable', { timeDomain: 'threadTicks' })
  const before = await busySeconds(cdp)
  const begun = performance.now()
  await page.waitForTimeout(seconds * 1000)
  return ((await busySeconds(cdp)) - before) / ((performance.now() - begun) / 100_000)
}

async function longestWhileScrolling(page: Page, origin: string): Promise<number> {
  await page.goto(`${origin}/experiments`)
  await page.getByRole('table').waitFor()
  await page.waitForTimeout(3000)
  await page.evaluate(`
    globalThis.longest = 0
    new PerformanceObserver((list) => {
      for (const { duration } of list.getEntries()) globalThis.longest = Math.max(globalThis.longest, duration)
    }).observe({ type: 'longtask' })
  `)
  await page.mouse.move(700, 500)
  for (let turn = 0; turn < 60; turn++) {
    await page.mouse.wheel(0, 600)
    await page.waitForTimeout(30)
  }
  return page.evaluate<number>('longest')
}

/** All that were written, less those that the page counts: kept, or let go of as older. */
async function linesLost(page: Page, world: World, origin: string, seconds: number): Promise<number> {
  const id = 'exp-1'
  await page.goto(`${origin}/experiments/${id}?tab=log`)
  const count = page.locator('[aria-label="Log"] .count')
  await count.waitFor()
  await flood(world, id, linesPerSecond, seconds)
  const written = linesPerSecond * seconds
  const counted = async () =>
    ((await count.textContent()) ?? '')
      .replaceAll(',', '')
      .match(/\d+/g)
      ?.reduce((sum, part) => sum + Number(part), 0) ?? 0
  let found = 0
  for (let quiet = 0; quiet < 10 && found < written; quiet++) {
    const now = await counted()
    if (now > found) quiet = 0
    found = now
    await page.waitForTimeout(500)
  }
  return Math.max(0, written - found)
}
