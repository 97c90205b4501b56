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

  /** Follows an entry of the navigation, and then one of its tabs. */
  async go(entry: string, tab?: string): Promise<void> {
    const link = this.page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: entry })
    await link.click()
    await link.and(this.page.locator('[aria-current]')).waitFor()
    if (tab)
      await this.page
        .getByRole('navigation', { name: entry })
        .getByRole('link', { name: tab, exact: true })
        .click()
    await this.page.getByRole('heading', { level: 1, name: tab ?? entry }).waitFor()
  }

  /** Opens the account menu, and returns the sidebar that contains it. */
  async account(): Promise<Locator> {
    const sidebar = this.page.locator('.sidebar')
    await sidebar.getByRole('button', { name: /^Logged in as/ }).click()
    return sidebar
  }

  /** Follows a link of the account menu. */
  async goToOwn(name: string): Promise<void> {
    await (await this.account()).getByRole('link', { name, exact: true }).click()
    await this.page.getByRole('heading', { level: 1, name }).waitFor()
  }

  /** Opens the menu with the other actions of an experiment. */
  more(): Promise<void> {
    return this.main.getByRole('button', { name: 'More', exact: true }).click()
  }

  /** Shows the folded fields of a form. */
  unfold(): Promise<void> {
    return this.main.getByRole('button', { name: 'More options' }).click()
  }

  /** Waits until the page has its heading and has finished loading. */
  async settled(heading?: string): Promise<void> {
    await this.page
      .getByRole('heading', { level: 1, ...(heading && { name: heading, exact: true }) })
      .waitFor()
    await this.page.getByRole('contentinfo').getByText('Live', { exact: true }).waitFor()
    const loading = this.page.locator('main [role="status"]', { hasText: /^Loading/ })
    await loading.first().waitFor({ state: 'detached' })
  }

  async logOut(): Promise<void> {
    await (await this.account()).getByRole('button', { name: 'Log out' }).click()
  }

  /** Clicks a button on the page, then the button of the same name in the confirmation dialog. */
  protected async confirmed(verb: string): Promise<void> {
    if (verb === 'Delete') await this.more()
    await this.main.getByRole('button', { name: verb, exact: true }).click()
    await this.dialog.getByRole('button', { name: verb, exact: true }).click()
    await this.dialog.waitFor({ state: 'hidden' })
  }
}
