/** Returns the CSS color of a curve. There are 30: the theme's ten, then their lighter and darker variants in turn. */
export function seriesColor(at: number): string {
  const base = `var(--series-${(at % 10) + 1})`
  const variant = (light: number, dark: number, hue: number) =>
    `light-dark(${[light, dark].map((lightness) => `oklch(from ${base} ${lightness} calc(c * 1.25) calc(h + ${hue}))`).join()})`
  const round = Math.floor(at / 10) % 3
  return !round ? base : (at + round) % 2 ? variant(0.75, 0.6, 18) : variant(0.44, 0.89, -20)
}
