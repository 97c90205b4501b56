// Tests image import, pull, removal and registries in the console, on real Docker engines.
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { AxeBuilder } from '@axe-core/playwright'
import type { Browser, Locator, Page } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { layerOf, savedArchive } from '../../agent/api/testing/image-archives.ts'
import { Lab } from '../cluster/lab.ts'
import { SlowLink } from '../cluster/slow-link.ts'
import { type Engine, startEngine } from '../docker/engine.ts'
import { allOf, needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'
import { Shell } from './pages/shell.ts'

const MB = 1_000_000
const soon = { timeout: 30_000, interval: 50 }

describe('images in the console', allOf(needs.engine, needs.chromium), () => {
  let root: string
  let lab: Lab
  let browser: Browser
  let visit: Visit
  let page: Page
  const engines: Engine[] = []
  const links: SlowLink[] = []

  beforeAll(async () => {
    // An engine's sockets need a short path.
    root = await mkdtemp('/tmp/i-')
    for (const name of ['a', 'b', 'c']) engines.push(await startEngine({ root: path.join(root, name) }))
    lab = await Lab.start({
      docker: engines.map(({ socket }) => ({ socket })),
      link: async ({ tls }) => {
        const link = await SlowLink.open(tls)
        links.push(link)
        return link.port
      },
    })
    browser = await launch()
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
    links.forEach((link) => link.close())
    await Promise.all(engines.map((engine) => engine.stop()))
    await rm(root, { recursive: true, force: true })
  })
  afterEach(async () => {
    for (const link of links) link.rate = Infinity
    const { faults } = visit
    await visit.close()
    expect(faults).toEqual([])
  })

  async function open(where = '/images', heading = 'Images'): Promise<Locator> {
    visit = await Visit.open(browser, lab.agents[0]?.url ?? '', { token: lab.token, reducedMotion: 'reduce' })
    page = visit.page
    await visit.goto(where)
    await new Shell(page).settled(heading)
    return page.getByRole('main')
  }
  const dialog = () => page.getByRole('dialog')
  const button = (name: string | RegExp, at: Locator = dialog()) => at.getByRole('button', { name })

  async function axe(): Promise<string[]> {
    const { violations } = await new AxeBuilder({ page }).analyze()
    return violations
      .filter(({ impact }) => impact === 'serious' || impact === 'critical')
      .map(({ id, help, nodes }) => `${id}: ${help}: ${nodes.map(({ html }) => html).join(' | ')}`)
  }

  /** Returns a new name, so that a retried test does not collide with its first run. */
  const uniqueName = () => `lab/tool-${randomBytes(4).toString('hex')}:v1`
  async function archiveOf(bytes: number): Promise<string> {
    const file = path.join(root, `${randomBytes(4).toString('hex')}.tar`)
    const layers = [layerOf(randomBytes(bytes))]
    await writeFile(file, savedArchive([{ layers, names: ['of/the-file:v1'] }]))
    return file
  }

  it('imports an image, shows the progress of a slow pull, and deletes the image', async () => {
    const main = await open()
    const name = uniqueName()
    await button('Import image', main).click()
    await dialog()
      .getByLabel('File')
      .setInputFiles(await archiveOf(16 * MB))
    await dialog().getByLabel('Name').fill('No Name')
    await dialog()
      .getByText(/expected an image name/)
      .waitFor()
    expect(await button('Import').isDisabled()).toBe(true)
    await dialog().getByLabel('Name').fill(name)
    expect(await axe()).toEqual([])
    await button('Import').click()
    await dialog().waitFor({ state: 'hidden' })
    const row = main.getByRole('row').filter({ hasText: name })
    await row.waitFor()
    expect(await row.innerText()).toMatch(/2 replicas/)
    expect(await row.getByText('replica only').count()).toBe(2)

    const { nodes } = await lab.client().call('images.get', { params: { image: name } })
    const third = nodes.find(({ layers }) => !layers)?.name ?? ''
    for (const link of links) link.rate = 2 * MB
    await button(`Edit ${name}`, row).click()
    expect(await axe()).toEqual([])
    await button(`Pull to ${third}`).click()
    const meter = dialog().getByRole('meter', { name: `${name} on ${third}` })
    await expect.poll(() => meter.getAttribute('aria-valuetext'), soon).toMatch(/ MiB of 15\.\d MiB$/)
    for (const link of links) link.rate = Infinity
    await button(`Remove from ${third}`).waitFor()
    const [engine] = engines.slice(lab.agents.findIndex((agent) => agent.name === third))
    expect((await engine?.docker.getImage(name).inspect())?.RepoTags).toEqual([name])

    await button(`Remove from ${third}`).click()
    await button(`Pull to ${third}`).waitFor()
    await button('Delete from cluster').click()
    await dialog().getByText('This cannot be undone.').waitFor()
    await button('Cancel').click()
    await button('Delete from cluster').click()
    await button(/^Delete$/).click()
    // Two dialogs close, and one has a row with the same name.
    await expect.poll(() => dialog().count(), soon).toBe(0)
    await row.waitFor({ state: 'detached' })
    await expect(lab.client().call('images.get', { params: { image: name } })).rejects.toMatchObject({
      code: 'not_found',
    })
  })

  it('the web console continues an image upload across page changes until it is cancelled', async () => {
    const main = await open()
    const network = await page.context().newCDPSession(page)
    const slow = { offline: false, latency: 0, downloadThroughput: -1, uploadThroughput: MB }
    await network.send('Network.emulateNetworkConditions', slow)
    await button('Import image', main).click()
    const file = await archiveOf(16 * MB)
    await dialog().getByLabel('File').setInputFiles(file)
    const name = uniqueName()
    await dialog().getByLabel('Name').fill(name)
    await button('Import').click()
    await button('Close').first().click()
    await new Shell(page).go('GPUs', 'Pending')
    const bar = page.getByRole('contentinfo')
    const progress = bar.getByRole('progressbar', { name: `Uploading ${path.basename(file)}` })
    await expect.poll(() => progress.getAttribute('value').then(Number), soon).toBeGreaterThan(MB)
    expect(await axe()).toEqual([])
    await bar.getByRole('button', { name: /^Cancel upload/ }).click()
    await progress.waitFor({ state: 'detached' })
    await expect(lab.client().call('images.get', { params: { image: name } })).rejects.toMatchObject({
      code: 'not_found',
    })
  })

  it('shows errors for an invalid image archive and a failed pull', async () => {
    const main = await open()
    await button('Import image', main).click()
    visit.expect(/status of 400.*\/api\/v2\/image-uploads/)
    const file = path.join(root, 'no-image.tar')
    await writeFile(file, 'hello '.repeat(1000))
    await dialog().getByLabel('File').setInputFiles(file)
    await button('Import').click()
    await dialog()
      .getByRole('alert')
      .getByText(/Invalid image archive/)
      .waitFor()
    expect(await axe()).toEqual([])
    await page.keyboard.press('Escape')
    await dialog().waitFor({ state: 'hidden' })
    expect(await page.locator(':focus').innerText()).toBe('Import image')

    // The image is listed because the first node has it, but no other node can pull it.
    const name = `127.0.0.1:1/${uniqueName()}`
    const load = await engines[0]?.docker.loadImage(await archiveOf(1000))
    load?.resume()
    await expect
      .poll(
        () =>
          engines[0]?.docker
            .getImage('of/the-file:v1')
            .inspect()
            .catch(() => undefined),
        soon,
      )
      .toBeDefined()
    await engines[0]?.docker.getImage('of/the-file:v1').tag({ repo: name.replace(/:v1$/, ''), tag: 'v1' })
    await engines[0]?.docker.getImage('of/the-file:v1').remove()
    await button('Pull image', main).click()
    await dialog().getByLabel('Image').fill('Not An Image')
    await dialog()
      .getByText(/expected an image name/)
      .waitFor()
    await dialog().getByLabel('Image').fill(name)
    await dialog().getByLabel('Nodes').selectOption({ label: 'host-2' })
    await button('Pull').click()
    await dialog().waitFor({ state: 'hidden' })
    const row = main.getByRole('row').filter({ hasText: name })
    await row.getByText('pull failed').waitFor({ timeout: 60_000 })
    await button(`Edit ${name}`, row).click()
    await dialog()
      .getByText(/could not be pulled/)
      .waitFor()
    expect(await axe()).toEqual([])
  })

  it('adds a container registry in the web console with only the keyboard, and deletes it', async () => {
    const main = await open('/registries', 'Registries')
    await main.getByText('No registries').waitFor()
    await button('New registry', main).focus()
    await page.keyboard.press('Enter')
    await dialog().getByLabel('Host').focus()
    await page.keyboard.type('registry.lab:5000')
    await page.keyboard.press('Tab')
    await page.keyboard.type('ana')
    await dialog()
      .getByText(/both user and password/)
      .waitFor()
    expect(await axe()).toEqual([])
    await page.keyboard.press('Tab')
    await page.keyboard.type('a secret of the lab')
    await button('Save').focus()
    await page.keyboard.press('Enter')
    const row = main.getByRole('row').filter({ hasText: 'registry.lab:5000' })
    await row.getByText('ana').waitFor()
    expect(await main.innerText()).not.toContain('a secret')
    await button('Delete registry.lab:5000', row).click()
    await button('Delete').click()
    await main.getByText('No registries').waitFor()
    expect((await lab.client().call('registries.list', {})).items).toEqual([])
  })

  it('validates, saves and resets a cluster setting, starting from the image cleanup', async () => {
    const main = await open('/image-cleanup', 'Image cleanup')
    await button('Clean up now', main).click()
    await dialog()
      .getByText(/Nothing to remove/)
      .waitFor()
    expect(await axe()).toEqual([])
    await button('Done').click()
    await main.getByRole('link', { name: 'Edit retention' }).click()
    const row = page.getByRole('row').filter({ hasText: 'node-image-retention' })
    const save = async (value: string) => {
      await dialog().getByLabel('Value').fill(value)
      await button('Save').click()
    }
    await button('Edit', row).click()
    visit.expect(/status of 400/)
    await save('soon')
    await dialog().getByText('expected a duration').waitFor()
    expect(await axe()).toEqual([])
    await save('90 days')
    await row.getByText('90d', { exact: true }).waitFor()
    await button('Edit', row).click()
    await save('')
    await row.getByText('28d', { exact: true }).waitFor()
  })

  // This test comes last, because it removes a node permanently.
  it('removes a node from the cluster with the Remove button', async () => {
    const main = await open('/nodes/host-3', 'host-3')
    await button('Remove', main).click()
    await button('Cancel').click()
    await button('Remove', main).click()
    expect(await axe()).toEqual([])
    await button('Remove').click()
    await page.getByRole('heading', { level: 1, name: 'Nodes' }).waitFor()
    await main.getByRole('row').filter({ hasText: 'host-3' }).waitFor({ state: 'detached' })
    const { items } = await lab.client().call('nodes.list', {})
    expect(items.map(({ name }) => name)).toEqual(['host-1', 'host-2'])
  })
})
