import type { ITheme } from '@xterm/xterm'

const colours = {
  background: '--surface',
  foreground: '--text',
  cursor: '--accent',
  cursorAccent: '--surface',
  selectionBackground: '--line-strong',
  black: '--text-3',
  red: '--ansi-red',
  green: '--ansi-green',
  yellow: '--ansi-yellow',
  blue: '--ansi-blue',
  magenta: '--ansi-magenta',
  cyan: '--ansi-cyan',
  white: '--text-2',
  brightBlack: '--text-3',
  brightRed: '--ansi-red',
  brightGreen: '--ansi-green',
  brightYellow: '--ansi-yellow',
  brightBlue: '--ansi-blue',
  brightMagenta: '--ansi-magenta',
  brightCyan: '--ansi-cyan',
  brightWhite: '--text',
} as const satisfies Partial<Record<keyof ITheme, string>>

/** Resolves the console's CSS colour variables at `place` to an xterm theme. */
export function themeOf(place: HTMLElement): ITheme {
  const pixel = document.createElement('canvas').getContext('2d', { willReadFrequently: true })
  const probe = place.appendChild(document.createElement('i'))
  const read = (token: string) => {
    probe.style.color = `var(${token})`
    if (!pixel) return '#808080'
    pixel.fillStyle = getComputedStyle(probe).color
    pixel.fillRect(0, 0, 1, 1)
    const [red, green, blue] = pixel.getImageData(0, 0, 1, 1).data
    return `rgb(${red},${green},${blue})`
  }
  const theme = Object.fromEntries(Object.entries(colours).map(([name, token]) => [name, read(token)]))
  probe.remove()
  return theme
}
