import { type Client, urlOf } from '../../../contract/api/client.ts'
import { routes } from '../../../contract/api/routes.ts'
import { imageName } from '../../ui/files/preview.ts'
import type { FileSource } from '../../ui/files/source.ts'
import { inOrder } from '../../ui/order.ts'

export const fileUrl = (run: string, path: string): string =>
  urlOf(routes['runs.download'], { params: { run }, query: { path } })

/** Returns the files of a run or of a logged model for the file browser. */
export const runFiles = (api: Pick<Client, 'call'>, run: string): FileSource => ({
  list: (path, page) =>
    api.call('runs.files', { params: { run }, query: { path: path || undefined, ...page } }),
  fileUrl: ({ path }) => fileUrl(run, path),
})

/** The images of one key, in the order of their steps. An image that was logged as a plain file has no step. */
export interface ImageSeries {
  readonly key: string
  readonly frames: readonly { readonly path: string; readonly step: number | undefined }[]
}

/** MLflow 2 separates the parts with `%` and writes `/` as `#`. MLflow 3 uses `+` and `~`. */
const mlflowImage = /^images\/(.+)[%+]step[%+](-?\d+)[%+]timestamp[%+]/
const sdkImage = /^images\/(.+)\/(-?\d+)\.\w+$/
const thumbnail = /[%+]compressed\.webp$/

/** Groups the raster images among a run's files. SVG is left out, because it can contain scripts. */
export function imageSeriesOf(paths: readonly string[]): ImageSeries[] {
  const series = new Map<string, ImageSeries['frames'][number][]>()
  for (const path of paths.filter((one) => imageName.test(one) && !thumbnail.test(one))) {
    const [, key = path, step] = mlflowImage.exec(path.replaceAll(/[#~]/g, '/')) ?? sdkImage.exec(path) ?? []
    if (!series.has(key)) series.set(key, [])
    series.get(key)?.push({ path, step: step ? Number(step) : undefined })
  }
  return [...series]
    .map(([key, frames]) => ({ key, frames: frames.sort((a, b) => (a.step ?? 0) - (b.step ?? 0)) }))
    .sort((a, b) => inOrder(a.key, b.key))
}
