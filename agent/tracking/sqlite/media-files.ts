// MLflow and our SDK log media as plain files. Their entries are derived on each read, so they also exist for the runs
// of older versions, and vanish with their files.
import { parseJson } from '../../../contract/grammar/json.ts'
import type { MediaEntry, MediaFile } from '../../../contract/tracking/media.ts'
import { mediaTypeOf } from '../../../contract/tracking/media-types.ts'
import type { Connection } from './connection.ts'

/** A text has the type `file` here, because the database does not have its content. */
type FileEntry = MediaEntry & { media: { files: MediaFile[] } }

function typeOf(path: string) {
  if (/\.html?$/i.test(path)) return 'html'
  if (/\.(txt|md)$/i.test(path)) return 'file'
  return mediaTypeOf(path)?.split('/')[0] as 'image' | 'audio' | 'video' | undefined
}

/** MLflow's thumbnails, table cells and estimator diagram, and the texts that come with code, models and tokenizers. */
const ignored =
  /[%+]compressed\.webp$|^table_images\/|(^|\/)(estimator\.html|(requirements[^/]*|constraints|vocab|merges|LICENSE)\.txt|README\.md)$/

/** Such a file can arrive before the first entry of its run. */
const ofStoredEntry = /^media\/.*_[0-9a-f]{20}\./

/** MLflow 2 separates the parts with `%` and writes `/` as `#`. MLflow 3 uses `+` and `~`. */
const mlflowImage = /^images\/(.+)[%+]step[%+](-?\d{1,15})[%+]timestamp[%+](\d{1,15})/
const sdkImage = /^images\/(.+)\/(-?\d{1,15})\.\w+$/
const numbered = /(?<=(?<![a-z])(?:step|epoch|iter|iteration)[-_=]?)\d{1,15}(?!\d)/i

function placeOf(path: string): Omit<MediaEntry, 'media'> {
  const [, key, step, time = 0] = mlflowImage.exec(path.replaceAll(/[#~]/g, '/')) ?? sdkImage.exec(path) ?? []
  if (key) return { key, step: Number(step), time: Number(time) }
  return { key: path.replace(numbered, '*'), step: Number(numbered.exec(path)?.[0] ?? 0), time: 0 }
}

/** Returns the paths that `mlflow.log_table` has noted in a tag. */
function tablesOf(db: Connection, run: number): Set<unknown> {
  const [tag = ''] = db.column<string>(
    "SELECT value FROM fields WHERE run = ? AND kind = 'tag' AND key = 'mlflow.loggedArtifacts'",
    run,
  )
  const all = [parseJson(tag)].flat() as ({ path?: unknown; type?: unknown } | undefined)[]
  return new Set(all.flatMap((one) => (one?.type === 'table' ? [one.path] : [])))
}

/**
 * Returns the paths that can belong to a key, or to any key. The files of stored entries are below `media/`, and those of
 * wandb's artifacts, such as datasets, are no media.
 */
function pathsOf(db: Connection, run: number, key?: string): string[] {
  const plain = key?.split('*')[0] ?? ''
  const image = key?.split('/')[0] ?? ''
  const paths = [plain, `images/${image}`].flatMap((prefix) =>
    db.column<string>(
      `SELECT path FROM files WHERE run = ?1 AND path >= ?2 AND path < ?2 || char(1114111)
         AND path NOT GLOB 'artifacts/*/v[0-9]*/*'
         AND NOT (path GLOB 'media/*' AND EXISTS (SELECT 1 FROM media WHERE run = ?1 AND key >= ' ')) ORDER BY path`,
      ...[run, prefix],
    ),
  )
  return [...new Set(paths)]
}

/** Returns the entries of each key in the order of their steps. With `only`, other keys can be incomplete. */
export function mediaInFiles(db: Connection, run: number, only?: string): Map<string, FileEntry[]> {
  const tables = tablesOf(db, run)
  const entries = new Map<string, FileEntry>()
  for (const path of pathsOf(db, run, only)) {
    const isTable = tables.has(path) && path.endsWith('.json')
    const type = isTable ? 'table' : typeOf(path)
    if (!type || ignored.test(path) || ofStoredEntry.test(path)) continue
    const place = placeOf(path)
    if (place.key.length > 250) continue
    const id = `${place.step} ${place.key}`
    const entry = entries.get(id) ?? { ...place, media: { type, files: [] as MediaFile[] } }
    entries.set(id, entry)
    // `log_image` without a step logs all images at step 0. The newest ones are shown.
    if (entry.media.files.push({ path }) > 128) entry.media.files.shift()
  }
  return Map.groupBy(
    [...entries.values()].sort((a, b) => a.step - b.step),
    ({ key }) => key,
  )
}
