import { expect, it, onTestFinished } from 'vitest'
import { menuTemplate } from './menu.ts'
import { setLanguage } from './menu-text.ts'

it('gives every menu item a Chinese label', () => {
  onTestFinished(() => void setLanguage('en'))
  setLanguage('zh-CN')
  const nothing = () => undefined
  const menus = menuTemplate({ connections: nothing, saveDiagnostics: nothing, page: nothing }, false)
  const items = menus.flatMap((menu) => [menu, ...(menu.submenu as typeof menus)])
  for (const { label } of items.filter(({ type }) => !type)) expect(label).toMatch(/^\p{Script=Han}/u)
})
