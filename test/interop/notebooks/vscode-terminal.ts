import type { Page } from 'playwright'
import { expect } from 'vitest'

/** Opens a terminal in VS Code, and starts a command in it. */
export async function runInTerminal(page: Page, command: string): Promise<void> {
  const rows = page.locator('.xterm-rows')
  await page.keyboard.press('Control+Shift+Backquote')
  await rows.getByText('$').waitFor()
  // VS Code restarts an unused terminal when its git extension starts, which can drop the first keys.
  const probe = async () => {
    await page.locator('.xterm-helper-textarea').pressSequentially('echo ready-$?\n')
    return rows.innerText()
  }
  await expect.poll(probe, { timeout: 120_000, interval: 2000 }).toContain('ready-0')
  await page.keyboard.type(`${command}\n`)
}
