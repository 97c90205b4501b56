import type { Experiment } from '../../contract/api/objects.ts'
import { plain } from './table.ts'

/**
 * Returns a note if a multi-task experiment uses image tags that each node resolves separately, so that its tasks
 * could run different versions. Returns an empty string otherwise.
 */
export function unpinnedImagesNote({ spec, tasks }: Pick<Experiment, 'spec' | 'tasks'>): string {
  if (spec.array || tasks.length < 2) return ''
  const unpinned = Object.values(spec.roles).flatMap(({ image, image_digest }) =>
    image === undefined || image_digest !== undefined || image.includes('sha256:') ? [] : [image],
  )
  if (!unpinned.length) return ''
  const names = plain([...new Set(unpinned)].join(', '))
  return (
    `note: Each node resolves ${names} separately, so tasks may run different versions of the image.\n` +
    'Pin the image by digest (NAME@sha256:…), or import it with `submarine image import`.\n'
  )
}
