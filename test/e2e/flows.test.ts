// Pipelines, templates and sweeps in the console.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Browser } from 'playwright'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { allOf, commands, needs } from '../setup/needs.ts'
import { axe, press, tooWide } from './accessible.ts'
import { launch, Visit } from './browser.ts'
import { Shell } from './pages/shell.ts'

const resources = 'cpu=0.1,memory=128Mi'
const training = `import os, sys, submarine
lr, layers = map(float, sys.argv[1:])
for step in range(20):
    submarine.log_metric('loss', abs(lr - 0.1) + 1 / (1 + step * layers / 8), step=step)
open(os.environ['SUBMARINE_OUTPUT'] + '/model.txt', 'w').write(str(lr))
`

describe('flows in the console', allOf(needs.chromium, commands('python3')), () => {
  let root: string
  let lab: Lab
  let browser: Browser
  let visit: Visit
  let shell: Shell

  beforeAll(async () => {
    root = await mkdtemp(path.join(tmpdir(), 'flows-'))
    ;[lab, browser] = await Promise.all([Lab.start({ agents: 1 }), launch()])
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
    await rm(root, { recursive: true, force: true })
  })
  beforeEach(async () => {
    const viewport = { width: 1360, height: 1000 }
    visit = await Visit.open(browser, lab.agents[0]?.url ?? '', {
      token: lab.token,
      viewport,
      reducedMotion: 'reduce',
    })
    visit.expect(/status of 4(00|22).*\/experiments$/)
    shell = new Shell(visit.page)
  })
  afterEach(async () => {
    const { faults } = visit
    await visit.close()
    expect(faults).toEqual([])
  })

  const click = (name: string, within = shell.main) =>
    within.getByRole('button', { name, exact: true }).click()
  const follow = (name: string) => shell.main.getByRole('link', { name, exact: true }).first().click()
  const field = (label: string, within = shell.dialog) => within.getByLabel(label, { exact: true })
  const shows = (text: string | RegExp) => shell.main.getByText(text).first().waitFor()
  const rows = (name: string) => shell.main.getByRole('table', { name }).locator('tbody tr')
  const node = (name: string) => shell.main.locator(`.svelte-flow__node[data-id="${name}"]`)
  const upload = (name: string, text: string) =>
    shell.main.locator('input[type=file]').setInputFiles({ name, mimeType: '', buffer: Buffer.from(text) })
  async function fill(values: Record<string, string>, within = shell.dialog) {
    for (const [label, value] of Object.entries(values)) await field(label, within).fill(value)
  }
  async function submit(name = 'Save') {
    await click(name, shell.dialog)
    await shell.dialog.waitFor({ state: 'hidden' })
  }
  async function ended() {
    await visit.page.waitForURL(/experiments\/exp-/)
    return lab.ended(path.basename(visit.page.url()))
  }
  async function inspect(name: string) {
    expect([...(await axe(visit.page, name)), ...(await tooWide(visit.page))]).toEqual([])
  }

  it('the web console builds a pipeline, and retries it from the step that failed', async () => {
    await visit.goto('/experiments')
    await follow('New pipeline')
    await fill({ Name: 'churn', Resources: resources }, shell.main)
    await upload(
      'job.sh',
      `set -e; echo $1 >> ${root}/ran; case $1 in
      prepare) echo rows > $SUBMARINE_OUTPUT/data;;
      train) cat $SUBMARINE_INPUTS/prepare/data ${root}/ready > $SUBMARINE_OUTPUT/model;;
      report) ;; *) exit 2;; esac`,
    )
    for (const [Name, argument] of Object.entries({ prepare: 'prepare', train: 'train', report: 'typo' })) {
      await click('Add step')
      await fill({ Name, Command: `sh job.sh ${argument}` })
      if (Name === 'report') await press(visit.page, 'Space', field('train'))
      await submit()
    }
    await node('prepare').locator('.source').dragTo(node('train').locator('.target'), { steps: 5 })
    await field('train runs after prepare', shell.main).waitFor({ state: 'attached' })
    await click('Add step')
    await field('Type').selectOption('register')
    await fill({ Name: 'register', 'Model files': 'train', Model: 'churn' })
    await submit()
    await inspect('builder')
    await click('Run')
    expect((await ended()).state).toBe('Failed')
    await node('train').getByText('Failed').waitFor()
    await node('report').getByText('Not started').waitFor()
    expect(await shell.main.getByRole('tab').allInnerTexts()).toEqual(['Overview', 'Files', 'Events', 'Spec'])

    await writeFile(path.join(root, 'ready'), '')
    await click('Retry')
    await shows('Step report did not succeed')
    await node('report').getByText('Failed').waitFor()
    await visit.page.reload()
    await node('train').getByText('Succeeded').waitFor()
    await inspect('pipeline')
    await visit.page.emulateMedia({ colorScheme: 'dark' })
    await inspect('pipeline-dark')
    await follow('Edit and retry')
    await shows('sh job.sh typo')
    await press(visit.page, 'Enter', node('report').getByRole('button'))
    await fill({ Command: 'sh job.sh report' })
    await inspect('step')
    await submit()
    await click('Retry')
    await shows('4 of 4 steps succeeded')
    expect(await readFile(path.join(root, 'ran'), 'utf8')).toBe('prepare\ntrain\ntrain\ntypo\nreport\n')

    await node('register').getByRole('button').click()
    await shows('Part of')
    await shows('Registered model')
    await follow('churn')
    await shell.main.getByRole('tab', { name: 'Spec' }).click()
    await shows('sh job.sh report')
    await follow('Edit and run again')
    await shell.settled('New pipeline')
    await node('report').waitFor()
    await click('Run')
    expect((await ended()).state).toBe('Succeeded')
    await follow('Experiments')
    await expect
      .poll(() => rows('Experiments').allInnerTexts())
      .toEqual(Array(2).fill(expect.stringContaining('4 of 4 steps')))
  })

  it('shows the errors of a pasted pipeline with line numbers', async () => {
    await visit.goto('/experiments/new-pipeline')
    await fill(
      {
        YAML: 'name: pasted\nsteps:\n- {name: a, needs: [b]}\n- {name: b, needs: [a], command: ls, retries: x}',
      },
      shell.main,
    )
    await shows(/line 3: the steps form a cycle/i)
    expect(await field('Name', shell.main).inputValue()).toBe('pasted')
    await node('a').getByRole('button').click()
    await submit('Remove')
    await click('Run')
    await shows(/line 3: .*number/i)
  })

  it('saves an experiment as a template, and runs it from its form', async () => {
    const { id } = await lab.submit({ name: 'greet', command: "echo '{{literal}}'", resources })
    await visit.goto(`/experiments/${id}`)
    await shell.more()
    await click('Save as template')
    await fill({ Name: 'greet' })
    await submit()
    await click('Run admin/greet')
    await submit('Run')
    expect(await lab.logOf((await ended()).id)).toContain('{{literal}}')

    await visit.goto('/templates')
    await click('Edit admin/greet')
    const parameters = [
      { name: 'who', type: 'string', required: true },
      { name: 'training.epochs', type: 'integer', default: 3 },
      { name: 'loud', default: false },
      { name: 'sizes', default: [1] },
    ]
    const experiment = { command: 'echo {{who}} {{training.epochs}} {{loud}} {{sizes}}' }
    await fill({ YAML: JSON.stringify({ parameters, experiment }) })
    await submit()
    await rows('Templates').getByRole('cell', { name: '4', exact: true }).waitFor()
    await inspect('templates')
    await click('Run admin/greet')
    await fill({
      who: '$(id); you',
      'training.epochs': 'many',
      sizes: '8\n16',
      Resources: resources,
      'Experiment name': 'hello',
    })
    await field('loud').selectOption('true')
    await click('Run', shell.dialog)
    await expect.poll(() => field('training.epochs').getAttribute('aria-invalid')).toBe('true')
    await inspect('template')
    await fill({ 'training.epochs': '5' })
    await submit('Run')
    const run = await ended()
    expect(run.name).toBe('hello')
    expect(await lab.logOf(run.id)).toContain('$(id); you 5 true 8 16')
  })

  it('runs a sweep, shows its results and registers the best trial', async () => {
    await visit.goto('/experiments')
    await click('New sweep')
    await fill({
      Name: 'tune',
      Command: 'python3 train.py {{lr}} {{layers}}',
      'Search space': 'lr=choice:0.01,0.1,0.3\nlayers=choice:2,4',
      Metric: 'loss',
      Resources: resources,
    })
    await field('Algorithm').selectOption('grid')
    await upload('train.py', training)
    await inspect('new-sweep')
    await submit('Run')
    const { id, state, progress } = await ended()
    expect(state).toBe('Succeeded')
    await shows('6 of 6 trials finished')
    await expect
      .poll(() => shell.main.getByRole('group', { name: 'Parallel coordinates' }).locator('path').count())
      .toBe(6)
    await shell.main.locator('canvas').waitFor()
    expect(await rows('Trials').first().innerText()).toMatch(/\s0\.10*\s+4\s/)
    await inspect('sweep')
    await click('lr')
    expect(await rows('Trials').first().innerText()).toMatch(/\s0\.010*\s/)
    await click('Register best trial')
    await submit('Register model')
    await shell.main.getByRole('tab', { name: 'Lineage' }).click()
    await shell.main.locator(`a[href*="${progress?.result}"]`).first().waitFor()

    await visit.goto(`/experiments/${id}?tab=artifacts`)
    await shell.main.locator(`a[href="/experiments/${progress?.result}"]`).waitFor()
    await shell.main.getByRole('link', { name: /^model/ }).waitFor()
    await follow('Edit and run again')
    await shows('algorithm: grid')
    await click('Submit')
    await shows(/of 6 trials finished/)
  })

  it('retries a job with more memory, and shows the log of its new attempt', async () => {
    const command =
      'test -f step && exec echo continued-$(cat step); echo 7 > step; echo saved-$(cat step); exit 1'
    const { id } = await lab.submit({ name: 'llama', command, resources })
    await lab.ended(id)
    await visit.goto(`/experiments/${id}`)
    await shows('saved-7')
    await shell.more()
    await click('Retry')
    await fill({ Memory: '256Mi' })
    await submit('Retry')
    await shows('continued-7')
    expect((await lab.ended(id)).tasks).toMatchObject([
      { attempt: 2, resources: { memory: 256 * 1024 ** 2 } },
    ])
  })
})
