// The agent's HTTP server with an in-memory cluster, because the tests' hosts have no GPUs.
import type { Browser, Page } from 'playwright'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { admin } from '../../agent/api/testing/world.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { needs } from '../setup/needs.ts'
import { axeInThemes, press, tooWide } from './accessible.ts'
import { launch, Visit, type VisitOptions } from './browser.ts'
import { Month } from './timeline-month.ts'

describe('the GPU timeline of 20 nodes with 8 GPUs', needs.chromium, () => {
  const now = Date.parse('2026-03-31T14:20:00Z')
  const month = new Month()
  let served: Served
  let browser: Browser
  beforeAll(async () => {
    served = await serve({
      nodes: 20,
      http: { consoleFolder: `${import.meta.dirname}/../../renderer/dist` },
      services: { load: (query) => month.load('node-1', query, now) },
    })
    served.world.now = now
    month.run(served.world)
    browser = await launch()
  })
  afterAll(async () => {
    await browser.close()
    await served.close()
  })

  const loaded = (page: Page) => page.locator('.gpu-timeline[aria-busy=false] a').first().waitFor()
  async function open(user: string, search = '', options: VisitOptions = {}): Promise<Page> {
    const defaults = { timezoneId: 'Europe/Berlin', locale: 'en-GB', viewport: { width: 1500, height: 950 } }
    const visit = await Visit.open(browser, served.origin, {
      token: served.world.logIn(user),
      ...defaults,
      ...options,
    })
    onTestFinished(async () => {
      await visit.close()
      expect(visit.faults).toEqual([])
    })
    await visit.page.clock.setFixedTime(now)
    await visit.goto(`/timeline${search}`)
    await loaded(visit.page)
    return visit.page
  }

  it('has the hours of the usage report for a month, and zooms in on merged bars', async () => {
    const page = await open('admin')
    await page.getByText('Month', { exact: true }).click()
    await loaded(page)
    const { rows, total } = await served.services.usage.report(admin, { by: 'user' })
    expect(total.gpu_hours).toBeCloseTo(month.gpuHours, 3)
    const text = (hours: number) => hours.toLocaleString('en', { maximumFractionDigits: 1 })
    expect(await page.locator('.summary dd').first().innerText()).toBe(text(total.gpu_hours))
    const users = await page
      .getByRole('group', { name: 'Highlight a user' })
      .getByRole('button')
      .allTextContents()
    expect(users.toSorted()).toEqual(rows.map(({ user, gpu_hours }) => `${user} ${text(gpu_hours)}`))
    expect(await page.getByText(/^GPU \d$/).count()).toBe(160)

    const { nodes } = await served.services.timeline(admin, { from: '31d' })
    const bars = nodes.flatMap(({ gpus }) => gpus).flatMap((gpu) => gpu.bars)
    expect(bars.reduce((sum, bar) => sum + bar.gpu_hours, 0)).toBeCloseTo(total.gpu_hours, 1)

    await page.locator('.track a[href^="/timeline"]').first().dispatchEvent('click')
    await loaded(page)
    expect(Number(new URL(page.url()).searchParams.get('span'))).toBeLessThan(86_400)
    expect(await page.locator('.track a[href^="/timeline"]').count()).toBe(0)
  })

  it('passes the accessibility check, and works by keyboard', async () => {
    const page = await open('admin')
    const tip = () => page.locator('main [role=status]').innerText()
    await press(page, 'ArrowDown', page.getByRole('application', { name: 'GPU timeline' }))
    await page.keyboard.press('End')
    await expect.poll(tip).toMatch(/chen · pretrain\s+host-1 · GPU 0 · experiment\s+Announced start/)
    expect(await axeInThemes(page, 'timeline')).toEqual([])
    await page.keyboard.press('PageDown')
    await expect.poll(tip).toMatch(/Reservation · course\s+host-2 · Whole node/)
    for (let node = 3; node <= 20; node++) await page.keyboard.press('PageDown')
    await expect.poll(tip).toContain('host-20 · GPU 0')
    expect((await page.locator('.selected').first().boundingBox())?.y).toBeLessThan(950)

    await page.keyboard.press('+')
    await page.waitForURL(/span=54000/)
    const from = Number(new URL(page.url()).searchParams.get('from'))
    await page.keyboard.press('Shift+ArrowLeft')
    await page.waitForURL(new RegExp(`from=${from - 13_500}`))
    await loaded(page)
    await page.keyboard.press('Home')
    const name = /· (\S+)/.exec(await tip())![1]!
    await page.keyboard.press('Enter')
    await page.getByRole('heading', { level: 1, name }).waitFor()
  })

  it('pans by dragging a bar, and opens its job by a click', async () => {
    const page = await open('admin')
    const bar = page.locator('.track a.ended[href^="/experiments"]:has(span)').first()
    await bar.hover()
    await page.mouse.down()
    await page.mouse.move(1400, 400, { steps: 3 })
    await page.mouse.up()
    await page.waitForURL(/timeline\?.*from=/)
    await loaded(page)
    await bar.click()
    await page.waitForURL(/experiments\/exp-/)
  })

  // Short jobs are hairlines in a long period: https://github.com/marcusolsson/grafana-gantt-panel/issues/16
  it('starts the default view at the creation of a cluster that is younger than a day', async () => {
    const page = await open('admin')
    const cluster = await served.services.cluster.get(admin, { consistency: 'strong' })
    const json = { ...cluster, created_at: '2026-03-31T14:16:00Z' }
    await page.route('**/api/v2/cluster', (route) => route.fulfill({ json }))
    await page.reload()
    await expect.poll(() => page.locator('.axis span').allTextContents()).toEqual(['16:17', '16:18', '16:19'])
    await loaded(page)
  })

  it('marks no time limit at the edge of the view', async () => {
    const page = await open('admin', '?span=600')
    const style = `getComputedStyle(document.querySelector('.track .limit.continues')).boxShadow`
    await page.locator('.track .limit').first().waitFor()
    expect(await page.evaluate(style)).not.toContain('inset')
  })

  // Other charts have shifted or lost days here: https://github.com/frappe/gantt/issues/110
  it('keeps the axis on local hours when daylight saving time begins', async () => {
    const page = await open('admin', `?from=${Date.parse('2026-03-28T22:30:00Z') / 1000}&span=${9 * 3600}`)
    const ticks = await page.locator('.axis span').allTextContents()
    expect(ticks.slice(0, 4)).toEqual([expect.stringContaining('29'), '01:00', '03:00', '04:00'])
  })

  it('hides the private jobs of others from a member, in Chinese on a narrow screen', async () => {
    const page = await open('bo', '', { locale: 'zh-CN', viewport: { width: 600, height: 900 } })
    expect(await page.locator('.users').innerText()).toMatch(/^其他用户\s+[\d,.]+\s+bo\s+[\d,.]+$/)
    expect(await page.locator('main').innerText()).not.toMatch(/llama|vit-base|whisper|pretrain/)
    expect(await tooWide(page)).toEqual([])
  })
})
