// The model and endpoint pages in a real browser, served by a real agent. The tests build on each other.
import type { Browser } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { axe, tooWide } from './accessible.ts'
import { launch, Visit } from './browser.ts'
import { Shell } from './pages/shell.ts'
import { serverCommand, serverScript } from './serving-lab.ts'

const resources = 'cpu=0.1, memory=256Mi'
const file = (name: string, text: string) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(text) })

describe('serving in the console', needs.chromium, () => {
  let lab: Lab
  let browser: Browser
  let visit: Visit
  let shell: Shell

  beforeAll(async () => {
    ;[lab, browser] = await Promise.all([Lab.start({ agents: 1 }), launch()])
    const viewport = { width: 1024, height: 768 }
    visit = await Visit.open(browser, lab.agents[0]?.url ?? '', { token: lab.token, viewport })
    shell = new Shell(visit.page)
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })
  afterEach(() => expect(visit.faults).toEqual([]))

  const click = (name: string) => shell.main.getByRole('button', { name, exact: true }).click()
  const tab = (name: string) => shell.main.getByRole('tab', { name }).click()
  const field = (label: string) => shell.main.getByLabel(label, { exact: true })
  const shows = (text: string | RegExp) => shell.main.getByText(text).first().waitFor()
  const rows = (name: string) => shell.main.getByRole('table', { name }).getByRole('row')
  const endpoint = () => lab.client().call('endpoints.get', { params: { endpoint: 'iris' } })
  async function submit(name = 'Save') {
    await shell.dialog.getByRole('button', { name, exact: true }).click()
    await shell.dialog.waitFor({ state: 'hidden' })
  }
  async function expectAccessible() {
    expect([...(await axe(visit.page, visit.page.url())), ...(await tooWide(visit.page))]).toEqual([])
  }

  it('the web console registers models, and shows their files, lineage and model card', async () => {
    const { id } = await lab.submit({
      name: 'train',
      command: 'echo first > $SUBMARINE_OUTPUT/weights.txt',
      resources,
    })
    await lab.ended(id)
    await visit.goto(`/experiments/${id}?tab=artifacts&path=weights.txt`)
    await click('Register model')
    await field('Name').fill('iris')
    await expectAccessible()
    await submit('Register model')
    await shell.settled('admin/iris')

    await click('New version')
    await shell.dialog.getByText('Upload', { exact: true }).click()
    await field('Files').setInputFiles([file('weights.txt', 'second'), file('.gitignore', '*.txt')])
    await submit('Register model')
    await click('Edit admin/iris@2')
    await field('Aliases').fill('champion')
    await field('Stage').selectOption('Production')
    await submit()
    await rows('Versions')
      .filter({ hasText: /v2\s+champion\s+Production/ })
      .waitFor()
    await expectAccessible()

    await tab('Files')
    await shell.main.getByRole('link', { name: 'weights.txt', exact: true }).click()
    await shows('second')
    await click('Edit admin/iris')
    await field('Model card').fill('<img src=x onerror="console.error(1)">')
    await submit()
    await tab('Model card')
    await shows('<img src=x')
    await tab('Lineage')
    await field('Version').selectOption('v1')
    await shell.main.getByRole('link', { name: 'train/weights.txt' }).click()
    await shell.settled('train')
    await shows('first')
  })

  it('adds a serving runtime in the console and deploys a model with that runtime', async () => {
    await visit.goto('/endpoints')
    await shows('No endpoints')
    await click('Edit container')
    await field('Name').fill('tiny')
    await field('Settings (JSON)').fill('{"protocols": ["openai"], "health_path": "/", "partial_load": true}')
    await submit()

    await visit.goto('/models?model=admin/iris')
    await click('Serve admin/iris@1')
    await shell.unfold()
    await field('Runtime').selectOption('tiny')
    await field('CPU').fill('0.1')
    await field('Memory').fill('256Mi')
    await field('Code').setInputFiles(file('server.cjs', serverScript))
    await field('Command').fill(serverCommand)
    await expectAccessible()
    await submit('Serve')
    await rows('Replicas').filter({ hasText: 'Ready' }).waitFor()
    await expectAccessible()
  })

  it('the web console sends JSON and chat requests to a serving endpoint, and shows its log', async () => {
    await tab('Try it')
    await field('Path').fill('/invocations')
    await field('JSON body').fill('{"inputs": [1, 2]}')
    await click('Send')
    await shows(/"body":\{"inputs":\[1,2\]\}.*weights\.txt/)

    await tab('Chat')
    const ask = async (question: string) => {
      await field('Message').fill(question)
      await click('Send')
    }
    await ask('What is the capital of France?')
    await shows('The capital of France is Paris.')
    await ask('fail')
    await shows('The prompt is too long.')
    await expect.poll(() => field('Message').inputValue()).toBe('fail')
    await ask('think')
    await shows('reached its token limit before it answered')
    // The history has the first exchange, but neither its reasoning nor the unanswered questions.
    await ask('count')
    await shows('<b>one</b> of 3')
    await expectAccessible()
    await shell.main.getByRole('tabpanel').getByRole('button', { name: 'Stop' }).click()

    await tab('Logs')
    await shows('POST /invocations')
    await shows('cancelled')
    await expectAccessible()
  })

  it('the chat sends chosen, pasted and dropped images as JPEG, and folds the reasoning', async () => {
    await tab('Chat')
    const chooser = visit.page.waitForEvent('filechooser')
    await shell.main.getByRole('button', { name: 'Attach image' }).press('Enter')
    const screen = { name: 'screen.png', mimeType: 'image/png', buffer: await visit.page.screenshot() }
    await (await chooser).setFiles([screen, file('notes.txt', 'text')])
    await shows('Cannot read notes.txt as an image.')
    await field('Message').focus()
    await visit.page.evaluate(`(async (input) => {
      const canvas = new OffscreenCanvas(3072, 200)
      canvas.getContext('2d')?.fillRect(0, 0, 1000, 200)
      const data = new DataTransfer()
      data.items.add(new File([await canvas.convertToBlob({ type: 'image/webp' })], 'wide.webp'))
      input.dispatchEvent(new ClipboardEvent('paste', { clipboardData: data, bubbles: true }))
      input.dispatchEvent(new DragEvent('drop', { dataTransfer: data, bubbles: true }))
    })(document.activeElement)`)
    await shell.main.getByRole('button', { name: 'Remove wide.webp' }).nth(1).press('Enter')
    await visit.page.keyboard.type('Compare')
    await visit.page.keyboard.press('Shift+Enter')
    expect(await field('Message').inputValue()).toBe('Compare\n')
    await expectAccessible()
    await visit.page.keyboard.press('Enter')
    await shows('Got data:image/jpeg,data:image/jpeg,Compare')
    const sent = shell.main.getByRole('log').getByAltText('wide.webp')
    await expect.poll(() => sent.evaluate((image: { naturalWidth: number }) => image.naturalWidth)).toBe(1536)

    expect(await shell.main.getByText('Let me see.').isVisible()).toBe(false)
    await shell.main.getByText('Reasoning', { exact: true }).press('Enter')
    await shows('Let me see.')
  })

  it('the web console creates an API key that can call a serving endpoint', async () => {
    await tab('Client code')
    await click('Create API key')
    const key = (await shell.main.getByText(/^export /).innerText()).split('=')[1]
    const url = await shell.main.locator('header code').innerText()
    expect((await fetch(`${url}/`, { headers: { authorization: `Bearer ${key}` } })).status).toBe(200)
    await expectAccessible()
  })

  it('editing a serving endpoint for a canary rollout preserves settings that the form does not show', async () => {
    const { model, runtime, code } = await endpoint()
    const unchanged = {
      runtime,
      code,
      command: serverCommand.split(' '),
      env: { A: 'b' },
      resources: { cpu: 0.1, memory: '256Mi' },
    }
    await lab.client().call('endpoints.put', {
      params: { endpoint: 'iris' },
      body: { ...unchanged, model, idle_seconds: 77 },
    })
    await expect.poll(async () => (await endpoint()).stable_revision).toBe(2)

    // Other pages link to a replica as they do to an experiment.
    await visit.goto(`/experiments/${(await endpoint()).replicas[0]?.id}`)
    await click('Edit admin/iris')
    await field('Model').fill('iris@champion')
    await shell.unfold()
    await field('Canary percentage').fill('10')
    await submit()
    expect(await endpoint()).toMatchObject({ ...unchanged, model: 'admin/iris@champion', idle_seconds: 77 })
    await rows('Revisions')
      .filter({ hasText: /10%\s*admin\/iris@2/ })
      .waitFor()
    await click('Promote')
    await expect.poll(async () => (await endpoint()).stable_revision).toBe(3)
    await click('Roll back to revision 2')
    await submit('Roll back')
    await rows('Revisions')
      .filter({ hasText: /100%\s*admin\/iris@1/ })
      .waitFor()
  })

  it('the web console scales, stops, starts and deletes a serving endpoint', async () => {
    await click('Scale')
    await field('Maximum replicas').fill('3')
    await submit()
    await shows('Scaling range: 1–3')
    await click('Stop')
    await submit('Stop')
    await click('Start')
    await expect.poll(async () => (await endpoint()).stopped).toBe(false)
    // A request in flight may still refer to the deleted endpoint.
    visit.expect(/status of 404.*endpoints/)
    await click('Delete admin/iris')
    await submit('Delete')
    await shows('No endpoints')
  })
})
