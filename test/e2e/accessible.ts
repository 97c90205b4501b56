// Accessibility checks: axe violations, horizontal overflow and keyboard navigation.
import { AxeBuilder } from '@axe-core/playwright'
import type { Locator, Page } from 'playwright'
import { expect } from 'vitest'

/** Runs all axe rules in the light theme. Other themes change only colours, so they get the contrast rule. */
export async function axeInThemes(page: Page, where: string): Promise<string[]> {
  const faults = await axe(page, `${where}, light`)
  for (const theme of ['dark', 'contrast', 'light']) {
    await page.evaluate(`document.documentElement.dataset.theme = '${theme}'`)
    if (theme !== 'light') faults.push(...(await axe(page, `${where}, ${theme}`, ['color-contrast'])))
  }
  return faults
}

/** Returns the serious and critical axe violations with their elements. By default, all rules run. */
export async function axe(page: Page, where: string, rules?: string[]): Promise<string[]> {
  // Our pages have no third-party frames. Without legacy mode, each check opens an extra page.
  const builder = new AxeBuilder({ page }).setLegacyMode()
  const { violations } = await (rules ? builder.withRules(rules) : builder).analyze()
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, help, nodes }) => `${where}: ${id}: ${help}: ${nodes.map(({ html }) => html).join(' | ')}`)
}

/** Returns the elements (`html`, `main`) that scroll horizontally. */
export function tooWide(page: Page): Promise<string[]> {
  return page.evaluate<string[]>(`['html', 'main'].filter((name) => {
    const { scrollWidth, clientWidth } = document.querySelector(name)
    return scrollWidth > clientWidth
  })`)
}

/** Moves the focus to a control with the keyboard, and presses a key there. */
export async function press(page: Page, key: string, control: Locator, step = 'Tab'): Promise<void> {
  await reach(page, control, step)
  await page.keyboard.press(key)
}

export async function write(page: Page, field: Locator, text: string): Promise<void> {
  await reach(page, field, 'Tab')
  await page.keyboard.press('ControlOrMeta+A')
  await page.keyboard.type(text)
}

async function reach(page: Page, control: Locator, step: string): Promise<void> {
  await control.waitFor()
  for (let steps = 0; !(await hasFocus(control)); steps++) {
    if (steps === 80) throw new Error(`80 times ${step} did not lead to ${String(control)}`)
    await page.keyboard.press(step)
  }
  // Keyboard users need a visible focus outline.
  expect(await control.evaluate(outline), `outline of ${String(control)}`).not.toBe('none')
}

interface Focusable {
  readonly ownerDocument: {
    readonly activeElement: unknown
    readonly defaultView: { getComputedStyle(one: unknown): { readonly outlineStyle: string } }
  }
}

const hasFocus = (control: Locator) =>
  control.evaluate((one: Focusable) => one.ownerDocument.activeElement === one)
const outline = (one: Focusable) => one.ownerDocument.defaultView.getComputedStyle(one).outlineStyle
