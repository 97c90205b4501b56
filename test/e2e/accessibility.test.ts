// Everyone can use the console: with a screen reader, with the keyboard alone, on a small screen.
import type { Browser, Locator, Page } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { axe, axeInThemes, press, tooWide, write } from './accessible.ts'
import { launch, notLoggedIn, Visit, type VisitOptions } from './browser.ts'
import { startDemoLab } from './demo-lab.ts'
import { ExperimentPage } from './pages/experiment.ts'
import { ExperimentsPage } from './pages/experiments.ts'
import { NewExperimentPage } from './pages/new-experiment.ts'
import { Shell } from './pages/shell.ts'
import { LoginPage } from './pages/login.ts'

const soon = { timeout: 30_000, interval: 50 }

/** Every page, by its heading. {ended} and {failed} stand for experiments of the lab. */
const pages: readonly [path: string, heading: string, shows: string][] = [
  ['/', 'Overview', 'host-3'],
  ['/nodes', 'Nodes', 'host-3'],
  ['/nodes/host-1', 'host-1', 'Load average'],
  ['/add-hosts', 'Add nodes', ''],
  ['/doctor', 'Doctor', 'Test PyTorch'],
  ['/experiments', 'Experiments', 'gone-wrong'],
  ['/disks', 'Disks', 'Disks of the nodes'],
  ['/experiments/new', 'New experiment', 'More options'],
  ['/experiments/new?from={failed}', 'New experiment', 'What will be used'],
  ['/experiments/new-pipeline', 'New pipeline', 'Add step'],
  ['/experiments/{ended}', 'penguins', 'accuracy'],
  ['/experiments/{ended}?tab=log', 'penguins', 'epoch'],
  ['/experiments/{ended}?tab=artifacts', 'penguins', 'model.json'],
  ['/experiments/{ended}?tab=artifacts&path=model.json', 'penguins', 'SHA-256'],
  ['/experiments/{ended}?tab=events', 'penguins', 'admin'],
  ['/experiments/{ended}?tab=spec', 'penguins', 'name: penguins'],
  ['/experiments/{ended}?tab=terminal', 'penguins', 'No running tasks'],
  ['/experiments/{failed}', 'gone-wrong', 'Exited with code 3'],
  ['/experiments/compare?ids={ended},{failed}', 'Compare experiments', 'accuracy'],
  ['/queue', 'Pending', 'No pending experiments'],
  ['/queues', 'Queues', 'Maximum priority'],
  ['/quotas', 'Quotas', 'No quotas'],
  ['/reservations', 'Reservations', 'No reservations'],
  ['/timeline', 'GPU timeline', ''],
  ['/usage', 'Usage', 'GPU-hours'],
  ['/storage-usage', 'Storage usage', 'Largest experiments'],
  ['/trash', 'Trash', 'The trash is empty'],
  ['/projects', 'Projects', ''],
  ['/models', 'Models', 'No models'],
  ['/endpoints', 'Endpoints', 'vllm'],
  ['/templates', 'Templates', 'No saved templates'],
  ['/notebooks', 'Notebooks', 'No notebooks'],
  ['/environments', 'Environments', 'No environments'],
  ['/volumes', 'Volumes', 'No volumes'],
  ['/datasets', 'Datasets', 'No datasets'],
  ['/schedules', 'Schedules', 'No schedules'],
  ['/notifications', 'Notifications', 'No notifications'],
  ['/computes', 'Compute clusters', 'No compute clusters'],
  ['/storages', 'Storages', 'No storages'],
  ['/secrets', 'Secrets', 'No secrets'],
  ['/users', 'Users', 'New user'],
  ['/teams', 'Teams', 'No teams'],
  ['/account', 'Account', 'Change password'],
  ['/tokens', 'Tokens', 'New token'],
  ['/security', 'Container policy', 'Install system packages'],
  ['/identity-providers', 'Identity providers', 'New identity provider'],
  ['/kerberos', 'Kerberos', 'No Kerberos realms'],
  ['/audit', 'Audit log', 'Verify integrity'],
  ['/images', 'Images', 'No images'],
  ['/registries', 'Registries', 'No registries'],
  ['/image-cleanup', 'Image cleanup', 'Cleanup never removes'],
  ['/mirror', 'Mirror', 'No content'],
  ['/mirror?tab=misses', 'Mirror', 'No misses'],
  ['/mirror?tab=imports', 'Mirror', 'No imports'],
  ['/events', 'Events', 'gone-wrong'],
  ['/settings', 'Settings', 'CA fingerprint'],
  ['/config', 'Configuration', 'max-voters'],
  ['/upgrades', 'Upgrades', 'All agents run'],
  ['/backups', 'Backups', 'Fingerprint'],
  ['/about', 'About', 'fastify'],
  ['/docs/guide/concepts', 'Concepts', ''],
  ['/no/such/page', 'Page not found', ''],
]

