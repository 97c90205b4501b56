import { readFileSync, writeFileSync } from 'node:fs'
import type { BrowserWindow, Rectangle } from 'electron'
import { z } from 'zod'

const Saved = z.object({
  bounds: z.object({ x: z.int32(), y: z.int32(), width: z.int32().min(1), height: z.int32().min(1) }),
  isMaximized: z.boolean(),
})

const clamp = (value: number, min: number, max: number) => Math.max(min, Math.min(value, max))

/** Moves and shrinks a window into the work area that needs the smallest move. */
export function fit(bounds: Rectangle, areas: readonly Rectangle[]): Rectangle {
  const fitted = areas.map((area) => {
    const width = Math.min(bounds.width, area.width)
    const height = Math.min(bounds.height, area.height)
    const x = clamp(bounds.x, area.x, area.x + area.width - width)
    return { x, y: clamp(bounds.y, area.y, area.y + area.height - height), width, height }
  })
  const distance = ({ x, y }: Rectangle) => Math.hypot(x - bounds.x, y - bounds.y)
  return fitted.sort((a, b) => distance(a) - distance(b))[0] ?? bounds
}

/** Restores the size of a window that is not shown yet, and saves it in `file` when the window closes. */
export function rememberBounds(
  window: BrowserWindow,
  file: string,
  areas: () => Rectangle[],
  withPosition: boolean,
): void {
  let state = read(file) ?? { bounds: window.getBounds(), isMaximized: false }
  const { x, y } = withPosition ? state.bounds : window.getBounds()
  window.setBounds(fit({ ...state.bounds, x, y }, areas()))
  if (state.isMaximized) window.maximize()
  const note = () => {
    // A hidden window can report that it is not maximized.
    if (!window.isVisible() || window.isMinimized() || window.isFullScreen()) return
    const isMaximized = window.isMaximized()
    state = { bounds: isMaximized ? state.bounds : window.getBounds(), isMaximized }
  }
  window.on('resize', note).on('move', note).on('maximize', note).on('unmaximize', note)
  // A monitor can be unplugged while the window is hidden in the tray.
  window.on('show', () => {
    const now = window.getBounds()
    const fitted = fit(now, areas())
    const isOutside =
      Math.abs(fitted.x - now.x) >= fitted.width || Math.abs(fitted.y - now.y) >= fitted.height
    if (isOutside) window.setBounds(fitted)
  })
  window.on('closed', () => {
    try {
      writeFileSync(file, JSON.stringify(state))
    } catch {
      // A full disk must not interrupt quitting.
    }
  })
}

function read(file: string): z.infer<typeof Saved> | undefined {
  try {
    return Saved.parse(JSON.parse(readFileSync(file, 'utf8')))
  } catch {
    return undefined
  }
}
