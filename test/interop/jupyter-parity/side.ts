import type { Browser } from 'playwright'
import { LabPage } from '../notebooks/lab-page.ts'
import type { Behaviour } from './behaviours.ts'
import { fileOf, type SavedNotebook, screenOf } from './observations.ts'

/** One of the JupyterLabs that are compared. */
export class Side {
  readonly lab: LabPage
  #file = ''

  private constructor(lab: LabPage) {
    this.lab = lab
  }

  static async open(browser: Browser, url: string): Promise<Side> {
    const page = await browser.newPage({ ignoreHTTPSErrors: true, viewport: { width: 1280, height: 1400 } })
    page.setDefaultTimeout(60_000)
    page.on('dialog', (dialog) => void dialog.accept())
    await page.goto(url)
    const lab = new LabPage(page)
    await lab.opened()
    return new Side(lab)
  }

  /** Acts on a new notebook, and saves it. */
  async perform(title: string, behaviour: Behaviour): Promise<void> {
    const { lab } = this
    const name = `${title.replaceAll(/\W+/g, '-')}.ipynb`
    for (const { id } of await lab.api<{ id: string }[]>('GET', 'sessions'))
      await lab.api('DELETE', `sessions/${id}`)
    await lab.api('PUT', `contents/${name}`, { type: 'notebook', content: notebookOf(behaviour.cells) })
    await lab.page.goto(`${lab.base}lab/tree/${name}?reset`)
    await lab.ready()
    this.#file = (await behaviour.act(lab)) ?? name
    await lab.notebook.getByText('[*]:').first().waitFor({ state: 'detached' })
    await lab.ready()
  }

  /** Saves the notebook, and returns the screen and the file. */
  async observe(): Promise<{ screen: object[]; file: object }> {
    const { lab } = this
    await lab.menu('File', 'Save Notebook')
    await lab.page.locator('.lm-TabBar-tab.jp-mod-current:not(.jp-mod-dirty)').waitFor()
    const { content } = await lab.api<{ content: SavedNotebook }>('GET', `contents/${this.#file}`)
    return { screen: await screenOf(lab), file: fileOf(content) }
  }
}

function notebookOf(sources: readonly string[]): object {
  const cells = sources.map((source, at) => ({
    id: `cell-${at}`,
    metadata: {},
    source: source.replace(/^md:/, ''),
    ...(source.startsWith('md:')
      ? { cell_type: 'markdown' }
      : { cell_type: 'code', outputs: [], execution_count: null }),
  }))
  const kernelspec = { name: 'python3', display_name: 'Python 3', language: 'python' }
  return { nbformat: 4, nbformat_minor: 5, metadata: { kernelspec }, cells }
}