/** Returns the horizontal position of a navigation entry and the height of its label. */
async function measure(entry: Locator): Promise<{ x: number; right: number; lineHeight: number }> {
  const label = entry.locator('span').first()
  await label.waitFor()
  const { x, width } = (await entry.boundingBox()) ?? noBox
  const { height } = (await label.boundingBox()) ?? noBox
  return { x, right: x + width, lineHeight: height }
}
const noBox = { x: NaN, width: NaN, height: NaN }

describe('the console', needs.chromium, () => {
  let lab: Lab
  let browser: Browser
  let visit: Visit
  const ids = { ended: '', failed: '' }

  beforeAll(async () => {
    const demo = await startDemoLab({}, '0')
    lab = demo.lab
    ids.ended = (await lab.submit(demo.spec)).id
    ids.failed = (
      await lab.submit({ name: 'gone-wrong', command: 'exit 3', resources: 'cpu=0.5, memory=64Mi' })
    ).id
    expect((await lab.ended(ids.ended)).state).toBe('Succeeded')
    expect((await lab.ended(ids.failed)).state).toBe('Failed')
    browser = await launch()
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })
  afterEach(async () => {
    const { faults } = visit
    await visit.close()
    expect(faults).toEqual([])
  })

  async function open(options: VisitOptions = {}): Promise<Page> {
    visit = await Visit.open(browser, lab.agents[0]?.url ?? '', { reducedMotion: 'reduce', ...options })
    return visit.page
  }

  /** Opens a page and waits for its content. */
  async function show([path, heading, text]: (typeof pages)[number]): Promise<void> {
    await visit.goto(path.replace('{ended}', ids.ended).replace('{failed}', ids.failed))
    await new Shell(visit.page).settled(heading)
    if (text) await visit.page.getByRole('main').getByText(text).filter({ visible: true }).first().waitFor()
  }

  /** Shows the folded fields of the experiment form, and its YAML editor, which is loaded lazily. */
  async function showWholeForm(): Promise<void> {
    await show(['/experiments/new', 'New experiment', 'More options'])
    const form = new NewExperimentPage(visit.page)
    await form.unfold()
    await form.main.getByRole('button', { name: 'YAML', exact: true }).click()
    await form.main.getByText('resources:').first().waitFor()
  }

  it(
    'the web console has no serious axe accessibility violations on any page in any theme',
    { timeout: 600_000 },
    async () => {
      const page = await open()
      visit.expect(notLoggedIn)
      await visit.goto('/')
      await new LoginPage(page).heading.waitFor()
      const faults = await axeInThemes(page, 'login')
      await page.context().addCookies([{ name: 'submarine_login', value: lab.token, url: visit.origin }])
      for (const one of pages) {
        await show(one)
        faults.push(...(await axeInThemes(page, one[0])))
      }
      await showWholeForm()
      faults.push(...(await axeInThemes(page, 'whole form')))
      const shell = new Shell(page)
      await show(['/experiments/{failed}', 'gone-wrong', 'Exited with code 3'])
      await shell.more()
      faults.push(...(await axeInThemes(page, 'actions menu')))
      await shell.account()
      faults.push(...(await axeInThemes(page, 'account menu')))
      expect(faults).toEqual([])
      // As a control, check that low contrast is detected.
      await page.evaluate(`document.querySelector('h1').style.color = 'light-dark(black, #333)'`)
      expect((await axeInThemes(page, 'faulty')).map((fault) => fault.slice(0, 28))).toEqual([
        'faulty, dark: color-contrast',
      ])
    },
  )

  it.for([
    [1024, 768],
    [390, 844],
  ] as const)(
    'fits every web console page on a %ix%i screen without horizontal scrolling',
    { timeout: 360_000 },
    async ([width, height]) => {
      const page = await open({ viewport: { width, height }, token: lab.token })
      const wide: string[] = []
      for (const one of pages) {
        await show(one)
        wide.push(...(await tooWide(page)).map((what) => `${one[0]}: ${what}`))
      }
      expect(wide).toEqual([])
      await showWholeForm()
      expect(await tooWide(page)).toEqual([])
      // As a control, check that an element that is too wide is detected.
      await page.evaluate(`document.querySelector('main').firstElementChild.style.width = '2000px'`)
      expect(await tooWide(page)).toEqual(['main'])
    },
  )

  it('the web console in Chinese fits on a small screen and at 200 percent zoom', async () => {
    for (const [width, height] of [
      [1024, 768],
      [640, 400],
    ] as const) {
      const page = await open({ viewport: { width, height }, token: lab.token, locale: 'zh-CN' })
      const wide: string[] = []
      for (const [path] of pages) {
        await visit.goto(path.replace('{ended}', ids.ended).replace('{failed}', ids.failed))
        await page.getByRole('contentinfo').getByText('实时', { exact: true }).waitFor()
        const reading = page.locator('main [role="status"]', { hasText: /^正在加载/ })
        await reading.first().waitFor({ state: 'detached' })
        wide.push(...(await tooWide(page)).map((what) => `${path}: ${what}`))
      }
      expect(wide).toEqual([])
      expect(await page.locator('html').getAttribute('lang')).toBe('zh-CN')
      await visit.goto('/settings')
      const { x, right, lineHeight } = await measure(page.locator('.sidebar nav [aria-current="page"]'))
      expect([x > 0, right <= width, lineHeight < 25]).toEqual([true, true, true])
      if (width === 1024) await visit.close()
    }
  })

  it('the web console retains its language and display density settings after a reload', async () => {
    const page = await open({ token: lab.token })
    await show(['/account', 'Account', 'Density'])
    await page.getByRole('radiogroup', { name: 'Density' }).getByText('Compact').click()
    await page.getByRole('radiogroup', { name: 'Language' }).getByText('简体中文').click()
    await page.getByRole('heading', { level: 1, name: '账户' }).waitFor()
    await page.reload()
    await page.getByRole('heading', { level: 1, name: '账户' }).waitFor()
    expect(await page.locator('html').getAttribute('data-density')).toBe('compact')
  })

  it('finds pages, nodes and actions in the command palette with only the keyboard', async () => {
    const page = await open({ token: lab.token })
    await show(['/', 'Overview', 'host-3'])
    const shell = new Shell(page)
    const palette = page.getByRole('dialog', { name: 'Search and commands' })
    const choose = async (text: string, option: string) => {
      await page.keyboard.press('Control+k')
      await palette.getByRole('combobox').waitFor()
      await page.keyboard.type(text)
      await palette.getByRole('option', { name: option, selected: true }).waitFor()
      await page.keyboard.press('Enter')
      await palette.waitFor({ state: 'detached' })
    }
    await choose('images', 'Images')
    await shell.settled('Images')
    await choose('host-2', 'host-2')
    await shell.settled('host-2')
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    await choose('markdown', 'Copy page as Markdown')
    await page.getByText('Page copied as Markdown').waitFor()
    const copied = await page.evaluate<string>('navigator.clipboard.readText()')
    expect(copied).toMatch(/^# host-2$/m)
    expect(copied).toMatch(/^- Address: 127\.0\.0\.1:\d+$/m)
    // A destructive action asks for confirmation.
    await choose('delete gone', 'Delete gone-wrong…')
    await page.getByRole('dialog', { name: 'Delete gone-wrong?' }).waitFor()
    await page.keyboard.press('Escape')
    expect((await lab.get(ids.failed)).spec.name).toBe('gone-wrong')

    await page.keyboard.press('Control+k')
    expect(await palette.getByRole('option').first().innerText()).toContain('Delete gone-wrong…')
    expect(await axe(page, 'palette')).toEqual([])
    await page.keyboard.press('Escape')
    await palette.waitFor({ state: 'detached' })
    await page.keyboard.press('?')
    await page.getByRole('dialog', { name: 'Keyboard shortcuts' }).waitFor()
  })

  it('filters the packages on the About page by licence', async () => {
    const page = await open({ token: lab.token })
    await show(['/about', 'About', 'fastify'])
    const table = page.getByRole('table', { name: 'Packages' })
    const before = await table.getByRole('row').count()
    await page.getByRole('searchbox', { name: 'Search packages' }).fill('apache-2')
    await expect.poll(() => table.getByRole('row').count(), soon).toBeLessThan(before)
    const licences = await table.locator('tbody tr td:last-child').allInnerTexts()
    expect(licences.length).toBeGreaterThan(3)
    expect(licences.filter((licence) => !licence.includes('Apache-2.0'))).toEqual([])
  })

  it('submits, reads and stops an experiment with the keyboard alone', async () => {
    const page = await open({ token: lab.token })
    await show(['/', 'Overview', 'host-3'])
    const shell = new Shell(page)
    await page.keyboard.press('Tab')
    expect(await page.locator(':focus').innerText()).toBe('Skip to content')
    await page.keyboard.press('Enter')
    expect(await page.locator(':focus').getAttribute('id')).toBe('page')
    await press(
      page,
      'Enter',
      page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: /^Exp/ }),
      'Shift+Tab',
    )
    await shell.settled('Experiments')
    await press(page, 'Enter', page.locator('main header').getByRole('link', { name: 'New experiment' }))
    await shell.settled('New experiment')

    const form = new NewExperimentPage(page)
    await write(page, form.field('Command'), 'echo typed; sleep 600')
    await write(page, form.field('Name'), 'by-keyboard')
    await press(page, 'Enter', form.main.getByRole('button', { name: 'More options' }))
    await write(page, form.field('CPU'), '0.5')
    await write(page, form.field('Memory'), '64Mi')
    await press(page, 'Enter', form.submitButton)
    const experiment = new ExperimentPage(page)
    await experiment.settled('by-keyboard')
    await expect.poll(() => experiment.state(), soon).toBe('Running')

    await press(page, 'ArrowRight', page.getByRole('tab', { name: 'Overview' }))
    await page.getByRole('tabpanel', { name: 'Log' }).getByText('typed').waitFor()
    await press(page, 'Enter', page.locator('main header').getByRole('button', { name: 'Stop' }), 'Shift+Tab')
    await experiment.dialog.waitFor()
    await page.keyboard.press('Escape')
    await experiment.dialog.waitFor({ state: 'hidden' })
    expect(await page.locator(':focus').innerText()).toBe('Stop')
    await page.keyboard.press('Enter')
    await press(page, 'Enter', experiment.dialog.getByRole('button', { name: 'Stop' }))
    await expect.poll(() => experiment.state(), soon).toBe('Stopped')
    expect((await lab.get(experiment.id)).spec.name).toBe('by-keyboard')
    await press(
      page,
      'Enter',
      page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: /^Exp/ }),
      'Shift+Tab',
    )
    await expect.poll(() => new ExperimentsPage(page).names(), soon).toContain('by-keyboard')
  })
})
