// Shows a session's notices in its editor's page, and reports typing and clicking. An open tab alone is not activity.
{
  const base = /^.*?\/sessions\/[^/]+\//.exec(location.pathname)[0]
  const storageKey = `dismissed-notices:${base}`
  const unreachable =
    'The session has stopped or is unreachable, so changes cannot be saved. Copy unsaved work before you reload this page.'
  const suspended =
    'The session is suspended, and its variables are kept. Resume it to run cells or save. It then waits for its GPU.'
  const list = document.body.appendChild(document.createElement('div'))
  list.className = 'submarine-notices'
  list.style.cssText = 'position:fixed;z-index:99999;inset:auto 20% 32px;font:14px sans-serif'
  const dismissed = () => JSON.parse(localStorage.getItem(storageKey) ?? '[]')
  const store = (keys) => localStorage.setItem(storageKey, JSON.stringify(keys))
  const rows = new Map()

  const addRow = (key) => {
    const row = Object.assign(document.createElement('div'), { role: 'alert' })
    row.style.cssText =
      'display:flex;gap:12px;justify-content:space-between;margin-top:4px;padding:12px;background:#fde68a;color:#000'
    const button = Object.assign(document.createElement('button'), { textContent: 'Dismiss' })
    button.style.alignSelf = 'start'
    button.addEventListener('click', () => {
      store([...dismissed(), key])
      row.remove()
    })
    row.append(document.createElement('span'), button)
    const port = /^port-(\d+)$/.exec(key)?.[1]
    if (port) {
      const link = { href: `${base}proxy/${port}/`, target: '_blank', textContent: `Open port ${port}` }
      const style = 'margin-right:auto;color:#1e40af;text-decoration:underline'
      button.before(Object.assign(document.createElement('a'), link, { style }))
      Object.assign(row, { role: 'status' }).style.background = '#dbeafe'
    }
    if (key === 'suspended') {
      const resume = Object.assign(button.cloneNode(), { textContent: 'Resume' })
      resume.addEventListener('click', () => {
        resume.disabled = true
        void fetch(`${base}?submarine=resume`, { method: 'POST', redirect: 'manual' })
      })
      button.replaceWith(resume)
    }
    rows.set(key, list.appendChild(row))
    return row
  }

  const show = (notices) => {
    // A notice that ends and comes back is shown again.
    store(dismissed().filter((key) => key in notices))
    const shown = Object.keys(notices).filter((key) => !dismissed().includes(key))
    for (const [key, row] of rows) if (!shown.includes(key) && rows.delete(key)) row.remove()
    for (const key of shown) (rows.get(key) ?? addRow(key)).firstChild.textContent = notices[key]
  }

  let isUsed = false
  for (const type of ['keydown', 'pointerdown', 'wheel']) addEventListener(type, () => (isUsed = true), true)

  let status = { notices: {}, replaced: {}, ports: [] }
  let failures = 0
  const poll = async () => {
    const wasUsed = isUsed
    isUsed = false
    try {
      const response = await fetch(`${base}submarine/status?used=${wasUsed}`)
      const detail = response.headers.has('submarine-suspended')
        ? { ...status, notices: { suspended } }
        : await response.json()
      // Listeners can add notices.
      dispatchEvent(new CustomEvent('submarine-status', { detail }))
      show((status = detail).notices)
      failures = 0
    } catch {
      isUsed ||= wasUsed
      if (++failures > 1) show({ ...status.notices, unreachable })
    }
    setTimeout(poll, 3000)
  }
  void poll()
}
