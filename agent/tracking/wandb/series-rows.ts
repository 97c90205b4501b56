// Joins metrics and media to rows, for system metrics, other loggers, and old wandb runs.
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Media } from '../../../contract/tracking/media.ts'
import { unpackMedia } from '../media.ts'
import { intact, verifiedRows } from '../sqlite/checksums.ts'
import type { Connection } from '../sqlite/connection.ts'
import { fieldOf } from '../sqlite/fields.ts'
import { storedKeys } from '../sqlite/media.ts'
import type { RunHeader } from '../sqlite/runs.ts'
import { pointsIn, type SeriesRow } from '../sqlite/series.ts'
import { type Members, objectText } from './json-text.ts'
import type { Selection } from './row-blocks.ts'

/** A metric, or else the media of a key. */
interface Column {
  readonly key: string
  readonly series?: SeriesRow
}
type Cell = [step: number, json: string, time: number]

export const maxHistoryBytes = 32 << 20
export const historyTooLarge = () =>
  new ProblemError('too_large', `The requested history is larger than ${maxHistoryBytes >> 20} MiB.`, {
    hint: 'Pass `keys` or fewer `samples`, or use `scan_history` with a smaller `page_size`.',
  })

/** Returns the columns of a run's history, or of its system metrics. */
export function columnsOf(
  db: Connection,
  { id, n }: Pick<RunHeader, 'id' | 'n'>,
  isSystem = false,
): Column[] {
  const all = new Map(verifiedRows<SeriesRow>(db, 'series', n).map((series) => [series.key, series]))
  const metrics = [...all].filter(([key]) => key.startsWith('system/') === isSystem)
  if (isSystem) return metrics.map(([key, series]) => ({ key: key.replace('/', '.'), series }))
  const logged = new Map(
    JSON.parse(fieldOf(db, id, 'attribute', 'wandb.logged') ?? '[]') as [string, string][],
  )
  if (!logged.size) return [...metrics.map(([key, series]) => ({ key, series })), ...storedKeys(db, n)]
  // The other metrics are from the summary, or from loggers that count their steps differently.
  const own = [...logged.keys()].flatMap((key) => {
    const series = (!logged.has(`wandb/${key}`) && all.get(`wandb/${key}`)) || all.get(key)
    return series ? [{ key, series }] : []
  })
  return [...own, ...storedKeys(db, n).filter(({ key }) => logged.has(key))]
}

function mediaValue(media: Media): unknown {
  if (media.type === 'text') return media.text
  if (media.type === 'histogram') return { _type: 'histogram', bins: media.edges, values: media.counts }
  const files = media.files.map(({ path, caption }) => ({ _type: `${media.type}-file`, path, caption }))
  return files.length > 1 ? files : files[0]
}

const chunksOf = (db: Connection, { n }: SeriesRow, { from, to }: Selection) =>
  db.all<Record<'n' | 'min_step' | 'max_step', number>>(
    'SELECT n, min_step, max_step FROM chunks WHERE series = ? AND max_step >= ? AND min_step < ? ORDER BY min_step, n',
    ...[n, from, to],
  )

function stepsOf(db: Connection, run: number, { key, series }: Column, selection: Selection): number[] {
  const { from, to } = selection
  if (!series)
    return db.column(
      'SELECT step FROM media WHERE run = ? AND key = ? AND step >= ? AND step < ?',
      run,
      key,
      from,
      to,
    )
  return chunksOf(db, series, selection).flatMap(({ n }) => {
    db.checkTime()
    return pointsIn(db, n)
      .map(([step]) => step)
      .filter((step) => step >= from && step < to)
  })
}

/** `wanted` is ascending. */
function* cellsOf(
  db: Connection,
  run: number,
  column: Column,
  selection: Selection,
  wanted: ReadonlySet<number>,
): Generator<Cell> {
  const steps = wanted.values()
  let next = -Infinity
  for (const { n, min_step, max_step } of column.series ? chunksOf(db, column.series, selection) : []) {
    db.checkTime()
    while (next < min_step) next = steps.next().value ?? Infinity
    for (const [step, value, time] of next <= max_step ? pointsIn(db, n) : [])
      if (wanted.has(step)) yield [step, String(value), time]
  }
  const sql = `SELECT time, type, content FROM media WHERE run = ? AND key = ? AND step = ? AND check_time() AND ${intact.media}`
  for (const step of column.series ? [] : stepsOf(db, run, column, selection)) {
    const entry =
      wanted.has(step) &&
      db.get<{ time: number; type: Media['type']; content: Uint8Array }>(sql, run, column.key, step)
    if (entry) yield [step, JSON.stringify(mediaValue(unpackMedia(entry.type, entry.content))), entry.time]
  }
}

/** Like `blockRows`. If there are more steps than `samples`, some can be missing. */
export function seriesRows(
  db: Connection,
  run: RunHeader,
  all: readonly Column[],
  selection: Selection,
  samples: number,
) {
  const { keys } = selection
  const named = all.filter(({ key }) => keys?.includes(key))
  const columns = named.length ? named : all
  // Long metrics with the same range and count almost always have the same steps, so a sample reads one of them.
  const distinct = new Map(
    columns.map((column, at) => {
      const { count = 0, min_step = 0, step = 0 } = column.series ?? {}
      return [!named.length && count > samples ? `${count} ${min_step} ${step}` : at, column]
    }),
  )
  let steps: Set<number> | undefined
  for (const some of Map.groupBy(distinct.values(), ({ key }) => key).values()) {
    db.checkTime()
    const own = new Set(some.flatMap((column) => stepsOf(db, run.n, column, selection)))
    if (steps && !named.length) for (const step of own) steps.add(step)
    else steps = steps?.intersection(own) ?? own
  }
  function* rowsAt(wanted: ReadonlySet<number>): Generator<string> {
    const rows = new Map<number, Members[]>()
    let bytes = 0
    for (const column of columns) {
      // A repeated step gets further rows. MLflow logs every value at step 0 unless it is given a step.
      const repeats = new Map<number, number>()
      for (const [step, json, time] of cellsOf(db, run.n, column, selection, wanted)) {
        const at = repeats.get(step) ?? 0
        const ofStep = rows.get(step) ?? []
        bytes += column.key.length + json.length + (ofStep[at] ? 4 : 60)
        if (bytes > maxHistoryBytes) throw historyTooLarge()
        ofStep[at] = (ofStep[at] ?? newRow(run, step, time, keys)).set(column.key, json)
        rows.set(step, ofStep)
        repeats.set(step, at + 1)
      }
    }
    for (const step of wanted) yield* (rows.get(step) ?? []).map(objectText)
  }
  return { steps: [...Float64Array.from(steps ?? []).sort()], rowsAt }
}

/** Returns the members that wandb adds to a row. `global_step` is its name for TensorBoard's step. */
export function newRow(
  { start_time }: Pick<RunHeader, 'start_time'>,
  step: number,
  time: number,
  keys?: readonly string[],
): Members {
  const row = new Map([
    ['_step', String(step)],
    ['_timestamp', String(time / 1000)],
    ['_runtime', String(Math.max(0, time - start_time) / 1000)],
  ])
  return keys?.includes('global_step') ? row.set('global_step', String(step)) : row
}
