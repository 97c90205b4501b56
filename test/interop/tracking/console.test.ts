// The console with 50 real training runs. With SCREENSHOTS=1, this also writes the guide's images to docs/screens.
import { execSync } from 'node:child_process'
import { cp, readFile } from 'node:fs/promises'
import path from 'node:path'
import type { Browser, Locator, Page } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { parentTag, type RunData, type RunSeries } from '../../../contract/tracking/run.ts'
import { Lab, password } from '../../cluster/lab.ts'
import { axe, tooWide } from '../../e2e/accessible.ts'
import { launch, notLoggedIn, Visit } from '../../e2e/browser.ts'
import { LoginPage } from '../../e2e/pages/login.ts'
import { Shell } from '../../e2e/pages/shell.ts'
import { needs } from '../../setup/needs.ts'
import { mlflowBin } from './programs.ts'

const width = 1440
let lab: Lab
let browser: Browser
let visit: Visit
let page: Page
/** The output of the training jobs. */
let output = ''

const button = (name: string, within: Page | Locator = page) =>
  within.getByRole('button', { name, exact: true })
const link = (name: string) => page.getByRole('main').getByRole('link', { name, exact: true })
const chart = (name: string) => page.getByRole('figure', { name, exact: true })
const names = () => page.getByRole('table', { name: 'Runs' }).getByRole('link').allInnerTexts()
const showTable = () => page.getByRole('radiogroup', { name: 'View' }).getByText('Table').click()

async function train(): Promise<void> {
  const cwd = path.join(lab.folder, 'digits')
  await cp(path.join(import.meta.dirname, 'digits.py'), path.join(cwd, 'train.py'))
  execSync('git init -qb main; git add .; git -c user.name=a -c user.email=a@b commit -qm first', { cwd })
  const env = {
    SUBMARINE_ADDRESS: lab.agents[0]!.url,
    SUBMARINE_TOKEN: lab.token,
    XDG_CACHE_HOME: lab.folder,
  }
  for (const solver of ['adam', 'sgd']) {
    const options = `--name grid-${solver} --project digits --cpu 1 --memory 1Gi --env OMP_NUM_THREADS=1`
    const { code, stdout, stderr } = await runCli(
      `run ${options} -- python train.py --solver ${solver}`.split(' '),
      { cwd, env },
    )
    expect(code, stdout + stderr).toBe(0)
    output += stdout + stderr
  }
}

async function createRun(
  project: string,
  name: string,
  metrics: RunData['metrics'] = [],
  tags = {},
): Promise<string> {
  const { id } = await lab.client().call('runs.create', { body: { project, name, tags } })
  for (let at = 0; at < metrics.length; at += 1000)
    await lab
      .client()
      .call('runs.log', { params: { run: id }, body: { metrics: metrics.slice(at, at + 1000) } })
  return id
}

/** Checks accessibility and the width on a phone, and takes the screenshot. */
async function inspect(name: string, height: number, shownHeight = height): Promise<void> {
  await page.setViewportSize({ width: 400, height })
  await expect.poll(() => tooWide(page)).toEqual([])
  await page.setViewportSize({ width, height })
  await page.getByRole('heading', { level: 1 }).click()
  expect(await axe(page, name)).toEqual([])
  if (process.env['SCREENSHOTS'])
    await page.screenshot({
      clip: { x: 0, y: 0, width, height: shownHeight },
      path: path.join(import.meta.dirname, `../../../docs/screens/tracking-${name}.png`),
    })
}

/** Drags along the diagonal of an element, between two fractions of its size. */
async function drag(element: Locator, from: number, to: number): Promise<void> {
  await element.scrollIntoViewIfNeeded()
  const box = (await element.boundingBox())!
  await page.mouse.move(box.x + box.width * from, box.y + box.height * from)
  await page.mouse.down()
  await page.mouse.move(box.x + box.width * to, box.y + box.height * to, { steps: 4 })
  await page.mouse.up()
}

async function download(control: Locator): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), control.click()])
  return readFile(await file.path(), 'latin1')
}

