import {
  app,
  type BrowserWindow,
  clipboard,
  Menu,
  type MenuItemConstructorOptions,
  screen,
  WebContentsView,
} from 'electron'

export type PageTools = typeof pageTools

/** The parts of Electron that menus, the find bar and the placement of windows need. */
export const pageTools = {
  locale: () => app.getLocale(),
  workAreas: () => screen.getAllDisplays().map(({ workArea }) => workArea),
  copy: (text: string) => void clipboard.writeText(text),
  popUp: (window: BrowserWindow, items: MenuItemConstructorOptions[]) =>
    Menu.buildFromTemplate(items).popup({ window }),
  /** Returns a view with no access to the console's data. */
  createView: () =>
    new WebContentsView({ webPreferences: { partition: 'find-bar', sandbox: true, spellcheck: false } }),
}
