// The bar is a view above the page. Inside the page, it would match its own text, lose the focus with each search, and be
// readable by a session's scripts.
import type { BrowserWindow, WebContentsView } from 'electron'
import type { PageTools } from '../electron/page-tools.ts'
import { text } from './menu-text.ts'

const size = { width: 360, height: 40 }

/** The bar logs each action as `ACTION TEXT`, so it needs no preload script. */
const html = () => `<!doctype html><meta charset="utf-8"><meta name="color-scheme" content="light dark">
<body style="display:flex;align-items:center;gap:4px;box-sizing:border-box;height:100vh;margin:0;padding:6px;border:1px solid gray;font:13px system-ui">
<input id="field" aria-label="${text('find')}" placeholder="${text('find')}" maxlength="500" style="flex:1;min-width:0;font:inherit">
<output id="count"></output>
<button title="${text('previous')}" onclick="send('previous')">↑</button>
<button title="${text('next')}" onclick="send('next')">↓</button>
<button title="${text('close')}" onclick="send('close')">×</button>
<script>
  const send = (action) => console.log(action + ' ' + field.value)
  field.oninput = () => send('start')
  onkeydown = ({ key, shiftKey, isComposing, target }) => {
    if (isComposing) return
    if (key === 'Enter' && target === field) send(shiftKey ? 'previous' : 'next')
    if (key === 'Escape') send('close')
  }
  field.focus()
</script>`

/** Returns a function that opens the window's find bar, or focuses it. */
export function findBar(window: BrowserWindow, { createView }: PageTools): () => void {
  const page = window.webContents
  let bar: WebContentsView | undefined
  const run = (script: string) => void bar?.webContents.executeJavaScript(script).catch(() => undefined)
  const place = () =>
    bar?.setBounds({ ...size, x: window.contentView.getBounds().width - size.width - 16, y: 0 })
  function close(): void {
    if (!bar) return
    window.contentView.removeChildView(bar)
    bar.webContents.close()
    bar = undefined
    page.stopFindInPage('keepSelection')
    page.focus()
  }
  function act(action: string, query: string): void {
    if (action === 'close') return close()
    // Despite its name, `findNext` starts a new search.
    if (query)
      return void page.findInPage(query, { findNext: action === 'start', forward: action !== 'previous' })
    page.stopFindInPage('clearSelection')
    run(`count.value = ''`)
  }
  page.on('found-in-page', (_, found) => run(`count.value = '${found.activeMatchOrdinal}/${found.matches}'`))
  page.on('did-navigate', close)
  window.contentView.on('bounds-changed', place)
  window.on('closed', () => bar?.webContents.close())
  return () => {
    if (!bar) {
      bar = createView()
      bar.webContents.on('dom-ready', () => bar?.webContents.focus())
      bar.webContents.on('will-navigate', (event) => event.preventDefault())
      bar.webContents.on('console-message', ({ message, level }) => {
        const [action = ''] = message.split(' ', 1)
        if (level === 'info') act(action, message.slice(action.length + 1))
      })
      bar.webContents.loadURL(`data:text/html,${encodeURIComponent(html())}`).catch(() => undefined)
      window.contentView.addChildView(bar)
      place()
    } else {
      run('field.select()')
      bar.webContents.focus()
    }
  }
}