describe('tracking in the console', needs.chromium, () => {
  beforeAll(async () => {
    const bin = mlflowBin()
    if (!bin) throw new Error('MLflow could not be installed.')
    lab = await Lab.start({
      agents: 1,
      memory: 4 * 1024 ** 3,
      env: { PATH: `${bin}:${process.env['PATH']}` },
    })
    await train()
    browser = await launch()
    visit = await Visit.open(browser, lab.agents[0]!, {
      viewport: { width, height: 900 },
      reducedMotion: 'reduce',
    })
    visit.expect(notLoggedIn)
    page = visit.page
  }, 900_000)
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })
  afterEach(() => expect(visit.faults).toEqual([]))

  it("opens the run link that MLflow prints, and shows the run's charts, files and model", async () => {
    await visit.goto(/run adam-14 at: \S+(\/mlflow\/\S*#\S+)/.exec(output)![1]!)
    await new LoginPage(page).logIn('admin', password)
    await page.getByText('python train.py --solver adam').waitFor()
    await chart('loss').getByText('val_loss').waitFor()
    await inspect('run', 1200)
    await page.getByText(/^Media \d/).click()
    await page.getByRole('slider', { name: 'Step of layer1/weights' }).press('ArrowLeft')
    await page.getByText('Step 10').waitFor()
    const image = page.getByAltText('layer1/weights')
    await expect.poll(() => image.evaluate((one: { naturalWidth: number }) => one.naturalWidth)).toBe(400)

    await button('Register model').click()
    await page.getByRole('dialog').getByLabel('Name').fill('digits')
    await button('Register model', page.getByRole('dialog')).click()
    await page.getByRole('tab', { name: 'Lineage' }).click()
    await page.locator('main a[href^="/runs/"]').click()
    await page.getByRole('tab', { name: 'Files' }).click()
    await link('report.html').click()
    await page.getByText('<script>alert(1)</script>').waitFor()
    await link('View logs').click()
    await page.getByRole('tab', { name: 'Overview' }).click()
    await chart('val_loss').getByText('25 curves').waitFor()
    await link('adam-1').waitFor()
  })

  it('sorts and filters the runs table, and restores the view from the URL', async () => {
    await visit.goto(/View experiment at: \S+(\/mlflow\/\S*#\S+)/.exec(output)![1]!)
    await chart('val_loss').getByText('50 curves').waitFor()
    await showTable()
    await expect.poll(names).toHaveLength(50)
    await button('Columns').click()
    for (const name of ['val_loss (min)', 'val_loss (last)', 'Started'])
      await page.getByRole('checkbox', { name }).click()
    await button('Close').click()
    await button('val_loss (min)').click()
    const { items } = await lab.client().call('runs.search', { body: {} })
    items.sort((a, b) => Number(a.metrics['val_loss']?.min) - Number(b.metrics['val_loss']?.min))
    await expect.poll(names).toEqual(items.map(({ name }) => name))
    await inspect('table', 900)

    await page.getByLabel('Filter runs').fill("params.solver = 'sgd' AND params.lr > 0.02")
    await expect.poll(names).toHaveLength(10)
    const filtered = await names()
    await page.reload()
    await expect.poll(names).toEqual(filtered)
    visit.expect(/status of 4\d\d.*run-searches/)
    await page.getByLabel('Filter runs').fill('loss < 1')
    await page.getByRole('alert').getByText('Unknown attribute').waitFor()
    await page.getByLabel('Filter runs').fill('SGD 25')
    await expect.poll(names).toEqual(['sgd-25'])
  })

  it('compares the charts and parameters of 50 runs in the console', async () => {
    await visit.goto('/projects')
    await page.getByRole('cell', { name: '50', exact: true }).waitFor()
    await link('admin/digits').click()
    await showTable()
    await button('val_loss').click()
    await expect.poll(async () => (await names()).at(-1)).toBe('sgd-1')
    await button('Compare 50').click()
    await chart('val_loss').getByText('50 curves').waitFor()
    await chart('val_loss').locator('.u-over').hover()
    await chart('val_loss')
      .getByText(/(adam|sgd)-\d+/)
      .waitFor()
    await page.getByLabel('Group by').selectOption('solver')
    await chart('val_loss').getByText('solver=sgd (25)').waitFor()
    await page.getByLabel('X', { exact: true }).selectOption('lr')
    await page.getByRole('rowheader', { name: 'hidden' }).waitFor()
    expect(await page.getByRole('rowheader', { name: 'batch_size' }).count()).toBe(0)
    await inspect('compare', 1620)

    const parallel = page.getByRole('region', { name: 'Parallel coordinates' })
    await drag(parallel.locator('.handle', { hasText: 'lr' }), 0.05, 0.15)
    await expect.poll(() => parallel.locator('.toolbar a').count()).toBe(10)
    await page.getByRole('group', { name: 'Scatter plot' }).getByRole('link').last().click()
    await page.getByRole('heading', { level: 1, name: 'sgd-1' }).waitFor()
  })

  it("shows the charts and images of a project's runs", async () => {
    const viewport = page.viewportSize()!
    await visit.goto('/projects?project=admin/digits')
    await chart('val_loss').getByText('50 curves').waitFor()
    await inspect('project', 900)
    await page.getByLabel('Filter runs').fill("params.hidden = '64'")
    await chart('val_loss').getByText('50 curves').waitFor({ state: 'hidden' })
    await page.getByText(/^Media \d/).click()
    await expect.poll(() => page.getByAltText('layer1/weights').count()).toBeGreaterThan(1)
    await inspect('media', 900, 536)
    await page.setViewportSize(viewport)
  })

  it('a metric chart zooms into a long series, marks NaN values and can be exported', async () => {
    const metrics = Array.from({ length: 5000 }, (_, step) => ({
      key: 'loss',
      step,
      time: 1.7e12 + step * 1000,
      value: step === 4999 ? ('NaN' as const) : Math.exp(-step / 1000) * (2 + Math.sin(step)),
    }))
    await visit.goto(`/runs/${await createRun('long', 'diverged', metrics)}`)
    await chart('loss').getByText('▲ NaN').waitFor()
    await button('Show in full screen').click()
    const dialog = page.getByRole('dialog')
    await dialog.getByLabel('Log scale').check()
    await dialog.getByLabel('Smoothing').fill('0.9')
    await dialog.getByLabel('X axis').selectOption('Elapsed time')
    await dialog.getByText('▲ NaN').waitFor()
    const [reply] = await Promise.all([
      page.waitForResponse('**/run-series'),
      drag(dialog.locator('.u-over'), 0.4, 0.5),
    ])
    const { points } = ((await reply.json()) as { series: [RunSeries] }).series[0]
    expect(points.length).toBeCloseTo(500, -2)
    await dialog.getByText('▲ NaN').waitFor({ state: 'detached' })
    expect(await download(button('Download the plotted points as CSV', dialog))).toContain(
      'diverged,loss,2250,',
    )
    expect(await download(button('Download as PNG', dialog))).toMatch(/^.PNG/)
    await button('Reset zoom', dialog).click()
    await dialog.getByText('▲ NaN').waitFor()
  })

  it('shows new runs of a project live, and paginates, deletes and restores them', async () => {
    await visit.goto('/projects')
    await button('New project').click()
    await page.getByRole('dialog').getByLabel('Name').fill('sweep')
    await button('Save').click()
    await link('admin/sweep').click()
    await page.getByText('mlflow.set_experiment("sweep")').waitFor()
    await showTable()
    const parent = await createRun('sweep', 'parent')
    for (let at = 0; at < 100; at++) await createRun('sweep', `trial-${at}`, [], { [parentTag]: parent })
    await expect.poll(() => page.getByRole('img', { name: 'Nested run' }).count()).toBe(100)
    await button('Next').click()
    await link('parent').click()
    await link('100 runs').click()
    await showTable()
    await page.getByLabel('Select trial-99').check()
    await button('Delete run').click()
    // The run is still running, so it needs the override.
    await page.getByRole('dialog').getByLabel('Delete anyway').check()
    await button('Delete', page.getByRole('dialog')).click()
    await expect.poll(names).toHaveLength(99)
    await new Shell(page).goToOwn('Trash')
    await button('Restore trial-99').click()
    await page.getByText('Restored trial-99').waitFor()
    await page.goBack()
    await expect.poll(names).toHaveLength(100)
  })

  it('moves the selected runs to a new project', async () => {
    await createRun('drafts', 'keeper')
    await visit.goto('/projects?project=admin/drafts')
    await page.getByLabel('Select keeper').check()
    await button('Move').click()
    await page.getByLabel('Destination project').fill('final')
    await button('Move', page.getByRole('dialog')).click()
    await link('keeper').waitFor({ state: 'detached' })
    await visit.goto('/projects?project=admin/final')
    await link('keeper').waitFor()
  })

  it('the page of a tracked run shows why its task failed', async () => {
    const command = `python -c 'import mlflow, os; mlflow.start_run(run_name="crash"); os._exit(3)'`
    await lab.ended((await lab.submit({ name: 'crash', command, resources: 'cpu=1, memory=1Gi' })).id)
    await visit.goto('/mlflow/#/experiments/0')
    await showTable()
    await button('Failure reason').click()
    await page.getByRole('row', { name: /crash Failed.*code 3/ }).waitFor()
    await link('crash').click()
    await page
      .getByRole('region', { name: 'Summary' })
      .getByText(/code 3/)
      .waitFor()
  })

  it('shows the metric charts of a shared experiment whose project is private', async () => {
    const client = lab.client()
    const { id } = await lab.get('grid-sgd')
    await client.call('users.create', { body: { name: 'ben', password } })
    await client.call('experiments.share', {
      params: { experiment: id },
      body: { visibility: 'private', shares: [{ with: 'user:ben', level: 'read' }] },
    })
    const { token } = await client.call('login.create', { body: { user: 'ben', password } })
    const guest = await Visit.open(browser, lab.agents[0]!, { token })
    for (const address of [`/experiments/${id}`, `/experiments/compare?ids=${id}`]) {
      await guest.goto(address)
      await guest.page
        .getByRole('figure', { name: 'val_accuracy' })
        .getByText(/0\.\d+/)
        .waitFor()
    }
    expect(guest.faults).toEqual([])
    await guest.close()
  })

  it('the web console stays usable with 12,000 metric keys', async () => {
    const metrics = Array.from({ length: 24_000 }, (_, at) => ({
      key: `m${at >> 1}`,
      step: at % 2,
      time: at,
      value: at,
    }))
    for (const name of ['a', 'b']) await createRun('wide', name, metrics)
    for (const open of [link('a'), button('Compare 2')]) {
      await visit.goto('/projects?project=admin/wide&view=table')
      await open.click()
      await expect.poll(() => page.getByRole('figure').count()).toBe(12)
      await page.getByLabel('Search by name').fill('m11999')
      await chart('m11999').getByText('24000').first().waitFor()
    }
  })
})
