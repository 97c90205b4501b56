import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import type { Locator } from 'playwright'
import { Shell } from './shell.ts'

export class ExperimentPage extends Shell {
  get id(): string {
    return /\/experiments\/([^/?]+)/.exec(this.page.url())?.[1] ?? ''
  }

  async state(): Promise<string> {
    return (await this.main.locator('.status.large').innerText()).trim()
  }

  async tab(title: 'Overview' | 'Log' | 'Files' | 'Events' | 'Terminal' | 'Spec'): Promise<Locator> {
    await this.main.getByRole('tab', { name: title }).click()
    const panel = this.main.getByRole('tabpanel', { name: title })
    await panel.waitFor()
    return panel
  }

  /** Returns the number of log lines. */
  async lines(): Promise<number> {
    const text = await this.main.getByRole('region', { name: 'Log' }).locator('.count').innerText()
    return Number(text.split(' ')[0]?.replaceAll(',', ''))
  }

  /** Returns a chart's latest value, and its canvas as a data URL. */
  async chart(title: string): Promise<{ last: number; drawn: string }> {
    const chart = this.main.getByRole('figure', { name: title })
    const last = Number(await chart.locator('.legend b').first().innerText())
    const canvas = chart.locator('canvas')
    return { last, drawn: await canvas.evaluate((drawing: { toDataURL(): string }) => drawing.toDataURL()) }
  }

  /** The charts of the experiment's own metrics, without the resource usage charts. */
  get charts(): Locator {
    return this.main.getByRole('figure', { name: /^(loss|accuracy)/ })
  }

  /** Opens a file or directory in the Files tab. */
  async open(name: string): Promise<void> {
    await this.main.getByRole('link', { name, exact: true }).click()
    await this.main
      .getByRole('navigation', { name: 'Path' })
      .locator('b')
      .getByText(name, { exact: true })
      .waitFor()
  }

  /** The SHA-256 of the file that is open in the Files tab. */
  digest(): Promise<string | null> {
    return this.main.locator('.facts code').getAttribute('title')
  }

  /** Downloads a file. Returns its suggested name, SHA-256 and content. */
  async download(path: string): Promise<{ name: string; sha256: string; bytes: Buffer }> {
    const downloadEvent = this.page.waitForEvent('download')
    await this.main.getByRole('link', { name: `Download ${path}` }).click()
    const download = await downloadEvent
    const bytes = await readFile(await download.path())
    return {
      name: download.suggestedFilename(),
      sha256: createHash('sha256').update(bytes).digest('hex'),
      bytes,
    }
  }

  stop(): Promise<void> {
    return this.confirmed('Stop')
  }

  delete(): Promise<void> {
    return this.confirmed('Delete')
  }

  async editAndRunAgain(): Promise<void> {
    await this.main.getByRole('link', { name: 'Edit and run again' }).click()
    await this.page.getByRole('heading', { level: 1, name: 'New experiment' }).waitFor()
  }
}
