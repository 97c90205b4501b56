import type { Experiment } from '../../contract/api/objects.ts'
import { plain } from './table.ts'

/**
 * Images of a gang that each host looks up by itself: a tag that moves between two pulls, or an older copy on one of the
 * hosts, has its tasks run different programs. Empty where there are none.
 */
export function looseImagesNote({ spec, tasks }: Pick<Experiment, 'spec' | 'tasks'>): string {
  if (spec.array || tasks.length < 2) return ''
  const loose = Object.values(spec.roles).flatMap(({ image, image_digest }) =>
    image === undefined || image_digest !== undefined || image.includes('sha256:') ? [] : [image],
  )
  if (!loose.length) return ''
  const names = plain([...new Set(loose)].join(', '))
  return (
    `note: each host looks up ${names} by itself, so tasks of this gang may run different versions of it.\n` +
    'To be sure, name the image with its digest (NAME@sha256:…) or give it to the cluster: submarine image import.\n'
  )
}
