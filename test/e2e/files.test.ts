// The file browser and the storage page in a real browser, served by a real agent.
import { execFileSync } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser } from 'playwright'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { axe } from './accessible.ts'
import { launch, Visit } from './browser.ts'
import { ExperimentPage } from './pages/experiment.ts'
import { NewExperimentPage } from './pages/new-experiment.ts'

const resources = 'cpu=0.1, memory=256Mi'
const pixel =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=='
const command = `
  mkdir -p checkpoints/step_2 many
  echo weights > checkpoints/step_2/model.txt
  ln -s step_2 checkpoints/latest
  ln -s /etc/passwd outside
  (cd many; seq -w 1 250 | xargs touch)
  cd "$SUBMARINE_OUTPUT"
  printf 'epoch,note\\n1,"good, so far"\\n' > 'a #1 100%?.csv'
  seq 1 100000 > long.txt
  echo ${pixel} | base64 -d > plot.png
  echo '<svg xmlns="http://www.w3.org/2000/svg" onload="console.error(1)"/>' | tee evil.svg > evil.png`

describe('files in the console', needs.chromium, () => {
  let lab: Lab
  let browser: Browser
  let visit: Visit
  let experiment: ExperimentPage
  let id: string

  beforeAll(async () => {
    ;[lab, browser] = await Promise.all([Lab.start({ agents: 1 }), launch()])
    id = (await lab.submit({ name: 'train', command, resources })).id
    await lab.ended(id)
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })
  beforeEach(async () => {
    visit = await Visit.open(browser, lab.agents[0]?.url ?? '', { token: lab.token })
    experiment = new ExperimentPage(visit.page)
  })
  afterEach(async () => {
    const { faults } = visit
    await visit.close()
    expect(faults).toEqual([])
  })

  const link = (name: string) => experiment.main.getByRole('link', { name, exact: true })
  const preview = () => experiment.main.getByRole('region', { name: /^Preview of/ })

  it("the web console browses a job's output directories and symlinks, and downloads a directory", async () => {
    const { main } = experiment
    await visit.goto(`/experiments/${id}?tab=artifacts`)
    await main.getByText('→ /etc/passwd').waitFor()
    expect(await axe(visit.page, 'files')).toEqual([])
    const { name, bytes } = await experiment.download('checkpoints')
    expect(name).toBe('checkpoints.tar')
    expect(execFileSync('tar', ['-t'], { input: bytes, encoding: 'utf8' })).toContain('step_2/model.txt')

    for (const name of ['checkpoints', 'latest', 'model.txt']) await experiment.open(name)
    expect(await preview().innerText()).toContain('weights')
    await link('Files').click()
    await experiment.open('outside')
    await main.getByText('No files here').waitFor()
    await visit.page.goBack()

    await experiment.open('many')
    await link('200').waitFor()
    await main.getByRole('button', { name: 'Next' }).click()
    await link('250').waitFor()
    expect(await link('200').count()).toBe(0)
    await main.getByLabel('Open by name').fill('007')
    await visit.page.keyboard.press('Enter')
    await main.getByText('This file is empty').waitFor()
  })

  it('the web console previews tables, text and images without running scripts embedded in them', async () => {
    const { main } = experiment
    await visit.goto(`/experiments/${id}?tab=artifacts`)
    const show = async (name: string, check: () => Promise<unknown>) => {
      await experiment.open(name)
      await check()
      await link('Files').click()
    }
    await show('a #1 100%?.csv', () => preview().getByRole('cell', { name: 'good, so far' }).waitFor())
    await show('long.txt', async () => {
      await main.getByText('Showing the first 256 KiB').waitFor()
      expect(await preview().locator('pre').textContent()).toHaveLength(256 * 1024)
    })
    const image = main.getByRole('img', { name: 'plot.png' })
    await show('plot.png', () =>
      expect.poll(() => image.evaluate((one: { naturalWidth: number }) => one.naturalWidth)).toBe(1),
    )
    await show('evil.svg', () => preview().getByText('onload=').waitFor())
    await show('evil.png', () => main.getByText('No preview').waitFor())
  })

  it('the web console deletes an output file, and others by pattern', async () => {
    const job = await lab.submit({
      name: 'cleanup',
      command: "touch 'm[1].pt' m1.pt m2.pt notes.txt",
      resources,
    })
    await lab.ended(job.id)
    await visit.goto(`/experiments/${job.id}?tab=artifacts`)
    const dialog = visit.page.getByRole('dialog')
    const confirm = async (name: string) => {
      await dialog.getByText(`cleanup/${name}`).waitFor()
      await dialog.getByRole('button', { name: 'Delete', exact: true }).click()
      await dialog.waitFor({ state: 'detached' })
      await link(name).waitFor({ state: 'detached' })
    }
    await experiment.main.getByRole('button', { name: 'Delete m[1].pt' }).click()
    await confirm('m[1].pt')
    await experiment.main.getByRole('button', { name: 'Delete files' }).click()
    await dialog.getByLabel('Paths or patterns').fill('*.pt')
    await dialog.getByRole('button', { name: 'Show plan' }).click()
    await confirm('m1.pt')
    await link('notes.txt').waitFor()
  })

  it('the web console shows new output files while a task is still running', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'submarine-files-'))
    const gate = join(directory, 'gate')
    const command = `echo 1 > first.txt; until [ -e ${gate} ]; do sleep 0.1; done; echo 2 > second.txt; sleep 600`
    const live = await lab.submit({ name: 'live', command, resources, sync_interval: '2s' })
    await visit.page.clock.install()
    await visit.goto(`/experiments/${live.id}?tab=artifacts`)
    const appears = (name: string) =>
      expect
        .poll(async () => visit.page.clock.fastForward(10_000).then(() => link(name).count()), {
          interval: 500,
          timeout: 60_000,
        })
        .toBe(1)
    await appears('first.txt')
    await writeFile(gate, '')
    await appears('second.txt')
    await experiment.main.getByText('Last saved').waitFor()
    expect(await experiment.state()).toBe('Running')
    await rm(directory, { recursive: true })
  })

  it('the web console submits an experiment with input files, and links to those files', async () => {
    const form = new NewExperimentPage(visit.page)
    await visit.goto('/experiments/new')
    await form.unfold()
    await form.fill({ Name: 'evaluate', Command: 'true', Memory: '64Mi' })
    await form.field('Inputs').selectOption('train')
    await form.fill({ 'Mount path of train': 'model', 'Inputs 1': 'train/checkpoints' })
    await form.main.getByLabel(/^Sync interval/).fill('2 mins')
    await form.submit()
    expect((await lab.get(experiment.id)).spec.sync_interval_seconds).toBe(120)
    await link(`${id}/checkpoints`).first().click()
    await link('step_2').waitFor()
  })

  it('shows storage usage, deletes unused uploads, and leads to the largest directories', async () => {
    const { main, dialog } = experiment
    await lab.client().raw('blobs.create', {}, Buffer.alloc(3 * 1024 ** 2, 1))
    await visit.goto('/storage-usage')
    await main
      .getByRole('table', { name: 'Largest experiments' })
      .getByRole('link', { name: 'train' })
      .waitFor()
    const uploads = main.getByRole('table', { name: 'All users' }).getByRole('cell').nth(1)
    expect(await uploads.innerText()).toBe('3 MiB')
    for (const place of [main, dialog])
      await place.getByRole('button', { name: 'Delete unused uploads' }).click()
    await expect.poll(() => uploads.innerText()).toBe('0 B')

    await link('train').click()
    await link('checkpoints/step_2').click()
    await link('model.txt').waitFor()
  })

  it('shows a changed deletion plan again, and restores from the trash under a new name', async () => {
    const { main, dialog } = experiment
    const client = lab.client()
    const create = (url: string) =>
      client.call('datasets.put', { params: { dataset: 'iris' }, body: { url } })
    visit.expect(/status of 412.*deletions$/, /status of 409.*restore$/)
    await create('https://data.example/1.csv')
    await visit.goto('/datasets')
    await main.getByRole('button', { name: 'Delete admin/iris' }).click()
    await dialog.getByRole('row', { name: /iris admin .*Moves to the trash/ }).waitFor()
    await create('https://data.example/2.csv')
    await dialog.getByRole('button', { name: 'Delete' }).click()
    await dialog.getByText('the plan has changed').waitFor()
    await dialog.getByRole('button', { name: 'Delete' }).click()
    await main.getByText('No datasets').waitFor()

    await create('https://data.example/3.csv')
    await experiment.goToOwn('Trash')
    await main.getByRole('button', { name: 'Restore iris' }).click()
    await dialog.getByLabel('New name').fill('old')
    await dialog.getByRole('button', { name: 'Restore' }).click()
    await main
      .getByRole('button', { name: 'Restore iris', includeHidden: true })
      .waitFor({ state: 'detached' })
    expect(await client.call('datasets.get', { params: { dataset: 'old' } })).toMatchObject({
      url: 'https://data.example/2.csv',
    })
  })
})
