// A form changes exactly what it shows, or nothing. The agent's HTTP server has an in-memory cluster.
import type { Browser, Page } from 'playwright'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { admin } from '../../agent/api/testing/world.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { modelOf } from '../../agent/state/resources/models.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'

describe("the console's forms", needs.chromium, () => {
  let browser: Browser
  let served: Served
  let visit: Visit
  let page: Page
  beforeAll(async () => void (browser = await launch()))
  afterAll(() => browser.close())
  beforeEach(async () => {
    served = await serve({ http: { consoleFolder: `${import.meta.dirname}/../../renderer/dist` } })
    served.world.addUser('ana')
    visit = await Visit.open(browser, served.origin, { token: served.world.logIn() })
    page = visit.page
  })
  afterEach(async () => {
    await visit.close()
    await served.close()
  })

  const state = () => served.world.log.state
  const dialog = () => page.getByRole('dialog')
  const field = (name: string) => dialog().getByLabel(name, { exact: true })
  const click = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).first().click()
  async function open(path: string, button: string | RegExp, values: Record<string, string> = {}) {
    await visit.goto(path)
    await click(button)
    for (const [name, value] of Object.entries(values)) await field(name).fill(value)
  }
  const submit = () => dialog().locator('[type=submit]').click()
  const save = () => submit().then(() => dialog().waitFor({ state: 'detached' }))
  const refused = (text: string) => submit().then(() => dialog().getByText(text).waitFor())
  const invalid = (name: string) =>
    submit().then(() => field(name).and(page.locator('[aria-invalid=true]')).waitFor())

  function addModel() {
    const tree = { ...served.world.keep({ weights: 'w' }), stored: 1, as_of: '2026-03-01T00:00:00.000Z' }
    for (const digest of ['champion', 'other']) {
      const content = { tree, digest, format: 'other', file: null, source: { kind: 'upload' } } as const
      served.world.log.propose(
        { type: 'model.register', id: 'admin/net', content, fields: { aliases: [digest] } },
        admin,
      )
    }
  }

  it('overwrites no team or queue with a new one, and adds a typed member at Save', async () => {
    await served.services.teams.put(admin, 'vision', { description: 'Cells' })
    await open('/teams', 'New team', { Name: 'vision' })
    await refused('The team vision already exists')
    await open('/teams', /^Edit/, { 'New member': 'ana' })
    await save()
    expect(state().teams.get('vision')).toMatchObject({ description: 'Cells', members: { ana: 'member' } })
    served.world.log.propose({ type: 'queue.put', name: 'night', change: { priority: 'low' } }, admin)
    await open('/queues', 'New queue', { Name: 'night' })
    await refused('The queue night already exists')
  })

  it('creates no user whose team is invalid, and removes an emptied email address', async () => {
    await open('/users', 'New user', {
      'User name': 'bo',
      Team: 'Robotics Lab',
      'GPU quota of the team': '2',
    })
    await invalid('Team')
    expect(state().users.has('bo')).toBe(false)
    await served.services.users.edit(admin, 'ana', { email: 'ana@lab.example' })
    await open('/users', /^Edit.* ana$/, { Email: '' })
    await save()
    expect(state().users.get('ana')?.email).toBeFalsy()
  })

  it('moves no alias if another one is invalid, and says which endpoint follows it', async () => {
    addModel()
    const endpoint = {
      model: 'net@champion',
      environment: { image: 'python' },
      command: 'serve',
      runtime: 'container',
    }
    await served.services.resources('endpoint').put(admin, 'live', endpoint)
    const before = modelOf(state(), 'admin/net')
    await open('/models?model=admin/net', 'Edit admin/net@2', { Aliases: 'champion, bad!' })
    await dialog().getByText('Endpoint admin/live follows champion, and will use version 2.').waitFor()
    await invalid('Aliases')
    expect(modelOf(state(), 'admin/net')).toBe(before)
    await click('Cancel')
    await click('Update to v2')
    expect(await field('Model').inputValue()).toBe('admin/net@2')
  })

  it('offers the trash for a deleted model, and does not import its name from the hub', async () => {
    addModel()
    await served.services.deletions.create(admin, {
      targets: [{ kind: 'model', ref: 'net' }],
      dry_run: false,
      force: true,
      permanent: false,
    })
    await visit.goto('/models?model=admin/net')
    await page.getByRole('link', { name: 'Open the trash' }).waitFor()
    await visit.goto('/endpoints?do=new')
    await field('Model').fill('admin/net')
    await refused('admin/net was deleted')
  })

  it('keeps the line breaks of a pasted secret, and gives it to a job', async () => {
    const key = '-----BEGIN KEY-----\r\nabc\n-----END KEY-----\n'
    await open('/secrets', 'New secret', { Name: 'pem' })
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(key)})`)
    await field('Value').press('Control+V')
    const put = page.waitForRequest((request) => request.method() === 'PUT')
    await save()
    expect((await put).postDataJSON()).toMatchObject({ value: key })

    await open('/experiments/new', 'More options')
    await page.getByLabel('Secrets', { exact: true }).selectOption('pem')
    await page.getByRole('textbox', { name: /pem$/ }).fill('KEY')
    await click('YAML')
    await page.getByText('env: KEY').waitFor()
  })

  it('lets a mistyped name in Share be corrected', async () => {
    addModel()
    await open('/models', 'Share admin/net', { Name: 'anna' })
    await submit()
    await dialog().getByRole('alert').waitFor()
    await field('Name').fill('ana')
    await save()
    expect(modelOf(state(), 'admin/net')?.sharing.shares).toMatchObject([{ with: 'user:ana' }])
  })

  it('stays logged in, and says so, if the logout fails', async () => {
    await page.route('**/api/v2/login', (route) => route.abort())
    await visit.goto('/account')
    await page.getByRole('main').getByRole('button', { name: 'Log out' }).click()
    await page.getByText('You are still logged in').waitFor()
  })

  it("answers while ten tabs follow a running job's log over plain HTTP", async () => {
    served.world.submit('exp-1')
    served.world.run('exp-1')
    // Playwright gives every tab the focus.
    await page.context().addInitScript('document.hasFocus = () => false')
    for (let tabs = 0; tabs < 10; tabs++) {
      page = await page.context().newPage()
      const followed = page.waitForResponse(/\/logs\?.*follow/)
      await page.goto(`${served.origin}/experiments/exp-1?tab=log`)
      await followed
    }
    await page.goto(`${served.origin}/teams`)
    await click('New team')
    await field('Name').fill('vision')
    await save()
    expect(state().teams.has('vision')).toBe(true)
  })
})
