/** A metric point. The time is in milliseconds since 1970. */
export type Point = [step: number, value: number, time: number]

/** A point is stored as three little-endian doubles, which preserves NaN and the infinities. */
export const pointBytes = 24

export function packPoints(points: readonly Point[]): Buffer {
  const bytes = Buffer.allocUnsafe(points.length * pointBytes)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let at = -8
  for (const point of points) for (const number of point) view.setFloat64((at += 8), number, true)
  return bytes
}

export function unpackPoints(bytes: Uint8Array): Point[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const points: Point[] = []
  for (let at = 0; at < bytes.length; at += pointBytes)
    points.push([view.getFloat64(at, true), view.getFloat64(at + 8, true), view.getFloat64(at + 16, true)])
  return points
}

export const encodePoints = (points: readonly Point[]): string => packPoints(points).toString('base64')
export const decodePoints = (text: string): Point[] => unpackPoints(Buffer.from(text, 'base64'))

/** A total order. NaN sorts right after 0, because MLflow stores it as 0 with a flag. */
function byValue(a: Point, b: Point): number {
  const left = a[1] || 0
  const right = b[1] || 0
  if (left !== right) return left < right ? -1 : 1
  return Number(Number.isNaN(a[1])) - Number(Number.isNaN(b[1]))
}
export const byStep = (a: Point, b: Point): number => a[0] - b[0] || a[2] - b[2] || byValue(a, b)
export const byTime = (a: Point, b: Point): number => a[2] - b[2] || a[0] - b[0] || byValue(a, b)

/** Returns a value as JSON can carry it. */
export const jsonValue = (value: number) =>
  Number.isFinite(value) ? value : (String(value) as 'NaN' | 'Infinity' | '-Infinity')

/** The points of an interval that a chart must not lose: the lowest, the highest, and the first that is not finite. */
export class Extremes {
  #low: Point | undefined
  #high: Point | undefined
  #notFinite: Point | undefined

  add(point: Point): this {
    const value = point[1]
    if (!Number.isFinite(value)) this.#notFinite ??= point
    else {
      if (!this.#low || value < this.#low[1]) this.#low = point
      if (!this.#high || value > this.#high[1]) this.#high = point
    }
    return this
  }

  points(): Point[] {
    return [...new Set([this.#low, this.#high, this.#notFinite])].filter((point) => !!point)
  }
}
