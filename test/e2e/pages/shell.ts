import type { Locator, Page } from 'playwright'

/** The layout around every page: sidebar, banner and status bar. */
export class Shell {
  protected readonly page: Page

  constructor(page: Page) {
    this.page = page
  }

  get main(): Locator {
    return this.page.getByRole('main')
  }

  get heading(): Locator {
    return this.page.getByRole('heading', { level: 1 })
  }

  /** The alert banner above the page. */
  get banner(): Locator {
    return this.page.locator('.banner[role="alert"]')
  }

  get foot(): Locator {
    return this.page.getByRole('contentinfo')
  }

  get toasts(): Locator {
    return this.page.locator('.toasts')
  }

  get dialog(): Locator {
    return this.page.getByRole('dialog')
  }

  async go(title: string): Promise<void> {
    await this.page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: title }).click()
    await this.page.getByRole('heading', { level: 1, name: title }).waitFor()
  }

  /** Waits until the page has its heading and has finished loading. */
  async settled(heading?: string): Promise<void> {
    await this.page.getByRole('heading', heading ? { name: heading, exact: true } : { level: 1 }).waitFor()
    await this.page.getByRole('contentinfo').getByText('Live', { exact: true }).waitFor()
    const loading = this.page.locator('main [role="status"]', { hasText: /^Loading/ })
    await loading.first().waitFor({ state: 'detached' })
  }

  async logOut(): Promise<void> {
    await this.page.locator('.sidebar').getByRole('button', { name: 'Log out' }).click()
  }

  /** Clicks a button on the page, then the button of the same name in the confirmation dialog. */
  protected async confirmed(verb: string): Promise<void> {
    await this.main.getByRole('button', { name: verb, exact: true }).click()
    await this.dialog.getByRole('button', { name: verb, exact: true }).click()
    await this.dialog.waitFor({ state: 'hidden' })
  }
}
