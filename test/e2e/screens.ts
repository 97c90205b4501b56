// Pictures of the console for the documentation, from a real cluster: `node test/run.js test/e2e/screens.ts`
// The GPUs and the chat's answer are made up. test/interop/tracking/console.test.ts takes the tracking pictures.
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Page } from 'playwright'
import { eventually } from '../cluster/lab.ts'
import { mlflowBin } from '../interop/tracking/programs.ts'
import { launch, Visit } from './browser.ts'
import { startDemoLab } from './demo-lab.ts'
import { ExperimentPage } from './pages/experiment.ts'
import { Shell } from './pages/shell.ts'
import { doubleGpus, settle, submitAs } from './screens-lab.ts'
import { takeServing } from './screens-serving.ts'
import { takeTimeline } from './screens-timeline.ts'

const out = fileURLToPath(new URL('../../docs/screens', import.meta.url))
const size = { width: 1440, height: 920 }
/** Returns a job that holds its resources until the cluster stops. */
const longJob = (name: string, team: string, resources: string) => ({
  name,
  command: 'sleep 900',
  team,
  tags: [team],
  resources: `${resources}, memory=512Mi`,
})

const script = path.join(import.meta.dirname, 'screens-notebook.py')
const notebook = execFileSync(path.join(mlflowBin()!, 'python'), [script], { encoding: 'utf8' })
const directory = await mkdtemp(path.join(tmpdir(), 'submarine-screens-'))
const env = { PATH: `${await doubleGpus(directory)}:${process.env['PATH']}` }
const { lab, spec } = await startDemoLab({ cpu: 4, memory: 16 * 1024 ** 3, env }, '1.2')
const browser = await launch()
try {
  await mkdir(out, { recursive: true })
  await settle(lab)
  const visit = await Visit.open(browser, lab.agents[0]?.url ?? '', {
    viewport: size,
    reducedMotion: 'reduce',
    token: lab.token,
  })
  const { page } = visit

  const first = await lab.submit({ ...spec, name: 'penguins-fast', env: { EPOCH_SECONDS: '0' } })
  const trace = 'RuntimeError: CUDA out of memory. Tried to allocate 2.50 GiB'
  const wrong = { ...longJob('unet-probe', 'vision', 'cpu=0.5'), command: `echo "${trace}"; exit 1` }
  const failed = await submitAs(lab, 'ana', wrong)
  for (const { id } of [first, failed]) await lab.ended(id)
  await submitAs(lab, 'bo', longJob('tokenize', 'nlp', 'cpu=1'))
  await submitAs(lab, 'ana', {
    ...longJob('resnet-finetune', 'vision', 'cpu=1, gpu=1, gpu.model=A100'),
    timeout: '4h',
  })
  await submitAs(lab, 'chen', longJob('detector', 'vision', 'cpu=1, gpu=2, gpu.model=3090'))
  const waiting = await submitAs(lab, 'bo', longJob('bert-pretrain', 'nlp', 'cpu=1, gpu=2, gpu.model=A100'))
  const running = await lab.submit(spec)
  await lab.until(running.id, ({ state }) => state === 'Running')
  await lab.until(waiting.id, ({ reason }) => reason !== null)

  const experiment = new ExperimentPage(page)
  await visit.goto(`/experiments/${running.id}`)
  await experiment.settled('penguins')
  await eventually('half of the curve is there', async () => {
    const { series } = await lab.client().call('experiments.metrics', { params: { experiment: running.id } })
    return (series[0]?.points.length ?? 0) >= 30
  })
  await take(page, 'experiment')
  await visit.goto('/')
  await take(page, 'overview')
  await takeNotebook(visit)
  await takeServing(lab, visit, take)
  if (visit.faults.length) throw new Error(visit.faults.join('\n'))
  await visit.close()
  await takeTimeline(browser, path.join(directory, 'demo'), take)
} finally {
  await browser.close()
  await lab.stop()
  await rm(directory, { recursive: true, force: true })
}

async function takeNotebook(visit: Visit): Promise<void> {
  await lab.client().raw('blobs.create', {}, new Blob([notebook]))
  const body = { content: hash('sha256', notebook) }
  await lab.client().call('notebooks.put', { params: { notebook: 'wine' }, body })
  await visit.goto('/notebooks?notebook=admin/wine')
  await visit.page.locator('main img').waitFor()
  await take(visit.page, 'notebook')
}

async function take(page: Page, name: string): Promise<void> {
  await new Shell(page).settled()
  await eventually('no toast and no bar without a figure', async () => {
    const toasts = await page.locator('.toast').count()
    const pending = await page.locator('[role="meter"][aria-valuetext="no data"]').count()
    return toasts + pending === 0
  })
  await page.mouse.move(0, 0)
  await page.screenshot({ path: path.join(out, `${name}.png`) })
}
