// The tags that the console interprets.
import {
  crashedTag,
  damagedTag,
  expiredTag,
  pinnedTag,
  type Run,
  xAxisTag,
} from '../../../contract/tracking/run.ts'

export const notesTag = 'mlflow.note.content'
export const groupTag = 'wandb.group'

/** Whether a tag is bookkeeping of a logger or of the cluster. */
export const isInternalTag = (key: string): boolean =>
  /^(mlflow|submarine)\./.test(key) && ![pinnedTag, expiredTag, damagedTag, crashedTag].includes(key)

/** Returns the x axes that the runs declare, by pattern. A pattern is a metric's key, or a prefix followed by `*`. */
export const xAxesOf = (runs: readonly Run[]): Map<string, string> =>
  new Map(
    runs
      .flatMap(({ tags }) => Object.entries(tags))
      .flatMap(([tag, metric]) => (tag.startsWith(xAxisTag) ? [[tag.slice(xAxisTag.length), metric]] : [])),
  )

/** Returns the x axis of a metric: that of its exact key, or else of the longest matching prefix. */
export function xAxisOf(axes: ReadonlyMap<string, string> | undefined, key: string): string | undefined {
  if (!axes?.size) return undefined
  let axis = axes.get(key)
  for (let end = key.length; !axis && end >= 0; end--) axis = axes.get(`${key.slice(0, end)}*`)
  return axis
}
