// Tests the console in a real browser against real agents.
import { createHash } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { Browser, Page } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { signalGroup } from '../../agent/node/host/proc.ts'
import { verifyBackup } from '../../agent/recovery/verify.ts'
import { releaseBundle } from '../../agent/api/testing/releases.ts'
import { gitDiffPath } from '../../contract/trees/entry.ts'
import { uploadTree } from '../../contract/trees/upload.ts'
import { type Lab, password } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { axe } from './accessible.ts'
import { launch, notLoggedIn, Visit, type VisitOptions } from './browser.ts'
import { type DemoLab, startDemoLab } from './demo-lab.ts'
import { ExperimentPage } from './pages/experiment.ts'
import { ExperimentsPage } from './pages/experiments.ts'
import { NewExperimentPage } from './pages/new-experiment.ts'
import { NodesPage } from './pages/nodes.ts'
import { Shell } from './pages/shell.ts'
import { LoginPage } from './pages/login.ts'

const soon = { timeout: 30_000, interval: 50 }
const later = { timeout: 90_000, interval: 100 }
const long = (name: string) => ({ name, command: 'sleep 600', resources: 'cpu=0.5, memory=64Mi' })

/** Submits an experiment from the page, as the logged-in user. */
const submitAs = (page: Page, name: string): Promise<string> =>
  page.evaluate(
    async ([body]) => {
      const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: body ?? '' }
      return ((await (await fetch('/api/v2/experiments', init)).json()) as { id: string }).id
    },
    [JSON.stringify(long(name))],
  )

const statusOf = (page: Page, path: string): Promise<number> =>
  page.evaluate(async ([url]) => (await fetch(url ?? '')).status, [path])

