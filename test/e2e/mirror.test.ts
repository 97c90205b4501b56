// The Mirror page in a real browser, for an admin and for a member. The tests build on each other.
import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import type { Browser } from 'playwright'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { type Client, createClient } from '../../contract/api/client.ts'
import { hubDirectory, type HubSnapshot } from '../../contract/mirror/content.ts'
import { uploadTree } from '../../contract/trees/upload.ts'
import { Lab, password } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { axe, tooWide } from './accessible.ts'
import { launch, Visit } from './browser.ts'

const bert: HubSnapshot = {
  type: 'model',
  name: 'google-bert/bert-base-uncased',
  commit: '86b5e093'.repeat(5),
  aliases: [],
  refs: ['main'],
  private: false,
  omitted: [],
}

describe('the mirror in the console', needs.chromium, () => {
  let lab: Lab
  let browser: Browser
  let admin: Visit
  let ana: Visit
  let asAna: Client

  beforeAll(async () => {
    ;[lab, browser] = await Promise.all([Lab.start({ agents: 1 }), launch()])
    const url = lab.agents[0]?.url ?? ''
    await lab.client().call('users.create', { body: { name: 'ana', password } })
    const { token } = await lab.client().call('login.create', { body: { user: 'ana', password } })
    asAna = createClient((at, init) =>
      fetch(url + at, {
        ...init,
        headers: { ...(init.headers as object), authorization: `Bearer ${token}` },
      }),
    )
    const viewport = { width: 1024, height: 768 }
    admin = await Visit.open(browser, url, { token: lab.token, viewport })
    ana = await Visit.open(browser, url, { token, viewport })
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })
  afterEach(() => expect([...admin.faults, ...ana.faults]).toEqual([]))

  const button = ({ page }: Visit, name: string | RegExp) => page.getByRole('button', { name })
  const confirm = (name: string) => admin.page.getByRole('dialog').getByRole('button', { name }).click()
  const shows = ({ page }: Visit, text: string) =>
    page.getByText(text).filter({ visible: true }).first().waitFor()
  const expectAccessible = async ({ page }: Visit) =>
    expect([...(await axe(page, page.url())), ...(await tooWide(page))]).toEqual([])

  it('lets an admin set the cluster to offline, which saving the other settings preserves', async () => {
    await admin.goto('/mirror')
    await button(admin, 'Set to offline').click()
    await confirm('Set to offline')
    await shows(admin, 'from this mirror')
    await admin.goto('/environments')
    await button(admin, 'Environment settings').click()
    await expect.poll(() => admin.page.getByLabel('Offline:').isChecked()).toBe(true)
    await confirm('Save')
    await admin.page.getByRole('dialog').waitFor({ state: 'hidden' })
    await ana.goto('/mirror')
    await shows(ana, 'from this mirror')
    expect(await button(ana, /^Set to/).count()).toBe(0)
  })

  it('shows the misses with the command that adds them, and dismisses one', async () => {
    const misses = [
      { type: 'pip', name: 'einops', python: '3.12', arch: 'x64' },
      { type: 'pip', name: 'nunpy', python: '3.10', arch: 'x64' },
      { type: 'hub', name: `hf://${bert.name}` },
    ] as const
    await asAna.call('mirror.report', { body: { misses: [...misses] } })
    await ana.goto('/mirror?tab=misses')
    // A window of this width hides the column with the platform.
    await ana.page.locator('tr', { hasText: /nunpy.*Python 3\.10, x64/s }).waitFor()
    await shows(ana, 'submarine mirror add')
    await expectAccessible(ana)
    await button(ana, 'Dismiss nunpy').click()
    await button(ana, 'Dismiss nunpy').waitFor({ state: 'detached' })
    await shows(ana, `hf://${bert.name}`)
  })

  it("shows an admin the actual content of a member's import before the approval", async () => {
    const entries = Object.entries({
      'wheels/numpy-2.3.0-py3-none-any.whl': 'fake',
      'hub.json': JSON.stringify([bert]),
      [`${hubDirectory(bert)}/config.json`]: '{}',
    }).map(([path, text]) => ({
      path,
      text,
      type: 'file' as const,
      mode: 0o644,
      mtime_us: 0,
      bytes: text.length,
    }))
    const { sha256: upload } = await uploadTree({
      client: asAna,
      entries,
      read: ({ text }) => Readable.from([Buffer.from(text)]),
      createHash: () => createHash('sha256'),
      open: () => expect.unreachable(),
      crc32: () => 0,
      bodyOf: (part) => new Blob([part]),
      sendBlob: ({ pieces }) => asAna.raw('blobs.create', {}, new Blob(pieces)),
      onProgress: () => undefined,
    })
    await asAna.call('mirror.import', { body: { upload, requested: ['einops'] } })
    await admin.goto('/mirror')
    await shows(admin, 'No content')
    await admin.page.getByRole('tab', { name: 'Imports' }).click()
    await button(admin, /^Review/).click()
    await shows(admin, 'approve only if you trust ana')
    await shows(admin, 'numpy')
    await expectAccessible(admin)
    await confirm('Approve for all users')
    await button(admin, /^Withdraw/).waitFor()
    await expectAccessible(admin)
  })

  it('filters the content by name and by type', async () => {
    await admin.page.getByRole('tab', { name: 'Content' }).click()
    const rows = () => admin.page.locator('tbody tr td:first-child').allInnerTexts()
    await admin.page.getByLabel('Search the content').fill('BERT_base')
    await expect.poll(rows).toEqual([bert.name])
    await admin.page.getByLabel('Search the content').fill('')
    await admin.page.getByLabel('Type').selectOption('Python package')
    await expect.poll(rows).toEqual(['numpy'])
    await expectAccessible(admin)
  })

  it('lets an admin withdraw an approval, and the owner delete the import', async () => {
    await admin.goto('/mirror?tab=imports')
    await button(admin, /^Withdraw/).click()
    await confirm('Withdraw')
    await shows(admin, 'Owner only')
    await ana.goto('/mirror?tab=imports')
    await button(ana, /^Delete/).click()
    await ana.page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await shows(ana, 'No imports')
  })
})
