import uPlot from 'uplot'
import {
  align,
  type Curve,
  type Range,
  thin,
  ticksOf,
  tickText,
  withRoom,
  withValidTimes,
} from './chart-data.ts'
import { drawMarks, pictureOf } from './chart-canvas.ts'
import { seriesColor } from './series-color.ts'
import { clockTime, dayOf, figure, hourOf, monthOf } from './format.ts'

export interface ChartOptions {
  readonly curves: readonly Curve[]
  readonly height: number
  /** Charts with the same key move their cursors together. */
  readonly sync?: string | undefined
  /** The name of the x axis. */
  readonly along: string
  /** Starts the y axis at 0, so that small changes are not exaggerated. */
  readonly fromZero?: boolean
  /** The maximum of the y axis, such as 100 for percentages. */
  readonly upTo?: number | undefined
  /** x is a time, in seconds since 1970. */
  readonly isTime?: boolean
  /** Makes the y axis logarithmic. Values that are not positive become gaps. */
  readonly log: boolean
  /** The visible part of the x axis. */
  readonly range: Range | undefined
  /** If set, dragging reports a range instead of zooming, and a double click reports undefined. */
  readonly zoom: ((range: Range | undefined) => void) | undefined
  readonly onCursor: (x: number | undefined) => void
  /** If set, the curve under the pointer is highlighted and reported. */
  readonly onFocus: ((label: string | undefined) => void) | undefined
}

const pointsDrawn = 1200
/** All charts share these, because resolving a color makes the browser compute the page's styles. */
const resolvedColors = new Map<string, string>()

/** One uPlot in an element: follows its width and the theme's colours; data changes keep it in place. */
export class Chart {
  readonly #host: HTMLElement
  readonly #options: ChartOptions
  readonly #observer: ResizeObserver
  readonly #dark = matchMedia('(prefers-color-scheme: dark)')
  readonly #theme: MutationObserver
  #plot: uPlot | undefined
  #curves: readonly Curve[]

