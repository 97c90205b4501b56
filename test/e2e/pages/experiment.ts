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

  /** How many lines the log has. */
  async lines(): Promise<number> {
    const text = await this.main.getByRole('region', { name: 'Log' }).locator('.count').innerText()
    return Number(text.split(' ')[0]?.replaceAll(',', ''))
  }

  /** The newest value that a chart tells, and what it has drawn. */
  async chart(title: string): Promise<{ last: number; drawn: string }> {
    const chart = this.main.getByRole('figure', { name: title })
    const last = Number(await chart.locator('.legend b').first().innerText())
    const canvas = chart.locator('canvas')
    return { last, drawn: await canvas.evaluate((drawing: { toDataURL(): string }) => drawing.toDataURL()) }
  }

  /** Of its own metrics; what it used is drawn below them, once it has run for a while. */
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

  /** Download a file by its link; the bytes' SHA-256 and the name it would be kept under. */
  async download(path: string): Promise<{ name: string; sha256: string; bytes: Buffer }> {
    const coming = this.page.waitForEvent('download')
    await this.main.getByRole('link', { name: `Download ${path}` }).click()
    const download = await coming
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

  async clone(): Promise<void> {
    await this.main.getByRole('link', { name: 'Clone' }).click()
    await this.page.getByRole('heading', { level: 1, name: 'New experiment' }).waitFor()
  }
}