describe('the console', needs.chromium, () => {
  let demo: DemoLab
  let lab: Lab
  let browser: Browser
  let visits: Visit[] = []

  beforeAll(async () => {
    demo = await startDemoLab()
    lab = demo.lab
    browser = await launch()
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })
  afterEach(async () => {
    const faults = visits.flatMap((visit) => visit.faults)
    await Promise.all(visits.map((visit) => visit.close()))
    visits = []
    expect(faults).toEqual([])
  })

  async function visit(options: VisitOptions = {}): Promise<Visit> {
    const opened = await Visit.open(browser, lab.agents[0]?.url ?? '', options)
    visits.push(opened)
    return opened
  }

  /** Opens a console page in a window that is logged in as the admin. */
  async function at(path: string, heading?: string): Promise<Visit> {
    const opened = await visit({ token: lab.token })
    await opened.goto(path)
    await new Shell(opened.page).settled(heading)
    return opened
  }

  it('the web console shows the documentation, with images, anchors and search', needs.fullRun, async () => {
    const { page } = await at('/models', 'Models')
    const article = page.getByRole('article')
    const topOf = async (name: string) =>
      Math.abs((await article.getByRole('heading', { name, exact: true }).boundingBox())?.y ?? NaN)
    await page.getByRole('link', { name: 'Help', exact: true }).click()
    await article
      .getByRole('img')
      .first()
      .evaluate((image: { decode(): Promise<void> }) => image.decode())
    expect(await axe(page, 'documentation')).toEqual([])

    await page.getByRole('link', { name: 'Call an endpoint', exact: true }).first().click()
    await article.locator('a[href="/docs/admin/quotas#quotas"]').first().click()
    await expect.poll(() => topOf('Quotas'), soon).toBeLessThan(100)
    await page.reload()
    await expect.poll(() => topOf('Quotas'), soon).toBeLessThan(100)

    await page.getByRole('searchbox').fill('write submitter')
    await article.getByRole('link', { name: /Write a submitter/ }).click()
    await article.getByText('(contract/submitter.ts in the source repository)').waitFor()
    await (await new Shell(page).account()).getByRole('link', { name: 'Documentation' }).click()
    await article.getByRole('link', { name: 'known limitations' }).click()
    await article.locator('a[href="/docs/reference/limits"]').waitFor()
    await page.goBack()
    await article.getByRole('link', { name: 'Concepts', exact: true }).click()
    await article
      .getByRole('img')
      .first()
      .evaluate((image: { decode(): Promise<void> }) => image.decode())

    // Coding assistants have no login.
    const read = async (file: string) => (await fetch(new URL(file, page.url()))).text()
    expect(await read('/SKILL.md')).toContain('name: submarine')
    expect(await read('/llms.txt')).toContain('- [Concepts](/docs/guide/concepts.md)')
    expect(await read('/docs/guide/concepts.md')).toMatch(/^# Concepts\n/)
  })

  it('the web console rejects a wrong password, and keeps a login across reloads until logout', async () => {
    const opened = await visit()
    const { page } = opened
    opened.expect(notLoggedIn, /status of 401.*\/api\/v2\/login$/)
    await opened.goto('/experiments?state=Failed')
    const loginPage = new LoginPage(page)
    await loginPage.logIn('admin', 'wrong')
    await loginPage.problem.waitFor()
    expect(await loginPage.problem.innerText()).toMatch(/Wrong user name or password/)
    await loginPage.logIn('admin', password)

    const experiments = new ExperimentsPage(page)
    await experiments.settled('Experiments')
    expect((await experiments.filters()).state).toBe('Failed')
    await page.reload()
    await experiments.settled('Experiments')
    await experiments.logOut()
    await loginPage.heading.waitFor()
    await page.reload()
    await loginPage.heading.waitFor()
    expect(await page.context().cookies()).toEqual([])
  })

  it("makes new users choose a password, and hides another user's experiment until shared", async () => {
    const users = ['ana', 'ben'] as const
    const windows = await Promise.all(
      users.map(async (name) => {
        const { one_time_password } = await lab.client().call('users.create', { body: { name } })
        const opened = await visit()
        opened.expect(notLoggedIn, /status of 40[34].*\/api\/v2\//)
        await opened.goto('/experiments')
        const loginPage = new LoginPage(opened.page)
        await loginPage.logIn(name, one_time_password ?? '')
        await loginPage.choose(`the own password of ${name}`)
        const list = new ExperimentsPage(opened.page)
        await list.settled('Experiments')
        return { opened, list }
      }),
    )
    const [ana, ben] = windows
    if (!ana || !ben) throw new Error('expected two windows')
    const id = await submitAs(ana.opened.page, 'of-ana')
    await expect.poll(() => ana.list.names(), soon).toEqual(['of-ana'])
    for (const path of ['', '/logs', '/metrics', '/artifacts', '/events', '/explanation'])
      expect(await statusOf(ben.opened.page, `/api/v2/experiments/${id}${path}`), path).toBe(404)
    expect(await ben.list.names()).toEqual([])
    const share = (visibility: 'everyone' | 'private') =>
      lab.client().call('experiments.share', { params: { experiment: id }, body: { visibility } })
    await share('everyone')
    await expect.poll(() => ben.list.names(), soon).toEqual(['of-ana'])
    await share('private')
    await expect.poll(() => ben.list.names(), soon).toEqual([])
    await lab.client().call('experiments.stop', { params: { experiment: id } })
    await lab.ended(id)
    await lab.client().call('experiments.delete', { params: { experiment: id } })
  })

  it('shows the live resource usage of three nodes', async () => {
    const { page } = await at('/')
    const nodes = new NodesPage(page)
    await nodes.go('Nodes')
    await nodes.settled('Nodes')
    expect(await nodes.states()).toEqual({ 'host-1': 'Ready', 'host-2': 'Ready', 'host-3': 'Ready' })
    expect(await nodes.foot.innerText()).toContain('3 of 3 nodes ready')
    for (const name of ['host-1', 'host-2', 'host-3']) {
      await expect
        .poll(() => nodes.bars(name), soon)
        .toMatchObject({
          texts: Array(3).fill(expect.stringMatching(/^\d+%$/)),
        })
      const { widths } = await nodes.bars(name)
      expect(widths).toHaveLength(3)
      await expect.poll(async () => (await nodes.bars(name)).widths, soon).not.toEqual(widths)
    }
  })

  it(
    'the experiment form uploads a code directory, and skips unchanged files the second time',
    needs.fullRun,
    async () => {
      const project = join(lab.folder, 'project')
      await mkdir(join(project, 'lib'), { recursive: true })
      await writeFile(join(project, 'lib/größe %0A.txt'), 'from the browser\n')
      await writeFile(join(project, 'empty'), '')
      await writeFile(join(project, 'large'), Buffer.alloc(9 * 1024 ** 2, 'weights'))
      const sent: number[] = []
      for (const name of ['first', 'second']) {
        const { page } = await at('/experiments/new')
        let blobs = 0
        page.on(
          'request',
          (request) => void (blobs += Number(/\/blobs\?|\/uploads\/\w+\?/.test(request.url()))),
        )
        const form = new NewExperimentPage(page)
        await form.unfold()
        await form.fill({ Name: name, Command: 'cat empty lib/*%0A.txt', CPU: '0.5', Memory: '64Mi' })
        await page.locator('input[webkitdirectory]').setInputFiles(project)
        await page.locator('main b').getByText('project').waitFor()
        await form.submit()
        const { id } = await lab.ended(page.url().split('/').at(-1) ?? '')
        expect(await lab.logOf(id)).toContainEqual(expect.stringContaining('from the browser'))
        sent.push(blobs)
      }
      // The small files are one pack, and the large file has two parts.
      expect(sent).toEqual([3, 0])
    },
  )

  it("shows the git commit and the uncommitted changes of an experiment's code", needs.fullRun, async () => {
    const client = lab.client()
    const diff = Buffer.from('-lr = 1\n+lr = 2\n')
    const { sha256: upload } = await uploadTree({
      client,
      entries: [{ path: gitDiffPath, type: 'file', mode: 0o644, mtime_us: 0, bytes: diff.length }],
      read: () => Readable.from([diff]),
      createHash: () => createHash('sha256'),
      open: () => expect.unreachable(),
      crc32: () => 0,
      bodyOf: (part) => new Blob([part]),
      sendBlob: ({ pieces }) => client.raw('blobs.create', {}, new Blob(pieces)),
      onProgress: () => undefined,
    })
    const code = { upload, git: { commit: 'c0ffee', dirty: true } }
    const { id } = await lab.submit({ ...long('changed'), command: 'true', code })
    const { page } = await at(`/experiments/${id}?tab=spec`)
    await page.getByText('Git commit c0ffee').waitFor()
    await page.getByText('+lr = 2').waitFor()
    await page.getByRole('link', { name: '.submarine', exact: true }).click()
    await page.getByRole('link', { name: 'git.diff', exact: true }).click()
    await expect.poll(() => page.getByText('+lr = 2').count(), soon).toBe(2)
    await new ExperimentPage(page).editAndRunAgain()
    await expect.poll(() => page.getByLabel('Use the same image').isChecked(), soon).toBe(true)
  })

  it('the web console submits the demo experiment and shows its log, charts, files and events', async () => {
    const { page } = await at('/experiments', 'Experiments')
    await page.locator('main header').getByRole('link', { name: 'New experiment' }).click()
    const form = new NewExperimentPage(page)
    await form.fillDemo()
    await expect.poll(() => form.field('Name').inputValue(), soon).toBe('penguins')
    expect(await form.field('Command').inputValue()).toMatch(/train\.(py|mjs)/)
    expect(await form.field('CPU').inputValue()).toBe('0.5')
    await form.submit()
    const experiment = new ExperimentPage(page)
    await experiment.toasts.getByText('Submitted penguins').waitFor()
    await experiment.settled('penguins')
    // The task is paused while a tab loads, so that it cannot finish first on a slow machine.
    const signalTasks = async (signal: NodeJS.Signals) => {
      for (const agent of lab.agents) for (const { pid } of await agent.processes()) signalGroup(pid, signal)
    }

    await signalTasks('SIGSTOP')
    await experiment.tab('Log')
    await signalTasks('SIGCONT')
    await expect.poll(() => experiment.lines(), soon).toBeGreaterThan(2)
    const lines = await experiment.lines()
    await expect.poll(() => experiment.lines(), soon).toBeGreaterThan(lines)
    expect(await experiment.state()).toBe('Running')

    await expect.poll(() => experiment.lines(), soon).toBeGreaterThan(5)
    await signalTasks('SIGSTOP')
    await experiment.tab('Overview')
    await expect.poll(() => experiment.charts.count(), soon).toBe(2)
    const before = await experiment.chart('loss')
    await signalTasks('SIGCONT')
    await expect.poll(async () => (await experiment.chart('loss')).last, soon).toBeLessThan(before.last)
    await expect.poll(async () => (await experiment.chart('loss')).drawn).not.toBe(before.drawn)
    expect(await experiment.state()).toBe('Running')

    await expect.poll(() => experiment.state(), later).toBe('Succeeded')
    await expect.poll(async () => (await experiment.chart('accuracy')).last, soon).toBeGreaterThan(0.9)

    const artifacts = await experiment.tab('Files')
    await artifacts.getByRole('link', { name: 'model.json', exact: true }).waitFor()
    await artifacts.getByText('2 replicas').waitFor()
    const downloaded = await experiment.download('model.json')
    expect(downloaded.name).toBe('model.json')
    await experiment.open('model.json')
    expect(downloaded.sha256).toBe(await experiment.digest())
    expect(JSON.parse(downloaded.bytes.toString())).toBeTypeOf('object')

    const events = await experiment.tab('Events')
    await expect.poll(() => events.innerText(), soon).toMatch(/running/i)
    expect(await events.getByRole('listitem').count()).toBeGreaterThan(2)
    const spec = await experiment.tab('Spec')
    expect(await spec.innerText()).toContain('name: penguins')
  })

  it(
    'stops, reruns, clones, deletes and restores an experiment, and extends its time limit',
    needs.fullRun,
    async () => {
      const { id } = await lab.submit({ ...long('sleeper'), retries: 2, grace: '2s', timeout: '1h' })
      const opened = await at(`/experiments/${id}`, 'sleeper')
      const { page } = opened
      const experiment = new ExperimentPage(page)
      await expect.poll(() => experiment.state(), soon).toBe('Running')
      await experiment.stop()
      await expect.poll(() => experiment.state(), later).toBe('Stopped')

      const main = page.getByRole('main')
      const form = new NewExperimentPage(page)
      await experiment.editAndRunAgain()
      await expect.poll(() => form.field('Name').inputValue(), soon).toBe('sleeper')
      await form.submit()
      const second = experiment.id
      expect(second).not.toBe(id)
      await experiment.more()
      await main.getByRole('button', { name: 'Extend time limit' }).click()
      await page.getByRole('dialog').getByLabel('Additional time').fill('30 mins')
      await page.getByRole('dialog').getByRole('button', { name: 'Extend time limit' }).click()
      await expect.poll(async () => (await lab.get(second)).limit_seconds, soon).toBe(5400)
      await lab.client().call('experiments.stop', { params: { experiment: second } })
      await expect.poll(() => experiment.state(), later).toBe('Stopped')

      await experiment.editAndRunAgain()
      await expect.poll(() => form.field('Name').inputValue(), soon).toBe('sleeper')
      expect(await form.field('Command').inputValue()).toBe('sleep 600')
      expect(await form.field('Memory').inputValue()).toBe('64Mi')
      expect(await form.field('Retries').inputValue()).toBe('2')
      await form.unfold()
      await form.fill({
        Name: 'sleeper-2',
        Command: 'echo cloned',
        'Task array': '1-2%1',
        'Time limit': '10 mins',
      })
      await form.field('Priority').selectOption('high')
      // The YAML is open, because the form has no field for the grace period.
      await form.main.getByText('array: 1-2%1').waitFor()
      await form.submit()
      await experiment.settled('sleeper-2')
      const copy = experiment.id
      expect(copy).not.toBe(id)
      // Settings without a form field are cloned too.
      expect(await lab.get(copy)).toMatchObject({
        limit_seconds: 600,
        spec: {
          priority: 'high',
          grace_seconds: 2,
          retries: { limit: 2 },
          array: { indices: [1, 2], limit: 1 },
        },
      })
      await expect.poll(() => experiment.state(), later).toBe('Succeeded')

      // The watch stream can report the deletion before its response arrives.
      opened.expect(new RegExp(`status of 404.*${copy}`))
      await experiment.delete()
      await experiment.settled('Experiments')
      await expect.poll(() => new ExperimentsPage(page).names(), soon).not.toContain('sleeper-2')
      await expect(lab.get(copy)).rejects.toMatchObject({ code: 'not_found' })
      expect((await lab.get(id)).state).toBe('Stopped')

      await experiment.goToOwn('Trash')
      const restore = main.getByRole('button', { name: 'Restore sleeper-2' })
      await restore.click()
      await restore.waitFor({ state: 'detached' })
      await experiment.go('Experiments')
      await expect.poll(() => new ExperimentsPage(page).names(), soon).toContain('sleeper-2')
    },
  )

  it("shows why a task's previous attempts ended, and links to their logs", async () => {
    const command = 'echo "try $SUBMARINE_ATTEMPT"; [ $SUBMARINE_ATTEMPT = 2 ] || exit 3'
    const { id } = await lab.submit({ ...long('twice'), command, retries: { limit: 1, backoff: '1s' } })
    const { page } = await at(`/experiments/${id}`, 'twice')
    await expect.poll(() => new ExperimentPage(page).state(), later).toBe('Succeeded')
    const earlier = page.getByRole('table', { name: 'Previous attempts' })
    expect(await earlier.innerText()).toMatch(/Exited with code 3/)
    await earlier.getByRole('link', { name: '1 (log)' }).click()
    await page.getByRole('tabpanel', { name: 'Log' }).getByText('try 1').waitFor()
  })

  it(
    "the web console's log viewer redraws a progress bar in place and filters lines",
    needs.fullRun,
    async () => {
      const command = `echo first; i=0; while :; do i=$((i+1)); printf '\\rstep %s.' $i >&2; sleep 0.2; done`
      const { id } = await lab.submit({ ...long('bar'), command })
      const { page } = await at(`/experiments/${id}?tab=log`, 'bar')
      const log = page.getByRole('tabpanel', { name: 'Log' })
      const bar = log.getByText(/step \d+/)
      const shown = await bar.innerText()
      await expect.poll(() => bar.innerText(), soon).not.toBe(shown)
      expect(await bar.count()).toBe(1)
      const filter = async (label: string, text: string) => {
        await log.getByLabel(label).fill(text)
        await log.getByLabel(label).press('Enter')
      }
      await filter('Only lines that contain', 'FIRST')
      await bar.waitFor({ state: 'detached' })
      await log.getByText('first', { exact: true }).waitFor()
      await filter('Since', '2999-01-01 12:00')
      await log.getByText('No lines match the filter.').waitFor()
      await lab.client().call('experiments.stop', { params: { experiment: id } })
      await lab.ended(id)
    },
  )

  it(
    "edits an experiment's description and tags, and deletes several experiments at once",
    needs.fullRun,
    async () => {
      const ids: string[] = []
      for (const name of ['note-1', 'note-2']) {
        const { id } = await lab.submit({ ...long(name), command: 'true', tags: ['from-spec'] })
        await lab.ended(id)
        ids.push(id)
      }
      const [first = ''] = ids
      const { page } = await at(`/experiments/${first}`, 'note-1')
      const main = page.getByRole('main')
      const dialog = page.getByRole('dialog')
      const edit = main.getByRole('button', { name: /^(Add|Edit) description/ })
      await edit.click()
      await dialog.getByLabel('Description').fill('The one with\nmore data')
      await dialog.getByLabel('Tags').fill('=1e-3')
      await dialog.getByText(/expected KEY=VALUE/).waitFor()
      await dialog.getByLabel('Tags').fill('lr=1e-3\nbest=no')
      // A concurrent change to the tags is preserved.
      await lab
        .client()
        .call('experiments.edit', { params: { experiment: first }, body: { tags: { by: 'ana' } } })
      await dialog.getByRole('button', { name: 'Save' }).click()
      await main.getByText('lr=1e-3').waitFor()
      await main.getByText('by=ana').waitFor()
      await main.getByText(/The one with\s+more data/).waitFor()
      await edit.click()
      await dialog.getByLabel('Tags').fill('by=ana\nbest=yes')
      // Descriptions cannot be merged, so the dialog warns about a concurrent change.
      await dialog.getByLabel('Description').fill('Mine')
      await lab
        .client()
        .call('experiments.edit', { params: { experiment: first }, body: { description: 'Theirs' } })
      await dialog.getByText(/changed the description to “Theirs”/).waitFor()
      await dialog.getByLabel('Description').fill('The one with\nmore data')
      await dialog.getByRole('button', { name: 'Save' }).click()
      await main.getByText('best=yes').waitFor()
      expect(await lab.get(first)).toMatchObject({
        description: 'Theirs',
        tags: { by: 'ana', best: 'yes' },
        spec: { tags: ['from-spec'] },
      })

      const list = new ExperimentsPage(page)
      await list.go('Experiments')
      await main.getByRole('row', { name: 'note-1' }).getByText('by=ana').waitFor()
      for (const name of ['note-1', 'note-2'])
        await main.getByRole('checkbox', { name: `Select ${name}` }).check()
      await main.getByRole('button', { name: 'Delete 2' }).click()
      await dialog.getByRole('row', { name: /note-2.*admin.*Moves to the trash/ }).waitFor()
      await dialog.getByRole('button', { name: 'Delete' }).click()
      await expect
        .poll(async () => (await list.names()).filter((name) => name.startsWith('note-')), soon)
        .toEqual([])
      for (const id of ids) await expect(lab.get(id)).rejects.toMatchObject({ code: 'not_found' })
    },
  )

  it('compares the parameters, best metrics and charts of experiments', needs.fullRun, async () => {
    const losses = { 'lr-low': [3, 2, 1], 'lr-high': [3, 2.5, 2.8] }
    const ids: string[] = []
    for (const [name, values] of Object.entries(losses)) {
      const { id } = await lab.submit({
        ...long(name),
        command: `sleep 600 # --lr ${values.length + ids.length}`,
      })
      ids.push(id)
      await expect.poll(async () => (await lab.get(id)).state, soon).toBe('Running')
      const points = values.map((value, step) => ({ key: 'loss', value, step }))
      await lab.client().call('experiments.log_metrics', { params: { experiment: id }, body: { points } })
    }
    const opened = await at('/experiments?q=lr-', 'Experiments')
    const { page } = opened
    const main = page.getByRole('main')
    // The list shows the latest metric of a running experiment.
    await main.getByRole('row', { name: 'lr-high' }).getByRole('cell', { name: '2.8', exact: true }).waitFor()
    for (const name of Object.keys(losses))
      await main.getByRole('checkbox', { name: `Select ${name}` }).check()
    await main.getByRole('button', { name: 'Compare 2' }).click()
    const row = (name: string) => main.getByRole('row').filter({ hasText: name })
    const cells = async (name: string) => (await row(name).getByRole('cell').allInnerTexts()).join(' ')
    await expect.poll(() => cells('--lr'), soon).toBe('4 3')
    await expect.poll(() => cells('loss'), soon).toMatch(/2\.5.*last 2\.8.*1\s+best/s)
    await main.getByRole('figure', { name: 'loss' }).waitFor()
    expect(await row('resources.cpu').count()).toBe(0)
    await main.getByRole('button', { name: 'Use lr-low as baseline' }).click()
    await expect.poll(() => cells('loss'), soon).toMatch(/2\.5\s+\+1\.5 \(\+150%\)/)
    const wide = await row('--lr').getByRole('cell').first().boundingBox()
    expect(wide?.width).toBeGreaterThan(150)
    await main.getByText('All rows').click()
    await row('resources.cpu').waitFor()
    // The view is stored in the URL, so that it can be shared.
    await page.reload()
    await row('resources.cpu').waitFor()

    opened.expect(/status of 404.*\/experiments\/exp-gone/)
    await opened.goto(`/experiments/compare?ids=${ids.join(',')},exp-gone`)
    const missing = main.getByRole('alert')
    await missing.getByText('Experiment exp-gone not found.').waitFor()
    expect(await missing.innerText()).not.toContain('not_found')
    await missing.getByRole('button', { name: 'Remove exp-gone' }).click()
    await missing.waitFor({ state: 'detached' })
    for (const id of ids) await lab.client().call('experiments.stop', { params: { experiment: id } })
  })

  it('shows field errors and server-side errors in the experiment form', needs.fullRun, async () => {
    const opened = await at('/experiments/new', 'New experiment')
    const { page } = opened
    const form = new NewExperimentPage(page)
    await form.unfold()
    await form.fill({ Name: 'a b', CPU: '-1', Command: 'true' })
    await form.submitButton.click()
    await expect.poll(() => form.errorAt('Name'), soon).toMatch(/letters, digits/)
    expect(await form.errorAt('CPU')).toMatch(/CPUs such as 4, 0\.5 or 500m/)
    expect(await form.errorAt('Command')).toBeUndefined()
    // The input is preserved, and the first invalid field has the focus.
    expect(await form.field('Name').inputValue()).toBe('a b')
    expect(await page.locator(':focus').inputValue()).toBe('a b')

    // The form may also do a dry run of its own before the click.
    opened.expect(/status of 422.*\/api\/v2\/experiments(\?dry_run=1)?$/)
    await form.fill({ Name: 'greedy', CPU: '64' })
    await form.submitButton.click()
    await expect
      .poll(() => form.main.getByRole('alert').allInnerTexts(), soon)
      .toMatchObject([expect.stringMatching(/^Unschedulable: .*CPU/)])
    expect(await form.main.getByRole('alert').innerText()).not.toContain('`')
    expect(page.url()).toMatch(/\/experiments\/new$/)
  })

  it(
    'retains a draft experiment, and disables the form fields while its YAML is invalid',
    needs.fullRun,
    async () => {
      const { page } = await at('/experiments/new', 'New experiment')
      const form = new NewExperimentPage(page)
      const name = form.field('Name')
      await form.fill({ Name: 'half-done', Command: 'true' })
      await form.go('Experiments')
      await form.main.locator('header').getByRole('link', { name: 'New experiment' }).click()
      await expect.poll(() => name.inputValue(), soon).toBe('half-done')

      await form.main.getByRole('button', { name: 'YAML', exact: true }).click()
      const write = async (text: string) => {
        await form.main.getByRole('textbox', { name: 'Spec as YAML' }).click()
        await page.keyboard.press('Control+A')
        await page.keyboard.insertText(text)
      }
      await write('name: [')
      await expect.poll(() => name.isDisabled(), soon).toBe(true)
      await write('name: better\ncommand: sleep 1')
      await expect.poll(() => name.inputValue(), soon).toBe('better')
      expect(await name.isDisabled()).toBe(false)
      await form.main.getByRole('button', { name: 'Discard draft' }).click()
      await expect.poll(() => name.inputValue(), soon).toBe('')
    },
  )

  it('the web console retains list filters across back and forward navigation', needs.fullRun, async () => {
    const ended = await lab.submit({ ...long('gone-well'), command: 'true' })
    const failed = await lab.submit({ ...long('gone-wrong'), command: 'exit 3' })
    await lab.ended(ended.id)
    await lab.ended(failed.id)
    const { page } = await at('/experiments', 'Experiments')
    const list = new ExperimentsPage(page)
    await list.filter('Failed')
    await list.search('gone')
    await expect.poll(() => list.names(), soon).toEqual(['gone-wrong'])
    await list.open('gone-wrong')
    await page.goBack()
    await list.settled('Experiments')
    expect(await list.filters()).toEqual({ state: 'Failed', text: 'gone' })
    expect(await list.names()).toEqual(['gone-wrong'])
    await page.goForward()
    await new ExperimentPage(page).settled('gone-wrong')
    expect(await page.locator('main').innerText()).toContain('Exited with code 3')
    // Each tab change adds a history entry.
    await new ExperimentPage(page).tab('Spec')
    await page.goBack()
    await page.getByRole('tabpanel', { name: 'Overview' }).waitFor()
    await page.goBack()
    await list.settled('Experiments')
    expect(await list.filters()).toEqual({ state: 'Failed', text: 'gone' })
  })

  it('detects CSP violations, cross-origin requests and uncaught errors in the test browser', async () => {
    const opened = await at('/')
    await opened.page.evaluate(
      `document.body.append(Object.assign(new Image(), { src: 'http://elsewhere.example/pixel.png' }))`,
    )
    await expect.poll(() => opened.faults.join('\n'), soon).toMatch(/policy violated: img-src/)
    await opened.page.goto(`${lab.agents[1]?.url}/icon.svg`)
    expect(opened.faults.join('\n')).toContain(`request to elsewhere: ${lab.agents[1]?.url}/icon.svg`)
    await opened.page.evaluate(`setTimeout(() => { throw new Error('on purpose') })`)
    await expect.poll(() => opened.faults.join('\n'), soon).toMatch(/uncaught: Error: on purpose/)
    opened.expect(/./)
  })

  it('the web console schedules full backups, and shows their result', needs.fullRun, async () => {
    await lab
      .client()
      .call('storages.put', { params: { storage: 'share' }, body: { type: 'nfs', url: lab.folder } })
    const { page } = await at('/backups', 'Backups')
    const dialog = page.getByRole('dialog')
    await page.getByRole('button', { name: 'Back up to a storage' }).click()
    await dialog.getByLabel('Destination').fill('nfs://share/backups')
    await dialog.getByLabel('Passphrase', { exact: true }).fill('a long passphrase')
    await dialog.getByLabel('Confirm passphrase').fill('a long passphrase')
    await dialog.getByRole('button', { name: 'Save' }).click()
    await page.getByText('Last success:').waitFor(later)
    await page.getByRole('button', { name: 'Remove backup schedule' }).click()
    await dialog.getByRole('button', { name: 'Remove backup schedule' }).click()
    await page.getByText('nfs://share/backups').waitFor({ state: 'detached' })
    await lab.client().call('storages.delete', { params: { storage: 'share' } })
  })

  it(
    'the web console downloads a valid backup, and explains why it rejects an upgrade package',
    needs.fullRun,
    async () => {
      const opened = await at('/backups', 'Backups')
      const { page } = opened
      const dialog = page.getByRole('dialog')
      await page.getByRole('button', { name: 'Download backup' }).click()
      await dialog.getByLabel('Passphrase', { exact: true }).fill('a long passphrase')
      await dialog.getByLabel('Confirm passphrase').fill('a long passphrase')
      const [file] = await Promise.all([
        page.waitForEvent('download', later),
        dialog.getByRole('button', { name: 'Download' }).click(),
      ])
      const { contents } = await verifyBackup(await file.path(), 'a long passphrase')
      expect(contents).toMatchObject({ nodes: 3 })
      await page.getByText(/Last backup: .* by admin/).waitFor()

      // The agents in these tests have no release signing key.
      opened.expect(/status of 4\d\d/)
      await new Shell(page).go('Settings', 'Upgrades')
      await page.getByRole('button', { name: 'Import release' }).click()
      const upload = { mimeType: 'application/x-tar', buffer: releaseBundle() }
      await dialog.getByLabel('File').setInputFiles({ name: 'release.tar', ...upload })
      await dialog.getByRole('button', { name: 'Import' }).click()
      await dialog.locator('.message', { hasText: 'key' }).waitFor()
    },
  )

  // The remaining tests come last, because they drain and kill agents.
  it('cordons, renames and drains a node, and shows the resulting events', needs.fullRun, async () => {
    const { page } = await at('/nodes/host-3', 'host-3')
    const agentLog = page.getByRole('region', { name: 'Agent log' })
    await agentLog
      .getByText(/^(INFO|WARN) /)
      .first()
      .waitFor()
    const button = (name: string) => page.getByRole('main').getByRole('button', { name, exact: true })
    await button('Cordon').click()
    await page.getByText(/Cordoned by admin at .*accepts no new tasks/).waitFor()
    await button('Uncordon').click()
    await button('Cordon').waitFor()

    const dialog = page.getByRole('dialog')
    await button('Edit').click()
    await dialog.getByLabel('Name').fill('gpu-3')
    await dialog.getByLabel('Labels').fill('fast')
    await dialog.getByText(/not in key=value format/).waitFor()
    await dialog.getByLabel('Labels').fill('zone=a')
    await dialog.getByRole('button', { name: 'Save' }).click()
    await page.getByRole('heading', { name: 'gpu-3' }).waitFor()
    await page.getByText('zone=a').waitFor()
    expect(new URL(page.url()).pathname).toBe('/nodes/gpu-3')
    await lab.client().call('nodes.edit', { params: { node: 'gpu-3' }, body: { name: 'host-3' } })
    await page.getByRole('heading', { name: 'host-3' }).waitFor()

    await button('Drain').click()
    await dialog.getByLabel('Deadline').fill('soon')
    await dialog.getByText(/expected a duration/).waitFor()
    expect(await dialog.getByRole('button', { name: 'Drain' }).isDisabled()).toBe(true)
    await dialog.getByLabel('Deadline').fill('2h')
    await dialog.getByLabel('Reason').fill('new fans')
    await dialog.getByRole('button', { name: 'Drain' }).click()
    await page.getByText(/Drain started by admin at .*new fans/).waitFor()
    await new NodesPage(page).go('Nodes')
    await page
      .getByRole('main')
      .getByText(/drain(ing|ed)/)
      .waitFor()
    expect((await lab.client().call('nodes.get', { params: { node: 'host-3' } })).cordon).toMatchObject({
      by: 'admin',
      reason: 'new fans',
    })
    await lab.client().call('nodes.uncordon', { params: { node: 'host-3' } })
    await page
      .getByRole('main')
      .getByText(/drain(ing|ed)/)
      .waitFor({ state: 'detached' })

    await page.getByRole('link', { name: 'host-3' }).click()
    await page.getByRole('link', { name: 'View node events' }).click()
    const events = page.getByRole('main').getByRole('listitem')
    await events.filter({ hasText: 'new fans' }).first().waitFor()
    // An event can name two nodes, as that of a new leader does.
    expect(await events.filter({ hasText: 'host-1', hasNotText: 'host-3' }).allInnerTexts()).toEqual([])
    await events.filter({ hasText: 'admin cordoned' }).first().waitFor()
    await page.getByRole('searchbox').fill('host-3 node.draining')
    await expect.poll(() => events.filter({ hasText: 'admin cordoned' }).count(), soon).toBe(0)
    await events.filter({ hasText: 'new fans' }).first().waitFor()
    await page.getByRole('searchbox').fill('no such event')
    await page.getByText('No matching events').waitFor()
  })

  it(
    'shows pending jobs with their reasons, and edits queues, quotas and reservations',
    needs.fullRun,
    async () => {
      const { id } = await lab.submit({
        ...long('needs-all'),
        resources: 'cpu=1, memory=64Mi',
        queue: 'default',
      })
      const opened = await at('/queue', 'Pending')
      const { page } = opened
      opened.expect(/status of 400.*\/queues\/night$/)
      const main = page.getByRole('main')
      const shell = new Shell(page)
      const api = lab.client()
      await api.call('experiments.stop', { params: { experiment: id } })

      await shell.go('GPUs', 'Queues')
      await main.getByRole('button', { name: 'Close queue default' }).click()
      await page.getByRole('dialog').getByRole('button', { name: 'Close queue' }).click()
      await main.getByText('closed', { exact: true }).waitFor()
      const submission = lab.submit(long('too-late'))
      await expect(submission).rejects.toMatchObject({
        errors: [{ pointer: '/queue', message: expect.stringContaining('default') as string }],
      })
      await main.getByRole('button', { name: 'Open queue default' }).click()
      await main.getByText('closed', { exact: true }).waitFor({ state: 'detached' })
      await main.getByRole('button', { name: 'New queue' }).click()
      await page.getByRole('dialog').getByLabel('Name').fill('night')
      await page.getByRole('dialog').getByLabel('Maximum priority').selectOption('low')
      await page.getByRole('dialog').getByLabel('Maximum time limit').fill('12h')
      await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
      // The default priority exceeds the maximum. The dialog shows the error and preserves the input.
      await page.getByRole('alert').getByText('maximum priority').waitFor()
      await page.getByRole('dialog').getByLabel('Default priority').selectOption('low')
      await page.getByRole('dialog').getByLabel('Nodes').fill('arch = x64')
      await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
      const night = main.getByRole('row').filter({ hasText: 'night' })
      await night.getByText('arch = x64').waitFor()
      await night.getByText('12h').waitFor()
      await night.getByRole('button', { name: 'Delete' }).click()
      await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
      await night.waitFor({ state: 'detached' })

      await shell.go('Users', 'Quotas')
      await main.getByRole('button', { name: 'New quota' }).click()
      const dialog = page.getByRole('dialog')
      await dialog.getByLabel('Applies to').selectOption('user:admin')
      await shell.unfold()
      await dialog.getByLabel('Concurrent experiments').fill('1')
      await dialog.getByLabel('Memory').fill('64Gi')
      await dialog.getByRole('button', { name: 'Save' }).click()
      await main.getByRole('row').getByText('admin', { exact: true }).waitFor()
      const first = await lab.submit(long('within-quota'))
      const held = await lab.submit(long('over-quota'))
      await shell.go('GPUs', 'Pending')
      const row = main.getByRole('row').filter({ hasText: 'over-quota' })
      await row.waitFor()
      await expect.poll(() => row.innerText(), soon).toMatch(/quota/i)
      await row.getByRole('link').click()
      const reasons = main.getByRole('region', { name: 'Pending reason' })
      await reasons.getByText('Details').click()
      await reasons
        .getByText(/Quota exceeded: user admin/)
        .first()
        .waitFor()
      await main.getByText(/Queue position: 1\b/).waitFor()
      await page.goBack()
      await shell.go('Users', 'Quotas')
      await main.getByRole('button', { name: 'Delete' }).click()
      await dialog.getByRole('button', { name: 'Delete' }).click()
      await main.getByText('No quotas').waitFor()
      await lab.until(held.id, ({ state }) => state === 'Running')
      for (const one of [first, held]) await api.call('experiments.stop', { params: { experiment: one.id } })

      await shell.go('GPUs', 'Reservations')
      await main.getByRole('button', { name: 'New reservation' }).click()
      await dialog.getByLabel('Name').fill('course')
      await dialog.getByLabel('Reserved for').selectOption('user:admin')
      await dialog.getByLabel('Nodes').selectOption({ label: 'host-3' })
      await dialog.getByLabel('Start time').fill('2090-01-01T08:00')
      await dialog.getByLabel('End time').fill('2090-01-02T08:00')
      await dialog.getByRole('button', { name: 'Save' }).click()
      await main.getByRole('row').filter({ hasText: 'course' }).getByText('host-3').waitFor()
      await main.getByRole('button', { name: 'Delete' }).click()
      await dialog.getByRole('button', { name: 'Delete' }).click()
      await main.getByText('No reservations').waitFor()

      await shell.go('GPUs', 'Usage')
      await main.getByRole('row').filter({ hasText: 'admin' }).waitFor()
    },
  )

  it(
    'the web console shows an unreachable node, the loss of the leader and the recovery',
    needs.fullRun,
    async () => {
      const [, second, third] = lab.agents
      const opened = await at('/nodes', 'Nodes')
      const nodes = new NodesPage(opened.page)
      await second?.kill()
      await expect.poll(async () => (await nodes.states())['host-2'], soon).toBe('Not responding')
      await expect.poll(async () => (await nodes.states())['host-2'], soon).toBe('Unreachable')
      expect(await nodes.states()).toMatchObject({ 'host-1': 'Ready', 'host-3': 'Ready' })
      expect((await nodes.bars('host-2')).widths).toEqual([])
      expect(await nodes.banner.count()).toBe(0)

      await third?.kill()
      await nodes.banner.waitFor()
      expect(await nodes.banner.innerText()).toMatch(/no leader.*may be stale \(last updated \d+s ago/is)
      await expect
        .poll(() => nodes.banner.innerText(), soon)
        .toMatch(/Unreachable voters: host-2 \(last seen \S+ ago\), host-3 \(last seen/)
      await expect.poll(() => nodes.foot.innerText(), soon).toContain('may be stale')
      await nodes.go('Experiments')
      await expect.poll(() => new ExperimentsPage(opened.page).names(), soon).toContain('sleeper')

      await Promise.all([second?.start([], demo.env), third?.start([], demo.env)])
      await nodes.banner.waitFor({ state: 'detached' })
      await nodes.go('Nodes')
      await expect
        .poll(() => nodes.states(), later)
        .toEqual({
          'host-1': 'Ready',
          'host-2': 'Ready',
          'host-3': 'Ready',
        })
      await expect.poll(() => nodes.foot.innerText(), soon).not.toContain('may be stale')
    },
  )
})
