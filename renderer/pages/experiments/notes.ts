import type { Experiment, ExperimentPatch } from '../../../contract/api/objects.ts'
import { t } from '../../messages/experiments.ts'

/** Formats a tag as `KEY=VALUE`, or as `KEY` if it has no value. */
export const tagText = ([key, value]: readonly [string, string]): string => (value ? `${key}=${value}` : key)

/** Formats tags, one per line. */
export const tagLines = (tags: Experiment['tags']): string => Object.entries(tags).map(tagText).join('\n')

export function tagsFrom(text: string): { tags: Record<string, string> } | { error: string } {
  const tags: Record<string, string> = {}
  // Commas separate plain tags, as in the spec form. A KEY=VALUE line is not split, because values can contain commas.
  const lines = text.split('\n').flatMap((line) => (line.includes('=') ? line : line.split(',')))
  for (const line of lines.filter((one) => one.trim())) {
    const at = line.includes('=') ? line.indexOf('=') : line.length
    const key = line.slice(0, at).trim()
    if (!key) return { error: t.expectedPair(JSON.stringify(line.trim().slice(0, 60))) }
    if (Object.hasOwn(tags, key)) return { error: t.duplicateTag(key) }
    tags[key] = line.slice(at + 1).trim()
  }
  return { tags }
}

/** Returns a patch with only the changed fields, so that concurrent edits by other users are preserved. */
export function patchOf(
  before: Pick<Experiment, 'description' | 'tags'>,
  after: { description: string; tags: Readonly<Record<string, string>> },
): ExperimentPatch {
  const tags: Record<string, string | null> = {}
  for (const [key, value] of Object.entries(after.tags)) if (before.tags[key] !== value) tags[key] = value
  for (const key of Object.keys(before.tags)) if (!Object.hasOwn(after.tags, key)) tags[key] = null
  return {
    ...(after.description === before.description ? {} : { description: after.description }),
    ...(Object.keys(tags).length ? { tags } : {}),
  }
}
