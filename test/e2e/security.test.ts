// Tests the pages for the container policy, identity providers, Kerberos and the audit log.
import type { Browser, Page } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { client, startIssuer } from '../setup/issuer.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'
import { Shell } from './pages/shell.ts'

describe('the security page', needs.chromium, () => {
  let lab: Lab
  let browser: Browser
  let visit: Visit | undefined

  beforeAll(async () => {
    lab = await Lab.start({ agents: 1 })
    await lab.client().call('users.create', { body: { name: 'ana', password: 'a long password' } })
    await lab.client().call('teams.put', { params: { team: 'bio' }, body: {} })
    browser = await launch()
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })
  afterEach(async () => {
    const faults = visit?.faults
    await visit?.close()
    visit = undefined
    expect(faults).toEqual([])
  })

  async function at(path: string, token = lab.token): Promise<Page> {
    visit = await Visit.open(browser, lab.agents[0]?.url ?? '', { token })
    await visit.goto(path)
    return visit.page
  }
  const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()
  const row = (page: Page, text: string) => page.getByRole('row').filter({ hasText: text })

  it('lets an admin add, edit and delete container policy rules', async () => {
    const policy = () => lab.client().call('policy.get', { query: {} })
    const page = await at('/security')
    await page.getByText('Install system packages').waitFor()
    await press(page, 'New rule')
    await page.getByLabel('Host path').fill('/etc')
    await page.getByLabel('Applies to').fill('team:bio user:ana')
    await press(page, 'Save')
    await page.getByRole('alert').getByText('system directories cannot be mounted').waitFor()
    await page.getByLabel('Host path').fill('/data')
    await press(page, 'Save')
    await row(page, '/data').getByText('team bio, ana').waitFor()
    expect((await policy()).mounts).toEqual([
      { path: '/data', read_only: true, for: ['team:bio', 'user:ana'] },
    ])

    await press(page, 'New rule')
    await page.getByLabel('Type').selectOption('Run as root')
    await page.getByLabel('Applies to').fill('*')
    await press(page, 'Save')
    await row(page, 'Run as root').getByText('all users').waitFor()
    await press(page, 'Edit /data')
    await page.getByLabel('Read-only').uncheck()
    await press(page, 'Save')
    await row(page, '/data').getByText('read-write').waitFor()
    expect(await policy()).toMatchObject({ mounts: [{ path: '/data', read_only: false }], root: ['*'] })
    await press(page, 'Delete Run as root')
    await press(page, 'Delete')
    await row(page, 'Run as root').waitFor({ state: 'detached' })
    expect((await policy()).root).toEqual([])
  })

  it('adds and deletes a Kerberos realm', needs.fullRun, async () => {
    const page = await at('/kerberos')
    await press(page, 'New realm')
    await page.getByRole('textbox', { name: 'Realm' }).fill('lab.example')
    await page.getByRole('textbox', { name: 'KDC servers' }).fill('kdc1.lab.example kdc2.lab.example')
    await press(page, 'Save')
    await page.getByRole('alert').getByText('upper-case realm').waitFor()
    await page.getByRole('textbox', { name: 'Realm' }).fill('LAB.EXAMPLE')
    await press(page, 'Save')
    await row(page, 'LAB.EXAMPLE').getByText('kdc1.lab.example, kdc2.lab.example').waitFor()
    await press(page, 'Delete LAB.EXAMPLE')
    await press(page, 'Delete')
    await page.getByText('No Kerberos realms').waitFor()
  })

  it('adds, tests, edits and deletes an identity provider', needs.fullRun, async () => {
    const issuer = await startIssuer({ people: {}, redirectUris: ['http://127.0.0.1/none'] })
    try {
      const page = await at('/identity-providers')
      await press(page, 'New identity provider')
      await page.getByRole('dialog').getByText('OpenID Connect').click()
      await page.getByLabel('Name').fill('campus')
      await page.getByLabel('Issuer').fill('campus')
      await page.getByLabel('Client ID').fill(client.id)
      await page.getByLabel('Client secret').fill(client.secret)
      await press(page, 'Save')
      await page.getByText('issuer URL, starting with https://').waitFor()
      await page.getByLabel('Issuer').fill(issuer.url)
      await press(page, 'Save')
      await press(page, 'Check campus')
      const dialog = page.getByRole('dialog', { name: 'Check campus' })
      await dialog.getByRole('button', { name: 'Run check' }).click()
      await dialog.getByText('/api/v2/login/campus/callback').first().waitFor()
      expect(await dialog.getByLabel('Failed').count()).toBe(0)
      await press(page, 'Close')
      await press(page, 'Edit campus')
      await page.getByLabel('Button label').fill('The campus')
      await page.getByLabel('Admin groups').fill('staff, lab admins')
      await press(page, 'Save')
      await row(page, 'The campus').waitFor()
      const stored = await lab
        .client()
        .call('identityProviders.get', { params: { provider: 'campus' }, query: {} })
      expect(stored).toMatchObject({ secret: true, settings: { admin_groups: ['staff', 'lab admins'] } })
      await press(page, 'Delete campus')
      await press(page, 'Delete')
      await page.getByText('No identity providers').waitFor()
    } finally {
      await issuer.stop()
    }
  })

  it('filters, verifies and exports the audit log, and hides it from non-admin users', async () => {
    const { token } = await lab
      .client()
      .call('login.create', { body: { user: 'ana', password: 'a long password' } })
    const request = { method: 'DELETE', headers: { authorization: `Bearer ${token}` } }
    expect((await fetch(`${lab.agents[0]?.url}/api/v2/users/admin`, request)).status).toBe(403)

    const page = await at('/audit')
    await row(page, 'user.create').first().waitFor()
    await page.getByText('Refused', { exact: true }).first().click()
    await row(page, 'ana').first().waitFor()
    expect(await row(page, 'user.create').count()).toBe(0)
    await page.getByRole('textbox', { name: 'Actor' }).fill('nobody')
    await page.keyboard.press('Enter')
    await page.getByText('No matching records').waitFor()
    await press(page, 'Verify integrity')
    await page.getByText(/Verified all \d+ records: none are missing or altered/).waitFor()
    const [file] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('link', { name: 'Export' }).click(),
    ])
    expect(file.suggestedFilename()).toBe('audit.jsonl')

    await visit?.close()
    const memberPage = await at('/audit', token)
    const shell = new Shell(memberPage)
    await shell.settled('Permission denied')
    expect(await memberPage.getByRole('row').count()).toBe(0)
    await visit?.goto('/kerberos')
    await shell.settled('Kerberos')
    const tabs = memberPage.getByRole('navigation', { name: 'Users' }).getByRole('link')
    expect(await tabs.allInnerTexts()).toEqual(['Users', 'Teams', 'Quotas', 'Kerberos'])

    // A member can view the container policy, but cannot change it.
    await visit?.goto('/security')
    await memberPage.getByText('Install system packages').waitFor()
    expect(await memberPage.getByRole('button', { name: 'New rule' }).count()).toBe(0)
  })
})
