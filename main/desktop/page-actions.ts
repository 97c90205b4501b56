import type { BrowserWindow, ContextMenuParams } from 'electron'
import type { PageTools } from '../electron/page-tools.ts'
import { findBar } from './find-bar.ts'
import { item, type PageAction, role, separator } from './menu.ts'
import type { Profile } from './profiles.ts'
import { consoleOrigin } from './window-policy.ts'

interface Links {
  readonly open: (url: string) => void
  readonly profile: () => Profile | undefined
}

let focused: Record<PageAction, () => void> | undefined

export const focusedPage = (action: PageAction): void => focused?.[action]()

/** Gives a window its context menu, find bar and history. Chromium itself handles the mouse's back and forward buttons. */
export function equipWindow(window: BrowserWindow, tools: PageTools, links: Links): void {
  const page = window.webContents
  const history = page.navigationHistory
  const actions = {
    back: () => history.goBack(),
    forward: () => history.goForward(),
    find: findBar(window, tools),
  }
  window.on('focus', () => (focused = actions))
  window.on('closed', () => focused === actions && (focused = undefined))

  function itemsAt({ linkURL, isEditable, selectionText, mediaType, x, y }: ContextMenuParams) {
    const groups = [
      linkURL && [
        item('openLink', () => links.open(linkURL)),
        item('copyLink', () => tools.copy(forBrowsers(linkURL, links.profile()))),
      ],
      mediaType === 'image' && [item('copyImage', () => page.copyImageAt(x, y))],
      isEditable
        ? (['cut', 'copy', 'paste', 'selectAll'] as const).map(role)
        : selectionText && [role('copy')],
    ]
    return groups.flatMap((group) => (group ? [separator, ...group] : [])).slice(1)
  }
  // A page that shows its own menu prevents this event.
  page.on('context-menu', (_, at) => {
    const items = itemsAt(at)
    const back = { ...item('back', actions.back), enabled: history.canGoBack() }
    const forward = { ...item('forward', actions.forward), enabled: history.canGoForward() }
    tools.popUp(window, items.length ? items : [back, forward, role('reload')])
  })
}

/** Returns the address at which a browser finds a page of the console. */
function forBrowsers(url: string, profile: Profile | undefined): string {
  const origin = profile?.publicOrigin ?? profile?.addresses[0]
  return origin && url.startsWith(`${consoleOrigin}/`) ? origin + url.slice(consoleOrigin.length) : url
}
