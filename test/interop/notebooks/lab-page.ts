import type { Locator, Page } from 'playwright'

/** A tab that shows JupyterLab. */
export class LabPage {
  readonly page: Page

  constructor(page: Page) {
    this.page = page
  }

  /** The server's URL, with a final slash. */
  get base(): string {
    const { origin, pathname } = new URL(this.page.url())
    return origin + (/^\/sessions\/[^/]+\//.exec(pathname)?.[0] ?? '/')
  }

  get notebook(): Locator {
    return this.page.locator('.jp-NotebookPanel:visible')
  }

  /** Calls Jupyter's REST API from the page. */
  api<T>(method: string, route: string, json?: object): Promise<T> {
    const request = JSON.stringify({ method, body: json && JSON.stringify(json) })
    return this.page.evaluate(`(async () => {
      const headers = { 'x-xsrftoken': /_xsrf=([^;]*)/.exec(document.cookie)?.[1] ?? '' }
      const response = await fetch(${JSON.stringify(`${this.base}api/${route}`)}, { ...${request}, headers })
      if (!response.ok) throw new Error(await response.text())
      return response.status === 204 ? null : response.json()
    })()`)
  }

  async newNotebook(kernel = /Python 3/): Promise<void> {
    await this.page.locator('.jp-LauncherCard[data-category="Notebook"]:visible', { hasText: kernel }).click()
    await this.ready()
  }

  /** Waits until JupyterLab has started, and returns `base`. */
  async opened(): Promise<string> {
    await this.page.locator('.jp-FileBrowser').waitFor()
    return this.base
  }

  async ready(): Promise<void> {
    await this.page.locator('#jupyterlab-splash').waitFor({ state: 'detached' })
    await this.notebook.locator('.jp-Notebook-ExecutionIndicator[data-status="idle"]').waitFor()
    await this.page.locator('#jp-main-statusbar').getByText('| Idle').waitFor()
  }

  /** Clicks an entry of the menu bar, and then one entry of each menu that opens. */
  async menu(top: string, ...entries: string[]): Promise<void> {
    try {
      await this.page.locator('.lm-MenuBar').getByText(top, { exact: true }).click()
    } catch (cause) {
      const dialogs = await this.page.locator('.jp-Dialog').allInnerTexts()
      throw new Error(`Could not open the menu ${top}. Open dialogs: ${JSON.stringify(dialogs)}`, { cause })
    }
    for (const entry of entries) await this.page.locator('.lm-Menu').getByText(entry, { exact: true }).click()
  }

  confirm(button: string): Promise<void> {
    return this.page.locator('.jp-Dialog-button').getByText(button, { exact: true }).click()
  }

  async restartKernel(): Promise<void> {
    await this.menu('Kernel', 'Restart Kernel…')
    await Promise.all([this.page.waitForResponse(/\/restart\b/), this.confirm('Restart')])
    await this.ready()
  }

  async runCell(index: number): Promise<void> {
    await this.notebook.locator('.jp-Cell .jp-InputArea .cm-content').nth(index).click()
    await this.page.keyboard.press('Control+Enter')
  }

  /** Waits for one of the session's notices. */
  notice(text: string): Promise<void> {
    return this.page.locator('.submarine-notices').getByText(text).waitFor()
  }

  /** Types code into the last cell, and runs it. */
  async run(code: string): Promise<void> {
    await this.notebook.locator('.jp-CodeCell .cm-content').last().click()
    await this.page.keyboard.insertText(code)
    await this.page.keyboard.press('Shift+Enter')
  }

  output(text: string): Promise<void> {
    return this.notebook.locator('.jp-OutputArea-output', { hasText: text }).first().waitFor()
  }

  /** Types a command into a new terminal, and returns what that prints. Throws if the command fails. */
  async shell(command: string): Promise<string> {
    const opening = this.page.waitForEvent('websocket', (socket) => socket.url().includes('/terminals/'))
    const [socket] = await Promise.all([opening, this.menu('File', 'New', 'Terminal')])
    let output = ''
    // The terminal draws on a canvas, which a test cannot read.
    const ended = socket.waitForEvent('framereceived', ({ payload }) => {
      output += String((JSON.parse(String(payload)) as unknown[])[1])
      return /status=\d/.test(output)
    })
    await this.page.locator('.xterm-screen:visible').click()
    await this.page.keyboard.insertText(`${command}; echo status=$?`)
    await this.page.keyboard.press('Enter')
    await ended
    if (!output.includes('status=0')) throw new Error(`The command failed:\n${output}`)
    return output
  }

  /** Saves a new notebook. */
  async saveAs(name: string): Promise<void> {
    await this.save()
    await this.page.locator('.jp-Dialog input:not([type="checkbox"])').fill(name)
    await this.page.getByRole('button', { name: 'Rename and Save' }).click()
  }

  save(): Promise<void> {
    return this.page.keyboard.press('Control+s')
  }
}
