// Tests users, teams and tokens in the console, as an admin and as a member.
import type { Browser, Page } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { client, startIssuer } from '../setup/issuer.ts'
import { needs } from '../setup/needs.ts'
import { launch, notLoggedIn, Visit } from './browser.ts'
import { Shell } from './pages/shell.ts'
import { LoginPage } from './pages/login.ts'

describe('users and their resources in the console', needs.chromium, () => {
  let lab: Lab
  let browser: Browser
  let visits: Visit[] = []

  beforeAll(async () => {
    lab = await Lab.start({ agents: 1 })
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

  async function at(path: string, token?: string, heading = 'Users'): Promise<Page> {
    const opened = await Visit.open(browser, lab.agents[0]?.url ?? '', token === undefined ? {} : { token })
    visits.push(opened)
    // Disabling a user ends the login, so an open watch request gets a 401.
    if (token === undefined) opened.expect(notLoggedIn, /status of 401.*\/watch/)
    await opened.goto(path)
    if (token !== undefined) await new Shell(opened.page).settled(heading)
    return opened.page
  }
  const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()
  const row = (page: Page, text: string) => page.getByRole('row').filter({ hasText: text })

  it('creates a user with a one-time password, then edits, disables, enables and deletes it', async () => {
    // Remove the leftover user if this test is being retried.
    await lab
      .client()
      .call('users.delete', { params: { user: 'ana' } })
      .catch(() => undefined)
    const page = await at('/users', lab.token)
    await press(page, 'New user')
    await page.getByLabel('User name').fill('ana')
    await page.getByLabel('Display name').fill('Ana Li')
    await press(page, 'Save')
    const shown = page.getByRole('dialog', { name: 'Password for ana' })
    const password = ((await shown.locator('.secret').innerText()).trim().split(/\s/)[0] ?? '').trim()
    expect(password.length).toBeGreaterThan(9)
    await press(page, 'Done')
    await row(page, 'Ana Li').getByText('one-time password').waitFor()

    const memberPage = await at('/users')
    const loginPage = new LoginPage(memberPage)
    await loginPage.logIn('ana', password)
    await loginPage.choose('a password of her own')
    await new Shell(memberPage).settled('Users')
    expect(await memberPage.getByRole('button', { name: /Edit|New user|Delete/ }).count()).toBe(0)
    visits.at(-1)?.expect(/status of 401.*\/me\/password/)
    await memberPage.goto(new URL('/account', memberPage.url()).href)
    await press(memberPage, 'Change password')
    await memberPage.getByLabel('Current password').fill('not the present one')
    await memberPage.getByLabel('New password').fill('another of her own')
    await memberPage.getByLabel('Confirm password').fill('another of her own')
    await press(memberPage, 'Set password')
    await memberPage.getByText('The current password is incorrect.').waitFor()
    await memberPage.getByLabel('Current password').fill('a password of her own')
    await press(memberPage, 'Set password')
    await memberPage.getByText('Password changed').waitFor()
    // Close her page, because the next steps would log her out.
    await memberPage.close()

    await page.reload()
    await row(page, 'ana').getByText('active').waitFor()
    await press(page, 'Edit ana')
    await page.getByLabel('Role').selectOption('viewer')
    await press(page, 'Save')
    await row(page, 'ana').getByText('viewer').waitFor()
    await press(page, 'Disable ana')
    await press(page, 'Disable')
    await row(page, 'ana').getByText('disabled').waitFor()
    await press(page, 'Enable ana')
    await row(page, 'ana').getByText('active').waitFor()
    await press(page, 'Delete ana')
    await press(page, 'Delete')
    await row(page, 'Ana Li').waitFor({ state: 'detached' })
    // Admins cannot delete their own account.
    expect(await page.getByRole('button', { name: 'Delete admin' }).count()).toBe(0)
  })

  it('creates a team, adds and removes a member with a role, hands over its work and deletes it', async () => {
    await lab.client().call('users.create', { body: { name: 'mia' } })
    const page = await at('/teams', lab.token, 'Teams')
    await page.getByText('No teams').waitFor()
    await press(page, 'New team')
    await page.getByLabel('Name').fill('bio')
    await page.getByLabel('Description').fill('Biologists')
    await press(page, 'Save')
    await row(page, 'bio').getByText('no members').waitFor()
    await press(page, 'Edit bio')
    await page.getByLabel('New member').fill('mia')
    await press(page, 'Add')
    await page.getByLabel('Role of mia').selectOption('admin')
    await press(page, 'Close')
    await row(page, 'bio').getByText('mia (admin)').waitFor()
    await press(page, 'Edit bio')
    await press(page, 'Remove mia')
    await page.getByLabel('Role of mia').waitFor({ state: 'detached' })
    await press(page, 'Close')
    const params = { dataset: 'admin/cells' }
    await lab.client().call('datasets.put', { params, body: { url: 'https://data.example/a', team: 'bio' } })
    await press(page, 'Delete bio')
    await press(page, 'Hand over work')
    await page.getByLabel('Receiver').selectOption('user:mia')
    await page.getByText('Leaves team').waitFor()
    await press(page, 'Hand over')
    await page.getByRole('button', { name: 'Hand over work' }).waitFor({ state: 'detached' })
    expect(await lab.client().call('datasets.get', { params })).toMatchObject({ owner: 'mia', team: null })
    await press(page, 'Delete')
    await page.getByText('No teams').waitFor()
  })

  it('the web console hides admin actions from non-admin users', async () => {
    const body = { user: 'noor', password: 'a password of her own' }
    await lab.client().call('users.create', { body: { name: body.user, password: body.password } })
    const { token } = await lab.client().call('login.create', { body })
    const adminPage = await at('/users', lab.token)
    const memberPage = await at('/users', token)
    for (const [path, heading, action] of [
      ['/nodes/host-1', 'host-1', 'Drain'],
      ['/quotas', 'Quotas', 'New quota'],
    ] as const) {
      for (const page of [adminPage, memberPage]) {
        await page.goto(new URL(path, page.url()).href)
        await new Shell(page).settled(heading)
      }
      await adminPage.getByRole('button', { name: action }).waitFor()
      expect(await memberPage.getByRole('button', { name: action }).count()).toBe(0)
    }
  })

  it('logs in and out through OIDC, and rejects an OIDC user with the name of a local account', async () => {
    const url = lab.agents[0]?.url ?? ''
    const issuer = await startIssuer({
      people: { dana: { preferred_username: 'dana' }, admin: { preferred_username: 'admin' } },
      redirectUris: [`${url}/api/v2/login/campus/callback`],
      afterSignOut: [`${url}/`],
    })
    try {
      const settings = { kind: 'oidc', issuer: issuer.url, client_id: client.id, title: 'Campus' } as const
      const body = { settings, secret: client.secret }
      await lab.client().call('identityProviders.put', { params: { provider: 'campus' }, body })
      const submit = (page: Page) => page.locator('button[type="submit"]').click()
      const logInWithProvider = async (login: string, page: Page) => {
        await page.getByRole('link', { name: 'Log in with Campus' }).click()
        await page.locator('input[name="login"]').fill(login)
        await page.locator('input[name="password"]').fill('any')
        await submit(page)
        await submit(page)
        await page.waitForURL(`${url}/**`)
      }
      const logInNewBrowser = async (login: string) => {
        const context = await browser.newContext()
        const page = await context.newPage()
        await page.goto(url)
        await logInWithProvider(login, page)
        return { page, context }
      }
      const dana = await logInNewBrowser('dana')
      await dana.page.getByText('dana', { exact: true }).first().waitFor()
      // Logout also ends the provider's login, so the next user must authenticate again.
      await new Shell(dana.page).logOut()
      await press(dana.page, 'Yes, sign me out')
      await dana.page.waitForURL(`${url}/**`)
      // Login still works after the provider rotates its signing keys.
      issuer.rotate()
      await logInWithProvider('dana', dana.page)
      await dana.page.getByText('dana', { exact: true }).first().waitFor()
      await dana.context.close()
      // This name belongs to a local account.
      const eve = await logInNewBrowser('admin')
      await eve.page
        .getByRole('alert')
        .getByText(/The name admin already belongs to/)
        .waitFor()
      await eve.context.close()
    } finally {
      await lab.client().call('identityProviders.delete', { params: { provider: 'campus' } })
      await issuer.stop()
    }
  })

  it('creates a scoped API token and revokes it', async () => {
    const page = await at('/tokens', lab.token, 'Tokens')
    await press(page, 'New token')
    await page.getByLabel('Name').fill('dashboard')
    await page.getByLabel('Scopes').fill('node:read token:create')
    await press(page, 'Create token')
    const token = (await page.getByRole('dialog').locator('.secret').innerText()).trim().split(/\s/)[0] ?? ''
    const statusOf = async (path: string) =>
      (await fetch(`${lab.agents[0]?.url}/api/v2${path}`, { headers: { authorization: `Bearer ${token}` } }))
        .status
    expect([await statusOf('/nodes'), await statusOf('/experiments')]).toEqual([200, 403])
    await fetch(`${lab.agents[0]?.url}/api/v2/tokens`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ name: 'backdoor', scopes: ['node:read'] }),
    })
    await press(page, 'Done')
    await row(page, 'backdoor').waitFor()
    await row(page, 'dashboard').getByRole('button').click()
    await page.getByRole('dialog').getByText('backdoor').waitFor()
    await page.getByLabel('Also stop this work').check()
    await press(page, 'Revoke')
    await row(page, 'backdoor').waitFor({ state: 'detached' })
    await row(page, 'dashboard').waitFor({ state: 'detached' })
    expect(await statusOf('/nodes')).toBe(401)
  })

  it('creates, updates, shares and deletes a secret without showing its value', async () => {
    await lab.client().call('users.create', { body: { name: 'noa' } })
    visits.push(await Visit.open(browser, lab.agents[0]?.url ?? '', { token: lab.token }))
    const { page } = visits[0] as Visit
    await visits[0]?.goto('/secrets')
    await page.getByText('No secrets').waitFor()
    await press(page, 'New secret')
    await page.getByLabel('Name').fill('bucket')
    await page.getByLabel('Kind').selectOption('s3')
    await page.getByLabel('Value', { exact: true }).fill('under the doormat')
    await press(page, 'Save')
    await row(page, 'admin/bucket').getByText('not shared').waitFor()
    const stored = async () => lab.client().call('secrets.get', { params: { secret: 'bucket' }, query: {} })
    expect(await stored()).toMatchObject({ kind: 's3', version: 1, bytes: 17 })
    expect(await page.content()).not.toContain('under the doormat')

    await press(page, 'Edit admin/bucket')
    await page
      .getByLabel('Or upload a file')
      .setInputFiles({ name: 'key', mimeType: '', buffer: Buffer.alloc(300, 0xff) })
    await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
    await expect.poll(stored, { timeout: 20_000 }).toMatchObject({ kind: 's3', version: 2, bytes: 300 })

    // Sharing with an unknown user fails.
    visits[0]?.expect(/status of 400.*sharing/)
    await press(page, 'Share admin/bucket')
    const dialog = page.getByRole('dialog', { name: 'Share admin/bucket' })
    await dialog.getByRole('textbox', { name: 'Name' }).fill('nobody-there')
    await dialog.getByRole('button', { name: 'Share', exact: true }).click()
    await dialog.getByRole('alert').getByText('nobody-there').waitFor()
    await dialog.getByRole('textbox', { name: 'Name' }).fill('noa')
    await dialog.getByRole('button', { name: 'Share', exact: true }).click()
    await row(page, 'admin/bucket').getByText('noa').waitFor()
    expect((await stored()).sharing.shares).toEqual([{ with: 'user:noa', level: 'run' }])

    await press(page, 'Delete admin/bucket')
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await page.getByText('No secrets').waitFor()
  })

  it('creates and updates an environment, sets it as default and selects it for an experiment', async () => {
    visits.push(await Visit.open(browser, lab.agents[0]?.url ?? '', { token: lab.token }))
    const { page } = visits[0] as Visit
    await visits[0]?.goto('/environments')
    await press(page, 'New environment')
    const dialog = page.getByRole('dialog')
    await dialog.getByLabel('Name').fill('torch')
    await dialog.getByLabel('Container image').fill('torch:1')
    await press(page, 'Save')
    await press(page, 'Edit admin/torch')
    await dialog.getByLabel('Container image').fill('torch:2')
    await press(page, 'Save')
    await row(page, 'admin/torch').getByText('torch:2').waitFor()
    await page.getByRole('button', { name: 'Versions of admin/torch' }).click()
    await dialog.getByText('torch:1').waitFor()
    await page.keyboard.press('Escape')

    const defaults = () => lab.client().call('environmentDefaults.get', {})
    await page.getByLabel('Your default').selectOption('admin/torch')
    await expect.poll(defaults, { timeout: 20_000 }).toEqual({ user: 'admin/torch', cluster: null })
    await lab.client().call('environmentDefaults.set_user', { body: { environment: null } })

    await visits[0]?.goto('/experiments/new')
    await page.getByRole('combobox', { name: /^Environment/ }).selectOption('admin/torch')
    await expect.poll(() => page.getByLabel('Image', { exact: true }).isDisabled()).toBe(true)
  })

  it('creates a volume and browses the files that a task wrote to it', async () => {
    visits.push(await Visit.open(browser, lab.agents[0]?.url ?? '', { token: lab.token }))
    const { page } = visits[0] as Visit
    await visits[0]?.goto('/volumes')
    await press(page, 'New volume')
    await page.getByRole('dialog').getByLabel('Name').fill('home')
    await page.getByRole('dialog').getByLabel('Size limit').fill('2Gi')
    await press(page, 'Save')
    await row(page, 'admin/home').getByText('0 B / 2 GiB').waitFor()
    const command = 'mkdir ~/notes; echo remember > ~/notes/todo.txt'
    await lab.ended(
      (await lab.submit({ name: 'w', command, home: true, resources: 'cpu=0.1, memory=64Mi' })).id,
    )
    await row(page, 'admin/home').filter({ hasText: 'host-1' }).getByText('Idle').waitFor()
    await page.getByRole('link', { name: 'Browse admin/home' }).click()
    await page.getByRole('link', { name: 'notes', exact: true }).click()
    await page.getByRole('link', { name: 'todo.txt', exact: true }).click()
    await page.getByText('remember').waitFor()
  })

  it("sets an experiment's visibility and shares it with a user", async () => {
    await lab.client().call('users.create', { body: { name: 'kim' } })
    const { id } = await lab.submit({
      name: 'shared',
      command: 'sleep 600',
      resources: 'cpu=0.1, memory=64Mi',
    })
    visits.push(await Visit.open(browser, lab.agents[0]?.url ?? '', { token: lab.token }))
    const { page } = visits[0] as Visit
    await visits[0]?.goto(`/experiments/${id}`)
    await press(page, 'More')
    await press(page, 'Share')
    const dialog = page.getByRole('dialog', { name: 'Share shared' })
    await dialog.getByLabel('Visibility').selectOption('everyone')
    await dialog.getByRole('textbox', { name: 'Name' }).fill('kim')
    await dialog.getByLabel('Access level').selectOption('write')
    await dialog.getByRole('button', { name: 'Share', exact: true }).click()
    await dialog.waitFor({ state: 'detached' })
    const { sharing } = await lab.client().call('experiments.get', { params: { experiment: id }, query: {} })
    expect(sharing).toEqual({ visibility: 'everyone', shares: [{ with: 'user:kim', level: 'write' }] })
    await lab.client().call('experiments.stop', { params: { experiment: id } })
  })

  it('shares a project with its jobs, and offers it to a user who accepts it', async () => {
    const admin = lab.client()
    const params = { project: 'admin/paper' }
    const password = 'a long enough password'
    await admin.call('users.create', { body: { name: 'lea', password } })
    const { token } = await admin.call('login.create', { body: { user: 'lea', password } })
    await admin.call('projects.put', { params, body: {} })
    const { id } = await lab.submit({
      name: 'seed-1',
      project: 'paper',
      command: 'true',
      resources: 'cpu=0.1, memory=64Mi',
    })
    await lab.ended(id)
    const page = await at('/projects?project=admin/paper', lab.token, 'admin/paper')
    await press(page, 'Share admin/paper')
    await page.getByRole('textbox', { name: 'Name' }).fill('lea')
    await press(page, 'Add')
    expect(await page.getByLabel('Your jobs that user:lea can read').inputValue()).toBe('masked')
    await press(page, 'Share')
    await page.getByText('lea can read 1 of your jobs.').first().waitFor()
    await press(page, 'Offer to a new owner')
    await page.getByLabel('Receiver').selectOption('user:lea')
    await row(page, id).waitFor()
    await press(page, 'Send offer')
    await page.getByRole('button', { name: 'Withdraw offer' }).waitFor()

    const ofLea = await at('/projects?project=admin/paper', token, 'admin/paper')
    // The handover changes which jobs the project shares with her, so her page lists them again.
    visits.at(-1)?.expect(/status of 410.*\/watch/)
    await press(ofLea, 'Jobs')
    await row(ofLea, 'seed-1').waitFor()
    await ofLea.keyboard.press('Escape')
    await press(ofLea, 'Review offer')
    await press(ofLea, 'Accept')
    await ofLea.getByRole('button', { name: 'Offer to a new owner' }).waitFor()
    expect((await admin.call('experiments.get', { params: { experiment: id } })).owner).toBe('lea')
  })
})
