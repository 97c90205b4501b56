import type uPlot from 'uplot'
import type { Curve } from './chart-data.ts'

/** Draws a triangle for each NaN or infinite value: at the bottom for -Infinity, and otherwise at the top. */
export function drawMarks(plot: uPlot, { marks = [] }: Curve, color: string): void {
  const { ctx, bbox } = plot
  const size = 4 * devicePixelRatio
  const path = new Path2D()
  for (const [at, value] of marks) {
    const x = plot.valToPos(at, 'x', true)
    if (x < bbox.left - 1 || x > bbox.left + bbox.width + 1) continue
    const [y, down] = value === '-Infinity' ? [bbox.top + bbox.height, size] : [bbox.top, -size]
    path.moveTo(x, y + down)
    path.lineTo(x - size, y - down)
    path.lineTo(x + size, y - down)
  }
  ctx.save()
  ctx.fillStyle = color
  ctx.fill(path)
  ctx.restore()
}

/** Returns a PNG image of a plot, with the title above it and the legend below it. */
export function pictureOf(
  plot: uPlot,
  title: string,
  legend: readonly { label: string; color: string }[],
  background: string,
): Promise<Blob | null> {
  const margin = 16
  const line = 18
  const columns = Math.max(1, Math.floor(plot.width / 180))
  const column = plot.width / columns
  const legendTop = margin + 2 * line + plot.height
  const canvas = document.createElement('canvas')
  canvas.width = (plot.width + 2 * margin) * devicePixelRatio
  canvas.height = (legendTop + Math.ceil(legend.length / columns) * line) * devicePixelRatio
  const ctx = canvas.getContext('2d')!
  const style = getComputedStyle(plot.root.parentElement!)
  ctx.fillStyle = background
  ctx.fillRect(0, 0, canvas.width, canvas.height)
  ctx.scale(devicePixelRatio, devicePixelRatio)
  ctx.drawImage(plot.ctx.canvas, margin, margin + line, plot.width, plot.height)
  ctx.font = `600 12px ${style.fontFamily}`
  ctx.fillStyle = style.color
  ctx.fillText(title, margin, margin + line / 2, plot.width)
  for (const [at, { label, color }] of legend.entries()) {
    ctx.fillStyle = color
    ctx.fillText(
      `— ${label}`,
      margin + (at % columns) * column,
      legendTop + Math.floor(at / columns) * line,
      column - 8,
    )
  }
  return new Promise((resolve) => canvas.toBlob(resolve))
}