  constructor(host: HTMLElement, options: ChartOptions) {
    this.#host = host
    this.#options = options
    this.#curves = options.curves
    this.#draw()
    this.#observer = new ResizeObserver(() => {
      const width = host.clientWidth
      if (width !== this.#plot?.width) this.#plot?.setSize({ width, height: options.height })
    })
    this.#observer.observe(host)
    this.#theme = new MutationObserver(this.#draw)
    this.#theme.observe(document.documentElement, { attributeFilter: ['data-theme'] })
    this.#dark.addEventListener('change', this.#draw)
  }

  update(curves: readonly Curve[]): void {
    const appearance = (all: readonly Curve[]) =>
      all.map(({ label, color, style, points }) => [label, color, style, points.length < 2].join()).join('\n')
    const same = appearance(curves) === appearance(this.#curves)
    this.#curves = curves
    if (same) this.#plot?.setData(this.#data())
    else this.#draw()
  }

  /** Fades all curves but the one with this label. Without such a curve, none is faded. */
  highlight(label: string | undefined): void {
    const at = this.#curves.findIndex((curve) => !curve.style && curve.label === label)
    this.#plot?.setSeries(at < 0 ? null : at + 1, { focus: true }, false)
  }

  /** Returns the chart as a PNG image with a title and a legend. */
  picture(title: string): Promise<Blob | null> {
    const legend = this.#curves.flatMap(({ label, style }, at) =>
      style ? [] : { label, color: this.#stroke(at) },
    )
    return pictureOf(this.#plot!, title, legend, this.#color('var(--surface)'))
  }

  close(): void {
    this.#observer.disconnect()
    this.#theme.disconnect()
    this.#dark.removeEventListener('change', this.#draw)
    this.#plot?.destroy()
  }

  #data(): uPlot.AlignedData {
    const [xs, ...columns] = align(
      this.#curves.map((curve) => ({
        ...curve,
        points: thin(this.#options.isTime ? withValidTimes(curve.points) : curve.points, pointsDrawn),
      })),
    )
    const positive = (y: number | null | undefined) => (typeof y === 'number' && y <= 0 ? null : y)
    return [xs, ...(this.#options.log ? columns.map((column) => column.map(positive)) : columns)]
  }

  // A canvas cannot use CSS variables, so redraw when the theme changes.
  readonly #draw = (): void => {
    this.#plot?.destroy()
    const { height, isTime, zoom, onCursor, onFocus } = this.#options
    this.#plot = new uPlot(
      {
        width: this.#host.clientWidth,
        height,
        // Leave space for the last time label, which extends beyond the last point.
        padding: [8, isTime ? 30 : 12, 0, 0],
        legend: { show: false },
        focus: { alpha: 0.15 },
        scales: scalesOf(this.#options),
        cursor: cursorOf(this.#options),
        axes: this.#axes(),
        series: [{}, ...this.#curves.map((curve, at) => this.#line(curve, at))],
        bands: this.#curves.flatMap(({ style }, at): uPlot.Band[] =>
          style === 'high' ? [{ series: [at + 1, at + 2], fill: this.#stroke(at, 14) }] : [],
        ),
        hooks: {
          setCursor: [(plot) => onCursor(plot.data[0][plot.cursor.idx ?? -1])],
          setSeries: [(_, series) => onFocus?.(this.#curves[(series ?? 0) - 1]?.label)],
          setSelect: [(plot) => plot.select.width > 0 && zoom?.(selectionOf(plot))],
          draw: [(plot) => this.#curves.forEach((curve, at) => drawMarks(plot, curve, this.#stroke(at)))],
        },
      },
      this.#data(),
      this.#host,
    )
    this.#plot.over.addEventListener('dblclick', () => zoom?.(undefined))
  }

  #axes(): uPlot.Axis[] {
    const { isTime, along, log } = this.#options
    const font = `11px ${getComputedStyle(this.#host).fontFamily}`
    const both = { stroke: this.#color('var(--text-3)'), ticks: { show: false }, font }
    const x: uPlot.Axis = isTime
      ? { values: clockTimes, space: 70 }
      : { ...numbers, label: along, labelSize: 15, labelGap: 0, labelFont: font }
    const y: uPlot.Axis = log
      ? { splits: (_, _axis, min, max) => ticksOf(min, max, true), filter: (_, all) => all }
      : {}
    const grid = { stroke: this.#color('var(--line)'), width: 1 }
    return [
      { ...both, ...x, grid: { show: false }, size: 20, gap: 4 },
      { ...both, ...y, grid, size: 52, gap: 6, values: (_, all) => all.map(valueText) },
    ]
  }

  #line({ label, style, points }: Curve, at: number): uPlot.Series {
    // Thin lines hide less of each other, and browsers draw them many times faster.
    const isDense = this.#curves.length > 4 && points.length > 100
    return {
      label,
      stroke: this.#stroke(at, style ? 22 : 100),
      width: style || isDense ? 1 : this.#curves.length > 20 ? 1.25 : 1.75,
      spanGaps: false,
      pxAlign: false,
      points: { show: points.length < 2, ...(this.#options.isTime && !style && { filter: isolatedPoints }) },
    }
  }

  /** `opacity` is in percent. */
  #stroke(at: number, opacity = 100): string {
    return this.#color(seriesColor(this.#curves[at]?.color ?? at), opacity)
  }

  #color(value: string, opacity = 100): string {
    const css = `color-mix(in srgb, ${value} ${opacity}%, transparent)`
    const key = [css, document.documentElement.dataset['theme'], this.#dark.matches].join()
    const known = resolvedColors.get(key)
    if (known) return known
    // The element has no outline, and the property is not inherited, so nothing else is restyled.
    this.#host.style.outlineColor = css
    const color = getComputedStyle(this.#host).outlineColor
    resolvedColors.set(key, color)
    return color
  }
}

/** Returns the points between two gaps, which no line shows. */
function isolatedPoints({ data }: uPlot, series: number): number[] | null {
  const values = [...(data[series] ?? [])].flatMap((y, index) => (y === undefined ? [] : { y, index }))
  const has = (at: number) => typeof values[at]?.y === 'number'
  const isolated = values.filter((_, at) => has(at) && !has(at - 1) && !has(at + 1))
  return isolated.length ? isolated.map(({ index }) => index) : null
}

function scalesOf({ isTime = false, fromZero, upTo, log, range }: ChartOptions): uPlot.Scales {
  const linear: uPlot.Scale.Range = upTo === undefined ? (fromZero ? aboveZero : withRoom) : [0, upTo]
  return {
    x: { time: isTime, range: range ? () => [...range] : isTime ? anHour : along },
    y: log ? { distr: 3, range: logRange } : { range: linear },
  }
}

function cursorOf({ sync, zoom, onFocus }: ChartOptions): uPlot.Cursor {
  const shared = {
    y: false,
    points: { size: 7, one: !!onFocus },
    drag: { x: true, y: false, dist: 4, setScale: !zoom },
  }
  if (onFocus) return { ...shared, focus: { prox: 30 } }
  const pub = (event: string) => !zoom || event === 'mousemove'
  return sync ? { ...shared, sync: { key: sync, filters: { pub, sub: () => true } } } : shared
}

const selectionOf = (plot: uPlot): Range => [
  plot.posToVal(plot.select.left, 'x'),
  plot.posToVal(plot.select.left + plot.select.width, 'x'),
]

const logRange = (_: uPlot, min: number | null, max: number | null): [number, number] =>
  min && max && max > 0 ? [min / 1.05, max * 1.05] : [1, 10]

const valueText = (y: number) =>
  Math.abs(y) >= 1e6 && Math.abs(y) < 1e15 ? tickText(Number(y.toPrecision(4))) : figure(y)

const dayS = 86_400
const clockTimes = (_: uPlot, all: number[], _axis: number, _space: number, step: number) =>
  all.map((at) =>
    step < 60
      ? clockTime(new Date(at * 1000).toISOString()).replace('.000', '')
      : step < dayS
        ? hourOf(at * 1000)
        : step < 28 * dayS
          ? dayOf(at * 1000)
          : monthOf(at * 1000),
  )

const roundNumbers = Array.from({ length: 30 }, (_, at) =>
  [1, 2, 5].map((digit) => Number(`${digit}e${at - 12}`)),
).flat()
/** An axis of whole numbers, such as steps, gets no ticks between them. */
const increments = ({ data: [xs] }: uPlot) =>
  xs.every(Number.isInteger) ? roundNumbers.filter(Number.isInteger) : roundNumbers
const numbers: uPlot.Axis = {
  incrs: increments,
  space: (_, _axis, _min, max) => (max >= 1e6 ? 70 : Math.max(50, 11 * max.toFixed().length)),
  values: (_, all) => all.map(tickText),
}

/** Returns the x range. A single point gets a range of one step, where uPlot would show a hundred. */
const along = (_: uPlot, min: number | null, max: number | null): [number, number] =>
  min === null || max === null ? [0, 1] : [min, max > min ? max : min + 1]

/** Returns the time range. A single point gets a range of one hour, where uPlot would show years. */
const anHour = ({ data: [times] }: uPlot, min: number | null, max: number | null): [number, number] =>
  min === null || max === null ? [0, 1] : times.length > 1 ? [min, max] : [min - 1800, min + 1800]

const aboveZero = (_: uPlot, _min: number | null, max: number | null): [number, number] => [
  0,
  max === null || max <= 0 ? 1 : max * 1.1,
]
